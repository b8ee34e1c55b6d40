//! Enums whose variants have a stable spelling in JSON, SQL and metrics.

/// Declares such an enum, with `ALL`, `as_str` and `parse`. Later releases may add variants, so its
/// JSON schema is a plain string.
macro_rules! named_enum {
    ($(#[$attribute:meta])* $name:ident { $($(#[$doc:meta])* $variant:ident = $spelling:literal,)* }) => {
        $(#[$attribute])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        #[schemars(with = "String")]
        #[allow(unreachable_pub, reason = "`internal` exports only some of these enums")]
        pub enum $name {
            $($(#[$doc])* #[serde(rename = $spelling)] $variant,)*
        }

        #[allow(dead_code, unreachable_pub, reason = "a private enum may not need all three")]
        impl $name {
            /// Every variant, in the order of declaration.
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            /// The stable spelling.
            pub fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $spelling,)*
                }
            }

            /// The variant with this spelling.
            pub fn parse(text: &str) -> Option<Self> {
                Self::ALL.iter().copied().find(|variant| variant.as_str() == text)
            }
        }
    };
}
pub(crate) use named_enum;
