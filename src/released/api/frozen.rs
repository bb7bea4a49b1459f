//! Declares frozen copies of the types in `resources`.

/// A released copy of a type that can get further fields.
pub(in crate::released) trait Frozen {
    type Current;

    /// Drops the fields that were added after the release.
    fn from_current(current: Self::Current) -> Self;

    /// Fields that were added after the release get their defaults.
    fn to_current(&self) -> Self::Current;
}

impl<T: Frozen> Frozen for Option<T> {
    type Current = Option<T::Current>;

    fn from_current(current: Self::Current) -> Self {
        current.map(T::from_current)
    }

    fn to_current(&self) -> Self::Current {
        self.as_ref().map(T::to_current)
    }
}

impl<T: Frozen> Frozen for Vec<T> {
    type Current = Vec<T::Current>;

    fn from_current(current: Self::Current) -> Self {
        current.into_iter().map(T::from_current).collect()
    }

    fn to_current(&self) -> Self::Current {
        self.iter().map(T::to_current).collect()
    }
}

/// Declares the copy of the struct with the same name in `resources`, which also provides serde and the schema.
///
/// `frozen` lists the fields whose types are frozen copies too. `added` names the fields that the copy lacks.
macro_rules! frozen_struct {
    (
        $(#[$attribute:meta])*
        $name:ident { $($field:ident: $type:ty,)* }
        $(frozen { $($frozen_field:ident: $frozen_type:ty,)* })?
        $(added { $($added_field:ident),* $(,)? })?
    ) => {
        $(#[$attribute])*
        #[derive(Clone, Debug, PartialEq)]
        #[allow(missing_docs, reason = "the schema describes the fields")]
        pub struct $name {
            $(pub $field: $type,)*
            $($(pub $frozen_field: $frozen_type,)*)?
        }

        impl Frozen for $name {
            type Current = crate::resources::$name;

            fn from_current(current: Self::Current) -> Self {
                Self {
                    $($field: current.$field,)*
                    $($($frozen_field: Frozen::from_current(current.$frozen_field),)*)?
                }
            }

            fn to_current(&self) -> Self::Current {
                crate::resources::$name {
                    $($field: self.$field.clone(),)*
                    $($($frozen_field: self.$frozen_field.to_current(),)*)?
                    $($($added_field: Default::default(),)*)?
                }
            }
        }

        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serde::Serialize::serialize(&self.to_current(), serializer)
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                serde::Deserialize::deserialize(deserializer).map(Self::from_current)
            }
        }

        impl schemars::JsonSchema for $name {
            fn schema_name() -> std::borrow::Cow<'static, str> {
                crate::resources::$name::schema_name()
            }

            fn schema_id() -> std::borrow::Cow<'static, str> {
                crate::resources::$name::schema_id()
            }

            fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
                crate::resources::$name::json_schema(generator)
            }
        }
    };
}

/// Declares the copy of a custom resource, with the items that `kube::CustomResource` derives.
macro_rules! frozen_resource {
    ($(#[$attribute:meta])* $name:ident { spec: $spec:ty, status: $status:ty $(,)? }) => {
        frozen_struct! {
            $(#[$attribute])*
            $name { metadata: kube::core::ObjectMeta, }
            frozen { spec: $spec, status: Option<$status>, }
        }

        impl $name {
            /// A resource without a status.
            pub fn new(name: &str, spec: $spec) -> Self {
                Self::from_current(crate::resources::$name::new(name, spec.to_current()))
            }
        }

        impl kube::Resource for $name {
            type DynamicType = ();
            type Scope = kube::core::NamespaceResourceScope;

            fn kind(dynamic_type: &()) -> std::borrow::Cow<'_, str> {
                crate::resources::$name::kind(dynamic_type)
            }

            fn group(dynamic_type: &()) -> std::borrow::Cow<'_, str> {
                crate::resources::$name::group(dynamic_type)
            }

            fn version(dynamic_type: &()) -> std::borrow::Cow<'_, str> {
                crate::resources::$name::version(dynamic_type)
            }

            fn plural(dynamic_type: &()) -> std::borrow::Cow<'_, str> {
                crate::resources::$name::plural(dynamic_type)
            }

            fn meta(&self) -> &kube::core::ObjectMeta {
                &self.metadata
            }

            fn meta_mut(&mut self) -> &mut kube::core::ObjectMeta {
                &mut self.metadata
            }
        }

        impl kube::CustomResourceExt for $name {
            fn crd() -> k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition {
                crate::resources::$name::crd()
            }

            fn crd_name() -> &'static str {
                crate::resources::$name::crd_name()
            }

            fn api_resource() -> kube::core::ApiResource {
                crate::resources::$name::api_resource()
            }

            fn shortnames() -> &'static [&'static str] {
                crate::resources::$name::shortnames()
            }
        }

        impl kube::core::object::HasSpec for $name {
            type Spec = $spec;

            fn spec(&self) -> &$spec {
                &self.spec
            }

            fn spec_mut(&mut self) -> &mut $spec {
                &mut self.spec
            }
        }

        impl kube::core::object::HasStatus for $name {
            type Status = $status;

            fn status(&self) -> Option<&$status> {
                self.status.as_ref()
            }

            fn status_mut(&mut self) -> &mut Option<$status> {
                &mut self.status
            }
        }
    };
}

pub(super) use {frozen_resource, frozen_struct};
