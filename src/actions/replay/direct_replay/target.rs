//! Checks a replay against the capabilities of its broker, and resolves the URL or ARN of its target.

use redrive_brokers::interface::Broker;
use redrive_dead_letter::broker_rules::{NamedTarget, TargetNameError};
use redrive_replay::settings::setting_names::SettingNames;
use redrive_resources::{DlqReplaySpec, EditedTarget, InvalidRun, ReplayEdit, ReplayTo};
use redrive_topology::validate::Problem;

use super::DirectReplayError;

pub(super) async fn resolve(
    mut spec: DlqReplaySpec,
    broker: &dyn Broker,
    names: SettingNames,
) -> Result<DlqReplaySpec, DirectReplayError> {
    let mut problems = spec.problems_with_broker(broker.capabilities());
    if let Some(text) = target_name(&mut spec)
        && let Some(parsed) = broker.capabilities().kind.parse_target(text)
    {
        let target = match parsed {
            Ok(NamedTarget { name, broker_id: Some(id) }) => {
                let is_local = broker.id().await?.as_ref() == Some(&id);
                is_local.then_some(name).ok_or(TargetNameError::Elsewhere(id))
            }
            parsed => parsed.map(|target| target.name),
        };
        match target {
            Ok(name) => *text = name,
            Err(error) => problems.push(Problem { field: "to".to_owned(), message: error.to_string() }),
        }
    }
    if problems.is_empty() { Ok(spec) } else { Err(InvalidRun::WithoutPipeline { problems, names }.into()) }
}

fn target_name(spec: &mut DlqReplaySpec) -> Option<&mut String> {
    match spec.to.as_mut()? {
        ReplayTo::Queue(queue)
        | ReplayTo::Edited(ReplayEdit { target: Some(EditedTarget::Queue(queue)), .. }) => {
            Some(&mut queue.name)
        }
        _ => None,
    }
}
