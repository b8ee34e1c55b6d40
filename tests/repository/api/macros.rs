// What the pins are written with.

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
