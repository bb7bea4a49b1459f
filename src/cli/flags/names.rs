//! Names of resources as kubectl takes them: `orders`, `rp/orders` or `retrypipeline.redrive.dev/orders`.

use redrive_dead_letter::sqs::format::address::SqsAddress;

/// Parses the name of a pipeline.
pub(in crate::cli) fn pipeline(text: &str) -> Result<String, String> {
    if SqsAddress::is_meant(text) {
        return Err("this is an address of SQS: write --broker before it".to_owned());
    }
    name(text, ["retrypipeline", "retrypipelines", "rp"])
        .map_err(|advice| format!("{advice}. On NATS without a pipeline, write --queue STREAM/CONSUMER"))
}

/// Parses the name of a replay.
pub(in crate::cli) fn replay(text: &str) -> Result<String, String> {
    name(text, ["dlqreplay", "dlqreplays", "dr"])
}

fn name(text: &str, kinds: [&str; 3]) -> Result<String, String> {
    let Some((kind, name)) = text.split_once('/') else { return Ok(text.to_owned()) };
    let short = kind.strip_suffix(".redrive.dev").unwrap_or(kind).to_lowercase();
    match kinds.contains(&short.as_str()) && !name.is_empty() {
        true => Ok(name.to_owned()),
        false => Err(format!("write NAME or {}/NAME", kinds[0])),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_may_have_a_kind_prefix() {
        for text in ["orders", "rp/orders", "retrypipelines/orders", "RetryPipeline.redrive.dev/orders"] {
            assert_eq!(pipeline(text).unwrap(), "orders");
        }
        assert_eq!(replay("dr/first").unwrap(), "first");
        for text in ["dr/orders", "rp/", "deployment/orders"] {
            assert!(pipeline(text).unwrap_err().starts_with("write NAME or retrypipeline/NAME"));
        }
    }
}
