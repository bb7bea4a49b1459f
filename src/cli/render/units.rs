//! Parses and prints numbers with units.

use std::fmt;
use std::str::FromStr;

use redrive_replay::count::with_separators;

/// The RabbitMQ version to plan for without a broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::cli) struct Version {
    /// Major, minor, patch.
    pub(in crate::cli) numbers: (u32, u32, u32),
    text: String,
}

impl FromStr for Version {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || format!("{text:?} is not a version: write 4.3 or 4.3.6");
        let parts: Vec<u32> =
            text.split('.').map(str::parse).collect::<Result<_, _>>().map_err(|_| wrong())?;
        let numbers = match parts[..] {
            [major, minor] => redrive_topology::versions::release_of_series(major, minor),
            [major, minor, patch] => (major, minor, patch),
            _ => return Err(wrong()),
        };
        Ok(Self { numbers, text: text.to_owned() })
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// Messages per second.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::cli) struct MessageRate(pub(in crate::cli) f64);

impl FromStr for MessageRate {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (number, seconds) = match text.split_once('/') {
            None => (text, 1.0),
            Some((number, "s")) => (number, 1.0),
            Some((number, "m")) => (number, 60.0),
            Some((number, "h")) => (number, 3600.0),
            Some((number, "d")) => (number, 86_400.0),
            Some(_) => ("", 1.0),
        };
        positive(number)
            .map(|number| Self(number / seconds))
            .ok_or_else(|| format!("{text:?} is not a rate: write messages per s, m, h or d, such as 50/s"))
    }
}

/// A number of bytes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::cli) struct Size(pub(in crate::cli) f64);

impl FromStr for Size {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        const UNITS: [(&str, f64); 8] = [
            ("KiB", 1024.0),
            ("MiB", 1_048_576.0),
            ("GiB", 1_073_741_824.0),
            ("kB", 1e3),
            ("KB", 1e3),
            ("MB", 1e6),
            ("GB", 1e9),
            ("B", 1.0),
        ];
        let unit = UNITS.into_iter().find(|(unit, _)| text.ends_with(unit)).unwrap_or(("", 1.0));
        positive(text.strip_suffix(unit.0).unwrap_or(text))
            .map(|number| Self(number * unit.1))
            .ok_or_else(|| format!("{text:?} is not a size: write bytes, kB, KiB, MB or MiB, such as 4KiB"))
    }
}

/// Reads the memory limit of a replay worker, and returns it in MiB.
pub(in crate::cli) fn worker_memory(text: &str) -> Result<u32, String> {
    let in_unit = |(unit, factor)| text.strip_suffix(unit)?.parse::<u32>().ok()?.checked_mul(factor);
    let mebibytes = [("Mi", 1), ("Gi", 1_024)].into_iter().find_map(in_unit);
    mebibytes
        .filter(|mebibytes| *mebibytes >= 64)
        .ok_or_else(|| "write at least 64Mi, as a whole number of Mi or Gi".to_owned())
}

/// A share in percent.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::cli) struct Percent(pub(in crate::cli) f64);

impl FromStr for Percent {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        text.strip_suffix('%')
            .unwrap_or(text)
            .parse()
            .ok()
            .filter(|number| (0.0..=100.0).contains(number))
            .map(Self)
            .ok_or_else(|| format!("{text:?} is not a percentage: write a number from 0 to 100"))
    }
}

/// A number of days.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::cli) struct Days(pub(in crate::cli) f64);

impl FromStr for Days {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        positive(text)
            .map(Self)
            .ok_or_else(|| format!("{text:?} is not a number of days: write one such as 14"))
    }
}

fn positive(text: &str) -> Option<f64> {
    text.trim().parse::<f64>().ok().filter(|number| number.is_finite() && *number > 0.0)
}

/// Formats bytes in the largest binary unit that gives a value of at least 1, such as `1.5 KiB`.
pub(in crate::cli) fn bytes(number: f64) -> String {
    const UNITS: [&str; 6] = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
    let mut number = number;
    let mut unit = 0;
    while number >= 1024.0 && unit + 1 < UNITS.len() {
        number /= 1024.0;
        unit += 1;
    }
    if unit == 0 { format!("{number:.0} B") } else { format!("{number:.1} {}", UNITS[unit]) }
}

/// A count with commas between thousands.
pub(in crate::cli) fn count(number: f64) -> String {
    with_separators(number.ceil())
}

/// A whole [`count`].
pub(in crate::cli) fn number(whole: i64) -> String {
    with_separators(whole)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test fails by panicking
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("4.3", (4, 3, 1))]
    #[case("4.0", (4, 0, 0))]
    #[case("4.3.0", (4, 3, 0))]
    fn a_version_has_two_or_three_numbers(#[case] text: &str, #[case] numbers: (u32, u32, u32)) {
        assert_eq!(text.parse::<Version>().unwrap().numbers, numbers);
    }

    #[rstest]
    #[case("4")]
    #[case("4.3.1.2")]
    #[case("4.x")]
    #[case("")]
    fn malformed_version_is_refused(#[case] text: &str) {
        assert!(text.parse::<Version>().is_err());
    }

    #[test]
    fn rates_and_sizes_are_converted_to_base_units() {
        assert_eq!("50/s".parse(), Ok(MessageRate(50.0)));
        assert_eq!("50".parse(), Ok(MessageRate(50.0)));
        assert_eq!("120/m".parse(), Ok(MessageRate(2.0)));
        assert_eq!("4KiB".parse(), Ok(Size(4096.0)));
        assert_eq!("4kB".parse(), Ok(Size(4000.0)));
        assert_eq!("512".parse(), Ok(Size(512.0)));
        assert_eq!("1.5MiB".parse(), Ok(Size(1_572_864.0)));
    }

    #[rstest]
    #[case("-1/s")]
    #[case("0")]
    #[case("5/w")]
    #[case("inf")]
    #[case("NaN/s")]
    fn a_rate_is_a_positive_number(#[case] text: &str) {
        assert!(text.parse::<MessageRate>().is_err());
    }

    #[test]
    fn bytes_and_counts_are_formatted_compactly() {
        assert_eq!(bytes(0.0), "0 B");
        assert_eq!(bytes(1536.0), "1.5 KiB");
        assert_eq!(count(1_234_567.2), "1,234,568");
        assert_eq!(count(999.0), "999");
    }
}
