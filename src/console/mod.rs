//! The web console: pages that the server renders, and forms that call `actions` as the user.
//!
//! It stores nothing, apart from recent scans and uploads in memory. Without a cluster it can run replays itself.

mod access;
mod direct;
mod edit_reads;
mod edit_trial;
mod error;
mod filter;
mod identity;
mod index;
mod login;
mod pages;
mod restores;
mod retry_reads;
mod scans;
mod server;
mod settings;
mod state;
mod stories;
mod team;

use std::io;
use std::sync::Arc;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::http::header::CONTENT_TYPE;
use axum::routing::{get, post};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use self::access::BrowserAccess;
pub(crate) use self::direct::ConsoleReplays;
use self::error::PageError;
pub(crate) use self::login::{LoginSetupError, TeamLogin};
use self::pages::{
    cause, direct_replay, export, history, message, new_replay, overview, queue, replay, restore,
};
pub(crate) use self::settings::{TeamSettings, TeamSettingsError};
use self::state::Console;
pub(crate) use self::state::ConsoleSource;
use crate::actions::error::ActionError;

/// Serves until `stop`, and returns once its scans and replays have requeued their messages. `announce` receives each
/// URL with a new key, and whether it is the first URL.
pub(crate) async fn serve(
    listener: TcpListener,
    source: ConsoleSource,
    announce: fn(&str, bool),
    stop: CancellationToken,
) -> io::Result<()> {
    let access = Arc::new(BrowserAccess::new(listener.local_addr()?.port(), announce)?);
    let console = Arc::new(Console::new(source, stop.clone()));
    let router =
        router(&console).merge(assets()).layer(axum::middleware::from_fn_with_state(access, access::check));
    let served = stop.run_until_cancelled(axum::serve(listener, router).into_future()).await;
    console.scans.finish().await;
    console.monitor.finish().await;
    served.unwrap_or(Ok(()))
}

/// Serves the team console until `stop`, and returns when its scans have requeued their messages.
pub(crate) async fn serve_team(
    listener: TcpListener,
    source: ConsoleSource,
    login: TeamLogin,
    stop: CancellationToken,
) {
    let console = Arc::new(Console::new(source, stop.clone()));
    // The probes ignore the identity provider, because sessions continue while it is down.
    let probe = get(async || "ok\n");
    let router =
        login.protect(router(&console), assets()).route("/healthz", probe.clone()).route("/readyz", probe);
    server::serve(listener, router, &stop).await;
    console.scans.finish().await;
    console.monitor.finish().await;
}

fn router(console: &Arc<Console>) -> Router {
    let queue = format!("{}/{{scope}}/{{name}}", console.queue_prefix());
    let missing =
        || async { PageError(ActionError::NotFound("the console has no page at this address".to_owned())) };
    // Other sites can link to the team console, and a link must not start an export.
    let export = if console.team().is_some() {
        post(export::download)
    } else {
        get(export::download).post(export::download)
    };
    Router::new()
        .route("/", get(overview::show))
        .route(&queue, get(queue::show).post(queue::scan_again))
        .route(&format!("{queue}/causes/{{id}}"), get(cause::show).post(queue::scan_again))
        .route(&format!("{queue}/messages/{{id}}"), get(message::show).post(queue::scan_again))
        .route(
            &format!("{queue}/causes/{{id}}/note"),
            get(pages::note_form::show).post(pages::note_form::save),
        )
        .route(&format!("{queue}/checked"), get(pages::message_list::open_checked))
        .route(&format!("{queue}/export"), export)
        .route(&format!("{queue}/replay"), get(new_replay::show).post(new_replay::create))
        .route(&format!("{queue}/outdated"), post(pages::outdated::create))
        .route(&format!("{queue}/edit"), get(new_replay::show_with_edit))
        .route(
            &format!("{queue}/restore"),
            get(restore::show).post(restore::upload).layer(DefaultBodyLimit::max(restore::MAX_REQUEST_BYTES)),
        )
        .route(&format!("{queue}/restore/{{id}}"), get(restore::confirm::show).post(restore::confirm::start))
        .route(&format!("{queue}/restore/{{id}}/cancel"), post(restore::confirm::cancel))
        .route(&format!("{queue}/restore/{{id}}/file"), get(restore::confirm::download))
        .route(&format!("{queue}/undo/{{id}}"), get(pages::undo::show).post(pages::undo::create))
        .route("/replays/{namespace}/{name}", get(replay::show))
        .route("/replays/{namespace}/{name}/{action}", post(replay::change))
        .route("/runs/{id}", get(direct_replay::show).post(direct_replay::change))
        .route("/history", get(history::show))
        .route("/history.csv", get(history::csv))
        .route("/history.json", get(history::json))
        .fallback(missing)
        .layer(axum::middleware::from_fn_with_state(console.clone(), identity::provide))
        .with_state(console.clone())
}

fn assets() -> Router {
    let asset =
        |kind: &'static str, text: &'static str| get(move || async move { ([(CONTENT_TYPE, kind)], text) });
    Router::new()
        .route("/assets/console.css", asset("text/css; charset=utf-8", include_str!("assets/console.css")))
        .route(
            "/assets/console.js",
            asset("text/javascript; charset=utf-8", include_str!("assets/console.js")),
        )
        .route("/assets/icon.svg", asset("image/svg+xml", include_str!("assets/icon.svg")))
}
