//! Parses the values of flags.

use std::str::FromStr;

use k8s_openapi::jiff::Timestamp;
use redrive_resources::{DeathReason, MAX_RATE};

use crate::cli::render::units::MessageRate;

/// A header and its exact text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Header {
    pub(super) name: String,
    pub(super) value: String,
}

impl FromStr for Header {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.split_once('=') {
            Some((name, value)) if !name.is_empty() => {
                Ok(Self { name: name.to_owned(), value: value.to_owned() })
            }
            _ => Err("write NAME=VALUE, such as x-error-type=Timeout".to_owned()),
        }
    }
}

/// The reason for which messages were dead-lettered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Reason(pub(super) DeathReason);

impl FromStr for Reason {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        use DeathReason::{DeliveryLimit, Expired, Maxlen, Rejected};
        [Rejected, Expired, Maxlen, DeliveryLimit]
            .into_iter()
            .find(|reason| reason.as_str() == text)
            .map(Self)
            .ok_or_else(|| "write rejected, expired, maxlen or delivery_limit".to_owned())
    }
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("write a whole number of messages per second from 1 to {MAX_RATE}, such as 50 or 50/s")]
pub(super) struct InvalidReplayRate;

/// Parses a rate with the units of `redrive diff --rate`. A replay needs a whole number of messages per second.
pub(super) fn replay_rate(text: &str) -> Result<i32, InvalidReplayRate> {
    let MessageRate(rate) = text.parse().map_err(|_| InvalidReplayRate)?;
    let is_valid = rate.fract() == 0.0 && (1.0..=f64::from(MAX_RATE)).contains(&rate);
    is_valid.then_some(rate as i32).ok_or(InvalidReplayRate)
}

/// Parses a timestamp, which must include its UTC offset.
pub(super) fn moment(text: &str) -> Result<Timestamp, String> {
    text.parse().map_err(|_| "write a time with its UTC offset, such as 2026-11-29T22:00:00Z".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_may_have_equals_signs_in_its_value() {
        let header = Header { name: "a".to_owned(), value: "b=c".to_owned() };
        assert_eq!("a=b=c".parse(), Ok(header));
        assert!("=b".parse::<Header>().is_err());
        assert!("a".parse::<Header>().is_err());
    }

    #[test]
    fn rate_is_a_whole_number_of_messages_per_second_in_any_unit() {
        assert_eq!(["50", "50/s", "3000/m"].map(replay_rate), [Ok(50), Ok(50), Ok(50)]);
        for wrong in ["0", "0.5", "90/m", "100001", "fast"] {
            assert!(replay_rate(wrong).unwrap_err().to_string().contains("such as 50 or 50/s"), "{wrong}");
        }
    }

    #[test]
    fn reasons_use_the_x_death_spelling() {
        assert_eq!("delivery_limit".parse(), Ok(Reason(DeathReason::DeliveryLimit)));
        assert!("Rejected".parse::<Reason>().is_err());
    }
}
