//! `redrive console --team-config`: starts the team console.

use std::env;
use std::net::IpAddr;
use std::path::Path;

use clap::ValueEnum as _;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tracing_subscriber::EnvFilter;

use crate::cli::cluster::Cluster;
use crate::cli::log::{LOG, LOG_FORMAT, LogFormat, start_logging};
use crate::cli::signals::stop_on_signals;
use crate::console::{self, ConsoleSource, TeamLogin, TeamSettings};
use crate::controller::api_server_addresses;

pub(super) async fn serve(file: &Path, cluster: &Cluster) -> Result<(), String> {
    let settings = std::fs::read_to_string(file)
        .map_err(|error| error.to_string())
        .and_then(|text| TeamSettings::from_yaml(&text))
        .map_err(|why| format!("{}: {why}", file.display()))?;
    let filter = EnvFilter::try_new(env::var(LOG).as_deref().unwrap_or("info"))
        .map_err(|error| format!("{LOG}: {error}"))?;
    let format = LogFormat::from_str(env::var(LOG_FORMAT).as_deref().unwrap_or("json"), false)
        .map_err(|_| format!("{LOG_FORMAT} must be json or text"))?;
    start_logging(filter, format, None);
    let login = TeamLogin::new(&settings)?;

    let client = cluster.connect().await?.client;
    let mut api_servers = api_server_addresses(&client).await;
    api_servers.extend(env::var("KUBERNETES_SERVICE_HOST").ok().and_then(|host| host.parse::<IpAddr>().ok()));
    let source = ConsoleSource::team(client, api_servers, &settings);

    let unusable = |error| format!("{} can't be opened: {error}: choose another port", settings.listen);
    let listener = TcpListener::bind(settings.listen).await.map_err(unusable)?;
    let address = listener.local_addr().map_err(unusable)?;
    let stop = CancellationToken::new();
    stop_on_signals(stop.clone())?;
    tracing::info!(%address, url = %settings.url, "the team console is listening");
    console::serve_team(listener, source, login, stop).await;
    Ok(())
}
