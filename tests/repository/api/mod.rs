//! The public Rust API of every release still exists, with its signatures. The test is that these files compile.
//!
//! `pin.py` writes one file per release, with the lines that earlier releases lack, and `unreleased.rs`.
#![cfg(all(debug_assertions, feature = "postgres"))] // the configuration that has every public item
#![allow(unused, clippy::all, reason = "generated code that never runs")]

/// Gives an item a scope of its own.
macro_rules! pin {
    ($item:item) => {
        const _: () = { $item };
    };
}

/// A type implements these traits.
macro_rules! implements {
    ($type:ty: $($bounds:tt)*) => {
        const _: () = {
            fn check<T: $($bounds)*>() {}
            let _ = check::<$type>;
        };
    };
}

/// A caller can implement this trait with exactly these members.
macro_rules! implement {
    ($trait:path { $($members:tt)* }) => {
        const _: () = {
            #[derive(Debug, serde::Serialize, serde::Deserialize)]
            struct Caller;
            impl $trait for Caller { $($members)* }
        };
    };
}

const fn any<T>() -> T {
    unreachable!()
}

/// Accepts only a `&T`. A plain `&T` parameter would also accept whatever dereferences to `T`.
fn is<T: ?Sized>(_: impl Same<T>) {}
trait Same<T: ?Sized> {}
impl<T: ?Sized> Same<T> for &T {}

include!("release_0_1_0.rs");
include!("release_0_2_0.rs");
include!("release_0_3_0.rs");
include!("release_0_4_0.rs");
include!("unreleased.rs");
