//! Limits that a handwritten or generated definitions file has in another type than an integer.

use redrive_topology::model::{Arg, Args};
use redrive_topology::observed::Observed;

/// Policy keys, and with `x-` queue arguments.
const INTEGER_KEYS: [&str; 10] = [
    "consumer-timeout",
    "delayed-retry-max",
    "delayed-retry-min",
    "delivery-limit",
    "expires",
    "max-length",
    "max-length-bytes",
    "max-priority",
    "message-ttl",
    "quorum-initial-group-size",
];

/// Converts values such as `10000.0` and `"10000"`. Returns a warning for each value that was no integer.
pub(super) fn convert_to_integers(observed: &mut Observed) -> Vec<String> {
    let mut warnings = Vec::new();
    for (name, queue) in &mut observed.queues {
        warnings.extend(convert_settings(&mut queue.arguments, "x-", &format!("queue {name:?}")));
    }
    for policy in observed.policies.iter_mut().chain(observed.operator_policies.iter_mut().flatten()) {
        warnings.extend(convert_settings(&mut policy.definition, "", &format!("policy {:?}", policy.name)));
    }
    warnings
}

fn convert_settings(settings: &mut Args, prefix: &str, owner: &str) -> Vec<String> {
    let mut warnings = Vec::new();
    for key in INTEGER_KEYS.map(|key| format!("{prefix}{key}")) {
        let Some(value) = settings.get(&key).filter(|value| !matches!(value, Arg::Int(_))) else { continue };
        let problem = format!("{key} of the {owner} is {value}, but RabbitMQ expects an integer");
        if let Some(number) = to_integer(value) {
            settings.insert(key, Arg::Int(number));
            warnings.push(format!("{problem}: assuming {number}"));
        } else {
            warnings.push(format!("{problem}: its effect is unknown, so correct it and import again"));
        }
    }
    warnings
}

fn to_integer(value: &Arg) -> Option<i64> {
    let (Arg::Str(text) | Arg::Other(text)) = value else { return None };
    text.strip_suffix(".0").unwrap_or(text).parse().ok()
}
