//! Extracts metric and label names from PromQL, as far as these tests need it.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use fancy_regex::Regex;

/// Keywords that look like metric names. Functions and aggregations are recognised by the parenthesis after them.
const KEYWORDS: [&str; 4] = ["and", "or", "unless", "bool"];

/// The metrics in an expression.
pub(crate) fn metrics(expression: &str) -> BTreeSet<String> {
    // Strings are removed first, since they may contain brackets. Then matchers, ranges, label lists and offsets.
    static IGNORED: LazyLock<[Regex; 5]> = LazyLock::new(|| {
        let labels = r"\b(by|on|ignoring|without|group_left|group_right)\s*\([^)]*\)";
        [r#""[^"]*""#, r"\{[^}]*\}", r"\[[^\]]*\]", labels, r"\boffset\s+\w+"]
            .map(|part| Regex::new(part).unwrap())
    });
    static WORD: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"(?<![\w:.])[A-Za-z_:][\w:]*+(?!\s*\()").unwrap());
    let rest =
        IGNORED.iter().fold(expression.to_owned(), |rest, part| part.replace_all(&rest, " ").into_owned());
    let words = WORD.find_iter(&rest).map(|found| found.unwrap().as_str().to_owned());
    words.filter(|word| !KEYWORDS.contains(&word.as_str())).collect()
}

/// Name and labels of a series or a sample, such as `up{job="a"}`; the name may be missing.
pub(crate) fn series(notation: &str) -> (String, BTreeSet<String>) {
    static LABEL: LazyLock<Regex> = LazyLock::new(|| Regex::new(r#"(\w+)="[^"]*""#).unwrap());
    let (name, labels) = notation.split_once('{').unwrap_or((notation, ""));
    let names = LABEL.captures_iter(labels).map(|found| found.unwrap()[1].to_owned()).collect();
    (name.to_owned(), names)
}

#[test]
fn metrics_are_distinguished_from_functions_labels_and_keywords() {
    let expression = r#"sum by (a, b) (rate(x_total{c="up(d)",e=~"f"}[5m] offset 1h)) / on (g) group_left ()
        max_over_time(job:y:rate5m[1h:1m]) > bool 1e3 and absent(z) unless w == 0.5"#;
    assert_eq!(metrics(expression), ["job:y:rate5m", "w", "x_total", "z"].map(str::to_owned).into());
}
