//! The target of one round, and what changes in it.

use lapin::BasicProperties;
use redrive_topology::model::QueueType::Classic;
use serde_json::json;

use super::consumer::Behaviour;
use crate::replay_queues::{DLQ, WORK};
use crate::seeded::{Choices, kinds};
use crate::support::{Vhost, encode};

/// The dead letters have the ids below this number, and live messages the following ones.
pub(super) const DEAD_LETTERS: usize = 30;

const LIVE_MESSAGES: usize = 9;

kinds!(TargetSetting: Ordinary, NoExchange, Unbound, Expiring, ExpiringToDlq, FewMessages, FewBytes, FullDlq);
kinds!(Moment: Never, Prompt, Run);

#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    Setting(TargetSetting),
    Behaviour(Behaviour),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Scenario {
    pub(super) setting: TargetSetting,
    pub(super) behaviour: Behaviour,
    pub(super) moment: Moment,
    pub(super) change: Change,
}

impl Scenario {
    pub(super) fn draw(choices: &mut Choices) -> Self {
        let setting = choices.pick_unused(TargetSetting::ALL);
        let behaviour = choices.pick_unused(Behaviour::ALL);
        // A consumer can't change its mode of acknowledgement.
        let change = match behaviour == Behaviour::AutoAcknowledges || choices.below(3) > 0 {
            true => Change::Setting(choices.pick(TargetSetting::ALL)),
            false => Change::Behaviour(choices.pick(&[
                Behaviour::Acknowledges,
                Behaviour::Rejects,
                Behaviour::Stalls,
            ])),
        };
        Self { setting, behaviour, moment: choices.pick_unused(Moment::ALL), change }
    }

    fn has_setting(&self, wanted: TargetSetting) -> bool {
        self.setting == wanted
            || self.moment != Moment::Never
                && matches!(self.change, Change::Setting(later) if later == wanted)
    }

    fn has_behaviour(&self, wanted: Behaviour) -> bool {
        self.behaviour == wanted
            || self.moment != Moment::Never
                && matches!(self.change, Change::Behaviour(later) if later == wanted)
    }

    fn changes_setting_during_run(&self) -> bool {
        self.moment == Moment::Run && matches!(self.change, Change::Setting(_))
    }

    /// Whether no check before a move can save every message, so that some may be only in the archive.
    pub(super) fn may_need_the_archive(&self) -> bool {
        self.changes_setting_during_run()
            || self.has_behaviour(Behaviour::AutoAcknowledges)
            || self.setting.lacks_route() && self.has_behaviour(Behaviour::Rejects)
    }

    pub(super) fn always_drops_expired(&self) -> bool {
        self.setting == TargetSetting::Expiring && self.moment == Moment::Never
    }

    /// Whether the target and its consumer give no reason to refuse, pause or stop the replay.
    pub(super) fn must_complete(&self) -> bool {
        let is_healthy =
            |behaviour| matches!(behaviour, Behaviour::Acknowledges | Behaviour::AutoAcknowledges);
        let keeps_messages = |setting| setting != TargetSetting::Unbound;
        let change_is_harmless = match self.change {
            _ if self.moment == Moment::Never => true,
            Change::Setting(setting) => {
                keeps_messages(setting) && (self.setting.lacks_route() || !setting.lacks_route())
            }
            Change::Behaviour(behaviour) => is_healthy(behaviour),
        };
        is_healthy(self.behaviour) && keeps_messages(self.setting) && change_is_harmless
    }

    /// A consumer that handles every message, and a target that never changes.
    pub(super) fn healthy(setting: TargetSetting) -> Self {
        Self {
            setting,
            behaviour: Behaviour::Acknowledges,
            moment: Moment::Never,
            change: Change::Setting(setting),
        }
    }

    pub(super) async fn declare(&self, v: &Vhost) {
        v.queue(DLQ, Classic, []).await;
        v.queue(WORK, Classic, []).await;
        v.exchange("dlx", "fanout", []).await;
        v.exchange("unbound", "fanout", []).await;
        v.bind("dlx", DLQ, "", []).await;
        for id in 0..DEAD_LETTERS {
            publish(v, DLQ, id, 1_000).await;
        }
        self.setting.apply(v).await;
    }

    /// Returns the ids of the live messages. Publishes none if the target could drop them even without a replay.
    pub(super) async fn publish_live(&self, v: &Vhost) -> Vec<usize> {
        if self.changes_setting_during_run() || self.has_setting(TargetSetting::Expiring) {
            return Vec::new();
        }
        let ids = Vec::from_iter(DEAD_LETTERS..DEAD_LETTERS + LIVE_MESSAGES);
        for id in &ids {
            publish(v, WORK, *id, 10_500).await;
        }
        ids
    }
}

impl TargetSetting {
    fn lacks_route(self) -> bool {
        matches!(self, Self::NoExchange | Self::Expiring)
    }

    pub(super) async fn apply(self, v: &Vhost) {
        let work = match self {
            Self::Ordinary | Self::FullDlq => json!({"dead-letter-exchange": "dlx"}),
            Self::NoExchange => json!({"max-length": 1_000}),
            Self::Unbound => json!({"dead-letter-exchange": "unbound"}),
            Self::Expiring => json!({"message-ttl": 8_000}),
            Self::ExpiringToDlq => json!({"message-ttl": 8_000, "dead-letter-exchange": "dlx"}),
            Self::FewMessages => json!({"max-length": 15, "dead-letter-exchange": "dlx"}),
            Self::FewBytes => json!({"max-length-bytes": 100_000, "dead-letter-exchange": "dlx"}),
        };
        let limit = if self == Self::FullDlq { DEAD_LETTERS } else { 1_000 };
        let dead = json!({"max-length": limit, "overflow": "reject-publish"});
        for (queue, definition) in [(WORK, work), (DLQ, dead)] {
            let policy =
                json!({"pattern": format!("^{queue}$"), "definition": definition, "apply-to": "queues"});
            let (status, text) =
                v.raw("PUT", &format!("/policies/{}/{queue}", encode(&v.name)), Some(policy)).await;
            assert!(status < 300, "{text}");
        }
    }
}

async fn publish(v: &Vhost, queue: &str, id: usize, size: usize) {
    let properties = BasicProperties::default().with_message_id(id.to_string().into());
    let body = vec![b'x'; size];
    let confirm =
        v.channel.basic_publish("".into(), queue.into(), Default::default(), &body, properties).await;
    assert!(confirm.unwrap().await.unwrap().is_ack());
}
