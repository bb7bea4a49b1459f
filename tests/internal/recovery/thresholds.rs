//! The thresholds stay few.

use regex::Regex;

#[test]
fn there_are_at_most_twenty() {
    let names = |pattern: &str, text: &str| {
        Vec::from_iter(Regex::new(pattern).unwrap().captures_iter(text).map(|found| found[1].to_owned()))
    };
    let in_code = names(
        r"const (\w+): \w+ = (?:Duration::|\d|statistics::STATISTICS_INTERVAL)",
        include_str!("../../../crates/replay/src/settings/thresholds.rs"),
    );
    assert!((1..=20).contains(&in_code.len()), "{in_code:?}");
}
