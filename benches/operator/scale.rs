//! Five times as many pipelines as the other figures have, over 50 vhosts.

use crate::Result;
use crate::changes::is_small;
use crate::figures::{Bench, VHOST, rest, settle};
use crate::process::Operator;
use crate::shapes::Shape;
use crate::table::Figure;

const VHOSTS: usize = 50;
const PIPELINES: usize = 5_000;

impl Bench {
    pub(crate) async fn five_thousand(&mut self) -> Result<()> {
        let vhosts: Vec<String> = (0..VHOSTS).map(|number| format!("{VHOST}-{number}")).collect();
        let pipelines = if is_small() { 10 * VHOSTS } else { PIPELINES };
        let cluster = self.fresh("many", &vhosts).await?;
        let operator = Operator::start(&cluster.namespace)?;
        settle().await;
        let shape = (Shape::ClassicApplication, pipelines);
        let took = self.apply(&cluster, &operator, shape, &vhosts, "Retain").await?;
        self.add(Figure::time(
            format!("{pipelines} pipelines, mode Application, classic queues, 50 vhosts"),
            took,
            None,
        ));
        rest().await;
        operator.stop().await?;
        // With a poll each minute, one of so many vhosts is always being read, and the restart would have no end.
        let (operator, took, ..) = self.start_again(&cluster, &["--poll-interval", "1h"]).await?;
        self.add(Figure::time(format!("restart with {pipelines} settled pipelines"), took, None));
        rest().await;
        let (resident, peak) = (operator.resident()?, operator.peak()?);
        self.add(Figure::quantity(format!("resident with {pipelines}"), resident / 1024.0, "MiB", None));
        self.add(Figure::quantity(
            format!("peak after a restart with {pipelines}"),
            peak / 1024.0,
            "MiB",
            None,
        ));
        self.edit(&cluster, &pipelines.to_string()).await?;
        self.clean(operator, cluster, &vhosts).await
    }
}
