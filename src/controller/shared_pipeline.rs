//! A `RetryPipeline` whose clones share one allocation: the watch, the store and each reconciliation hold one.

use std::borrow::Cow;
use std::ops::Deref;
use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::Resource;
use redrive_resources::RetryPipeline;
use serde::{Deserialize, Deserializer};

/// A pipeline as it is watched.
#[derive(Clone, Debug)]
pub(crate) struct SharedPipeline(pub(super) Arc<RetryPipeline>);

impl Deref for SharedPipeline {
    type Target = RetryPipeline;

    fn deref(&self) -> &RetryPipeline {
        &self.0
    }
}

impl<'de> Deserialize<'de> for SharedPipeline {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        RetryPipeline::deserialize(deserializer).map(|pipeline| Self(Arc::new(pipeline)))
    }
}

impl Resource for SharedPipeline {
    type DynamicType = <RetryPipeline as Resource>::DynamicType;
    type Scope = <RetryPipeline as Resource>::Scope;

    fn kind(kind: &Self::DynamicType) -> Cow<'_, str> {
        RetryPipeline::kind(kind)
    }

    fn group(kind: &Self::DynamicType) -> Cow<'_, str> {
        RetryPipeline::group(kind)
    }

    fn version(kind: &Self::DynamicType) -> Cow<'_, str> {
        RetryPipeline::version(kind)
    }

    fn plural(kind: &Self::DynamicType) -> Cow<'_, str> {
        RetryPipeline::plural(kind)
    }

    fn meta(&self) -> &ObjectMeta {
        &self.0.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut Arc::make_mut(&mut self.0).metadata
    }
}
