//! The fuzz targets for manifests, framework descriptions and broker addresses.

use percent_encoding::percent_decode_str;
use reqwest::Url;

use super::flags::broker_access::address::GivenAddress;
use super::flags::framework_file;
use super::manifest::Manifests;

/// Checks that each problem's line is within the file, and that each accepted spec survives a JSON round trip.
pub(crate) fn manifests(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    let Manifests { pipelines, problems, .. } = Manifests::of_text("-", &text);
    // The end of the file counts as a line.
    let lines = 1..=text.matches(['\n', '\r']).count() + 2;
    for problem in problems {
        assert!(problem.line.is_none_or(|line| lines.contains(&line)), "{problem}");
    }
    for manifest in pipelines {
        let again = serde_json::to_value(&manifest.spec).and_then(serde_json::from_value);
        assert_eq!(again.ok(), Some(manifest.spec));
    }
}

/// An accepted description names at least one header or field.
pub(crate) fn frameworks(input: &[u8]) {
    let Ok(table) = framework_file::parse(&String::from_utf8_lossy(input)) else { return };
    assert!(table.custom_hash().is_some());
}

/// The printable form of an address has no password, and names the same user and host.
pub(crate) fn addresses(input: &[u8]) {
    for flag in ["--broker", "--amqp"] {
        let Ok(address) = GivenAddress::parse(flag, &String::from_utf8_lossy(input)) else { continue };
        drop(address.management_uri());
        let printed = Url::parse(&address.to_printable()).expect("a URL");
        assert_eq!((printed.password(), printed.host_str()), (None, address.url.host_str()));
        assert_eq!(
            percent_decode_str(printed.username()).decode_utf8_lossy(),
            address.user.unwrap_or_default()
        );
    }
}
