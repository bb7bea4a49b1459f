//! Enums whose variants have a stable name and an entry in the generated reference.

/// Lists the variants by subject. A variant's name is its identifier, unless a string follows it.
macro_rules! documented_names {
    (@name $variant:ident) => { stringify!($variant) };
    (@name $variant:ident $name:literal) => { $name };
    (
        $(#[doc = $enum_doc:literal])+
        enum $enum:ident;
        $($subject:literal { $($(#[doc = $doc:literal])+ $variant:ident $(= $name:literal)?,)+ })+
    ) => {
        $(#[doc = $enum_doc])+
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum $enum {
            $($($(#[doc = $doc])+ $variant,)+)+
        }

        impl $enum {
            pub const ALL: &[Self] = &[$($(Self::$variant,)+)+];

            pub const fn as_str(self) -> &'static str {
                match self {
                    $($(Self::$variant => documented_names!(@name $variant $($name)?),)+)+
                }
            }

            /// `None` for a name that only another version writes.
            pub fn from_name(name: &str) -> Option<Self> {
                Self::ALL.iter().copied().find(|variant| variant.as_str() == name)
            }

            /// The heading under which the reference lists it.
            pub const fn subject(self) -> &'static str {
                match self {
                    $($(Self::$variant)|+ => $subject,)+
                }
            }

            /// The doc comment as one line, with a leading space.
            pub const fn description(self) -> &'static str {
                match self {
                    $($(Self::$variant => concat!($($doc),+),)+)+
                }
            }
        }
    };
}

pub(crate) use documented_names;
