//! The macros that `api` is written in. Each expands to code that compiles only while a public item keeps its shape.
//!
//! Nothing calls that code, so the compiler checks its types and generates no machine code for it.
//! A leading `where[...]` declares the generic parameters of a pin.

use std::marker::PhantomData;
use std::panic::{RefUnwindSafe, UnwindSafe};

/// Lets a macro start a pattern with a type.
pub(super) type Same<T> = T;

/// Stands for all five auto traits, which most types implement.
pub(super) trait Auto: Send + Sync + Unpin + UnwindSafe + RefUnwindSafe {}

impl<T: Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> Auto for T {}

pub(super) fn type_of<T: ?Sized>(_: &T) -> PhantomData<T> {
    PhantomData
}

pub(super) const fn never<T>() -> T {
    panic!("the pins never run")
}

/// Pins the type behind a reference. The two statements keep the compiler from coercing one type to the other.
macro_rules! has_type {
    ($reference:expr, $type:ty) => {
        let found = crate::released::pins::type_of($reference);
        let _: std::marker::PhantomData<$type> = found;
    };
}

/// Pins the names in a module.
macro_rules! items {
    ($($module:ident)::+: $($item:ident),+) => { use $($module)::+::{$($item as _),+}; };
}

/// Pins that two paths name one type.
macro_rules! alias {
    ($(where[$($generics:tt)+])? $alias:ty = $type:ty) => {
        const _: () = {
            fn pin<$($($generics)+)?>(alias: *mut $alias) -> *mut $type { alias }
        };
    };
}

/// Pins the public fields of a struct and their types. Without `..`, the struct can have no other field.
macro_rules! fields {
    ($(where[$($generics:tt)+])? $type:ty { $($field:tt: $field_type:ty),* $(; $rest:tt)? }) => {
        const _: () = {
            fn pin<$($($generics)+)?>(value: &$type) {
                let crate::released::pins::Same::<$type> { $($field: _,)* $($rest)? } = value;
                $(has_type!(&value.$field, $field_type);)*
            }
        };
    };
}

/// Pins the variants of an enum, as `fields` does for each. Without `_`, the enum can have no other variant.
macro_rules! variants {
    ($(where[$($generics:tt)+])? $type:ty {
        $($variant:ident $({ $($field:tt: $field_type:ty),* $(; $rest:tt)? })?),* $(; $others:pat)?
    }) => {
        const _: () = {
            fn pin<$($($generics)+)?>(value: &$type) {
                use crate::released::pins::Same;
                match *value {
                    $(Same::<$type>::$variant $({ $($field: _,)* $($rest)? })? => {})*
                    $($others => {})?
                }
                $($($(if let Same::<$type>::$variant { $field: field, .. } = value {
                    has_type!(field, $field_type);
                })*)?)*
            }
        };
    };
}

/// Pins the traits of a type.
macro_rules! implements {
    ($type:ty: $($traits:tt)+) => {
        const _: () = {
            trait Pinned: $($traits)+ {}
            impl Pinned for $type {}
        };
    };
}

/// Pins the type of a constant or a static.
macro_rules! constant {
    ($path:expr => $type:ty) => {
        const _: () = {
            fn pin() {
                has_type!(&$path, $type);
            }
        };
    };
}

/// Pins the signature of a function that a function pointer can hold.
macro_rules! signature {
    ($(where[$($generics:tt)+])? $path:expr => $pointer:ty) => {
        const _: () = {
            fn pin<$($($generics)+)?>() -> $pointer { $path }
        };
    };
}

/// Holds pins that are written out, such as a caller of a generic function or an implementation of a trait.
macro_rules! compiles {
    ($($item:item)+) => { const _: () = { $($item)+ }; };
}
