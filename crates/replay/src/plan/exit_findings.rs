//! The exits of a target as findings of a plan.

use redrive_topology::finding::Severity::{Error, Info, Warning};
use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;

use crate::exits::{ExitEffect, PaceRule, TargetExit, TargetExits, TargetPermit};

/// A finding for each exit that does not simply keep the message, and one if no message may move now.
pub fn exit_findings(exits: &TargetExits, permit: &TargetPermit) -> Vec<Finding> {
    let mut findings = Vec::from_iter(exits.exits.iter().filter_map(to_finding));
    match permit {
        TargetPermit::Wait(why) | TargetPermit::Blocked(why) => {
            let message = format!("the replay would wait now, because {why}");
            findings.push(Finding::new(Warning, FindingCode::TargetWaits, message));
        }
        TargetPermit::Unsafe(why) if exits.dropping().is_none() => {
            findings.push(Finding::new(Error, FindingCode::FailuresDropped, why.clone()));
        }
        TargetPermit::Allows(_)
        | TargetPermit::Unmeasured(_)
        | TargetPermit::Unsafe(_)
        | TargetPermit::End(_) => {}
    }
    findings
}

fn to_finding(exit: &TargetExit) -> Option<Finding> {
    let TargetExit { cause, repair, code, .. } = exit;
    let (severity, message) = match &exit.effect {
        ExitEffect::Keeps => return None,
        ExitEffect::Drops => (Error, exit.refusal()),
        ExitEffect::Accepted => (Warning, format!("{cause}: this is accepted")),
        ExitEffect::Unverified if repair.is_empty() => (Info, cause.clone()),
        ExitEffect::Unverified => (Warning, format!("{cause}: {repair}")),
        ExitEffect::NeedsPace(rule) => {
            let (severity, pace) = describe_pace(rule, *code);
            (severity, format!("{cause}, so the replay {pace}: to avoid waits, {repair}"))
        }
    };
    Some(Finding::new(severity, *code, message))
}

/// The string follows the words "the replay".
fn describe_pace(rule: &PaceRule, code: FindingCode) -> (Severity, &'static str) {
    match rule {
        PaceRule::Room { .. } if code == FindingCode::TargetLimit => (Info, "leaves room in it"),
        PaceRule::Room { .. } => (Warning, "waits before it is full"),
        PaceRule::DeadLetterRoom { .. } | PaceRule::DuplicateRoom { .. } => {
            (Info, "moves only while it has room for them")
        }
        PaceRule::Expiring { .. } | PaceRule::ExpiringToDlq { .. } | PaceRule::Temporary(_) => {
            (Warning, "moves only as fast as consumers take messages")
        }
    }
}
