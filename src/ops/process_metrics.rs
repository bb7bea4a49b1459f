//! Metrics of the process itself. They come from `/proc`, which only Linux has.

use std::fmt;

use procfs::WithCurrentSystemInfo as _;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;

/// The operating system's metrics of this process, with the names of Prometheus' own clients.
#[derive(Debug)]
pub(super) struct ProcessMetrics {
    directory: &'static str,
}

impl ProcessMetrics {
    pub(super) const OWN: Self = Self { directory: "/proc/self" };
}

impl Collector for ProcessMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder) -> fmt::Result {
        let read = || -> procfs::ProcResult<_> {
            let process = procfs::process::Process::new_with_root(self.directory.into())?;
            let stat = process.stat()?;
            let began = stat.starttime as f64 / procfs::ticks_per_second() as f64;
            let booted = procfs::boot_time_secs()? as f64;
            Ok((stat.rss_bytes().get(), stat.utime + stat.stime, booted + began, process.fd_count()?))
        };
        // Without /proc, these metrics are omitted.
        let Ok((resident, ticks, began, descriptors)) = read() else { return Ok(()) };
        let cpu = ticks as f64 / procfs::ticks_per_second() as f64;
        one(&mut encoder, "process_cpu_seconds", "CPU time of the process", &ConstCounter::new(cpu))?;
        let mut gauge = |name, help, value: f64| one(&mut encoder, name, help, &ConstGauge::new(value));
        gauge("process_resident_memory_bytes", "Resident memory of the process", resident as f64)?;
        gauge("process_start_time_seconds", "Start time of the process", began)?;
        gauge("process_open_fds", "Open files and connections", descriptors as f64)
    }
}

/// Encodes one metric without labels.
fn one(encoder: &mut DescriptorEncoder, name: &str, help: &str, metric: &impl EncodeMetric) -> fmt::Result {
    metric.encode(encoder.encode_descriptor(name, help, None, metric.metric_type())?)
}

#[cfg(test)]
mod tests {
    use prometheus_client::encoding::text::encode;
    use prometheus_client::registry::Registry;

    use super::*;

    #[test]
    fn scrape_omits_the_process_metrics_only_without_proc() {
        let has_memory = |metrics| {
            let mut registry = Registry::default();
            let mut text = String::new();
            registry.register_collector(Box::new(metrics));
            encode(&mut text, &registry).unwrap();
            text.contains("process_resident_memory_bytes")
        };
        assert_eq!(
            [ProcessMetrics::OWN, ProcessMetrics { directory: "/missing" }].map(has_memory),
            [true, false]
        );
    }
}
