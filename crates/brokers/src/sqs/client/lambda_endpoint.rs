//! Chooses the URL of Lambda, as its SDK would.

use aws_config::SdkConfig;
use aws_types::service_config::ServiceConfigKey;
use redrive_dead_letter::sqs::format::address::Partition;

pub(super) fn find_lambda_url(config: &SdkConfig, region: &str) -> String {
    let key =
        ServiceConfigKey::builder().service_id("Lambda").env("AWS_ENDPOINT_URL").profile("endpoint_url");
    config
        .service_config()
        .and_then(|services| services.load_config(key.build().expect("all required fields")))
        .or_else(|| config.endpoint_url().map(str::to_owned))
        .unwrap_or_else(|| default_url(config, region))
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
    use aws_types::service_config::LoadServiceConfig;

    use super::*;

    /// A profile's `services` section, with an endpoint for this service.
    #[derive(Debug)]
    struct ServicesSection(&'static str);

    impl LoadServiceConfig for ServicesSection {
        fn load_config(&self, key: ServiceConfigKey<'_>) -> Option<String> {
            (key.service_id() == self.0 && key.profile() == "endpoint_url")
                .then(|| "http://own.test".to_owned())
        }
    }

    #[test]
    fn endpoint_of_the_service_precedes_the_shared_one() {
        for (service, wanted) in [("Lambda", "http://own.test"), ("S3", "http://shared.test")] {
            let config = SdkConfig::builder()
                .endpoint_url("http://shared.test")
                .service_config(ServicesSection(service));
            assert_eq!(find_lambda_url(&config.build(), "eu-west-1"), wanted);
        }
    }

    #[test]
    fn host_follows_the_partition_and_the_settings() {
        let url = find_lambda_url(&SdkConfig::builder().build(), "cn-north-1");
        assert_eq!(url, "https://lambda.cn-north-1.amazonaws.com.cn");
        let url =
            find_lambda_url(&SdkConfig::builder().use_fips(true).use_dual_stack(true).build(), "us-east-1");
        assert_eq!(url, "https://lambda-fips.us-east-1.api.aws");
    }
}
