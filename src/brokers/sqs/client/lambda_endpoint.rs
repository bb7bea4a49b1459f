//! Chooses the URL of Lambda, as its SDK would.

use aws_config::SdkConfig;
use aws_config::default_provider::ignore_configured_endpoint_urls::ignore_configured_endpoint_urls_provider;
use aws_config::provider_config::ProviderConfig;

use super::errors::CallFailure;
use crate::brokers::interface::BrokerError;
use crate::replay::sqs::address::Partition;

pub(super) async fn find_lambda_url(config: &SdkConfig, region: &str) -> Result<String, CallFailure> {
    let uses_environment = config.service_config().is_some()
        && ignore_configured_endpoint_urls_provider(&ProviderConfig::default()).await != Some(true);
    if uses_environment {
        let variable = |name| std::env::var(name).ok().filter(|url| !url.is_empty());
        if let Some(url) = ["AWS_ENDPOINT_URL_LAMBDA", "AWS_ENDPOINT_URL"].into_iter().find_map(variable) {
            return Ok(url);
        }
        // `aws-config` does not expose that section. Ignoring it could send the events of a test to AWS.
        if has_services_section().await {
            return Err(CallFailure::Unprepared(BrokerError::Unreachable {
                address: format!("Lambda in {region}"),
                why: "Redrive can't read its endpoint from the profile's services: set AWS_ENDPOINT_URL_LAMBDA",
                source: None,
            }));
        }
    }
    Ok(config.endpoint_url().map_or_else(|| default_url(config, region), str::to_owned))
}

async fn has_services_section() -> bool {
    let profiles =
        aws_config::profile::load(&Default::default(), &Default::default(), &Default::default(), None).await;
    profiles.is_ok_and(|profiles| profiles.get("services").is_some())
}

fn default_url(config: &SdkConfig, region: &str) -> String {
    let partition = Partition::of(region);
    let service = if config.use_fips() == Some(true) { "lambda-fips" } else { "lambda" };
    let domain =
        if config.use_dual_stack() == Some(true) { partition.dual_stack_domain } else { partition.domain };
    format!("https://{service}.{region}.{domain}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_follows_the_partition_and_the_settings() {
        let url = default_url(&SdkConfig::builder().build(), "cn-north-1");
        assert_eq!(url, "https://lambda.cn-north-1.amazonaws.com.cn");
        let url = default_url(&SdkConfig::builder().use_fips(true).use_dual_stack(true).build(), "us-east-1");
        assert_eq!(url, "https://lambda-fips.us-east-1.api.aws");
    }
}
