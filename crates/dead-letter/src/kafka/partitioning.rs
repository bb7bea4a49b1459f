//! Whether the partitions in which records have failed are still those of their keys.

use std::collections::BTreeSet;

/// After partitions were added, each key is in its old partition with a probability of at most one half.
const MAX_SAMPLES: usize = 64;

const PARTITIONERS: usize = 3;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct PlacedKey {
    hashes: [u32; PARTITIONERS],
    partition: u32,
}

/// The first different keys, which are the oldest.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlacedKeys(BTreeSet<PlacedKey>);

impl PlacedKeys {
    pub fn add(&mut self, key: &[u8], partition: u32) {
        if self.0.len() < MAX_SAMPLES {
            self.0.insert(PlacedKey { hashes: hash_key(key), partition });
        }
    }

    /// Whether a common partitioner puts each key into its recorded partition.
    pub fn fit(&self, partitions: u32) -> bool {
        let fits = |key: &PlacedKey, partitioner: usize| {
            key.hashes[partitioner].checked_rem(partitions) == Some(key.partition)
        };
        (0..PARTITIONERS).any(|partitioner| self.0.iter().all(|key| fits(key, partitioner)))
    }
}

/// The choice of Java's producer. `None` without partitions.
pub fn partition_of_key(key: &[u8], partitions: usize) -> Option<usize> {
    let [java, ..] = hash_key(key);
    (java as usize).checked_rem(partitions)
}

/// The defaults of Java, librdkafka and Sarama.
fn hash_key(key: &[u8]) -> [u32; PARTITIONERS] {
    let mut crc = flate2::Crc::new();
    crc.update(key);
    let fnv =
        key.iter().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193));
    [murmur2::murmur2(key, murmur2::KAFKA_SEED) & 0x7fff_ffff, crc.sum(), fnv.cast_signed().unsigned_abs()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_fit_only_the_number_of_partitions_that_has_placed_them() {
        for partitioner in 0..PARTITIONERS {
            let mut keys = PlacedKeys::default();
            for key in (0..20).map(|number| format!("customer-{number}")) {
                keys.add(key.as_bytes(), hash_key(key.as_bytes())[partitioner] % 3);
            }
            assert_eq!([3, 6, 8].map(|partitions| keys.fit(partitions)), [true, false, false]);
        }
    }

    #[test]
    fn hashes_are_those_of_the_clients() {
        assert_eq!(hash_key(b"foobar"), [1_357_151_166, 0x9ef6_1f95, 0x4063_0698]);
    }
}
