//! `redrive console --team-config`: starts the team console.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::{env, io};

use clap::ValueEnum as _;
use redrive_brokers::text_file;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::ParseError;

use crate::cli::cluster::{Cluster, ClusterError};
use crate::cli::log::{LOG, LOG_FORMAT, LogFormat, start_logging};
use crate::cli::signals::{SignalError, stop_on_signals};
use crate::console::{self, ConsoleSource, LoginSetupError, TeamLogin, TeamSettings, TeamSettingsError};
use crate::controller::api_server_addresses;

/// Why the team console does not start.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum TeamConsoleError {
    #[error("{}: {source}", .path.display())]
    ReadSettings { path: PathBuf, source: io::Error },
    #[error("{}: {source}", .path.display())]
    InvalidSettings { path: PathBuf, source: TeamSettingsError },
    #[error("{LOG}: {0}")]
    LogFilter(#[from] ParseError),
    #[error("{LOG_FORMAT} must be json or text")]
    LogFormat,
    #[error(transparent)]
    Login(#[from] LoginSetupError),
    #[error(transparent)]
    Cluster(#[from] ClusterError),
    #[error("{address} can't be opened: {source}: choose another port")]
    Listen { address: SocketAddr, source: io::Error },
    #[error(transparent)]
    Signals(#[from] SignalError),
}

pub(super) async fn serve(file: &Path, cluster: &Cluster) -> Result<(), TeamConsoleError> {
    let text = text_file::read(file)
        .map_err(|source| TeamConsoleError::ReadSettings { path: file.to_owned(), source })?;
    let settings = TeamSettings::from_yaml(&text)
        .map_err(|source| TeamConsoleError::InvalidSettings { path: file.to_owned(), source })?;
    let filter = EnvFilter::try_new(env::var(LOG).as_deref().unwrap_or("info"))?;
    let format = LogFormat::from_str(env::var(LOG_FORMAT).as_deref().unwrap_or("json"), false)
        .map_err(|_| TeamConsoleError::LogFormat)?;
    start_logging(filter, format, None);
    let login = TeamLogin::new(&settings)?;

    let client = cluster.connect().await?.client;
    let mut api_servers = api_server_addresses(&client).await;
    api_servers.extend(env::var("KUBERNETES_SERVICE_HOST").ok().and_then(|host| host.parse::<IpAddr>().ok()));
    let source = ConsoleSource::team(client, api_servers, &settings);

    let unusable = |source| TeamConsoleError::Listen { address: settings.listen, source };
    let listener = TcpListener::bind(settings.listen).await.map_err(unusable)?;
    let address = listener.local_addr().map_err(unusable)?;
    let stop = CancellationToken::new();
    stop_on_signals(stop.clone())?;
    tracing::info!(%address, url = %settings.url, "the team console is listening");
    console::serve_team(listener, source, login, stop).await;
    Ok(())
}
