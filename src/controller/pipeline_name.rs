//! The name by which a pipeline is reconciled.

use kube::ResourceExt;
use kube::runtime::reflector::ObjectRef;
use redrive_resources::RetryPipeline;

use super::GuardedPipeline;

/// Namespace and name of a pipeline.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct PipelineName {
    pub(crate) namespace: String,
    pub(crate) name: String,
}

impl PipelineName {
    pub(crate) fn of(object: &RetryPipeline) -> Self {
        Self { namespace: object.namespace().unwrap_or_default(), name: object.name_any() }
    }

    /// The pipeline's key in a store.
    pub(crate) fn reference(&self) -> ObjectRef<GuardedPipeline> {
        ObjectRef::new(&self.name).within(&self.namespace)
    }
}
