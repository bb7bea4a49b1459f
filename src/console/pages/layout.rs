//! The frame of every page, and the page of an error.

use std::fmt::Write as _;

use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Response};
use maud::{DOCTYPE, Markup, html};

use crate::actions::access::cluster::CONSOLE_USER;
use crate::actions::error::ActionError;
use crate::console::error::PageError;
use crate::console::identity::IDENTITY;
use crate::console::login::SIGN_OUT_PATH;
use crate::console::team::TeamUser;

/// How often the script refetches a page to replace its `data-live` elements, in seconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum PageRefresh {
    #[default]
    Never = 0,
    /// A change is imminent. Browsers without JavaScript reload the page.
    Fast = 1,
    /// The page follows an incident.
    Live = 2,
    Normal = 5,
    /// The page lists resources of the whole cluster.
    Slow = 15,
}

#[derive(Default)]
pub(super) struct PageLayout<'a> {
    pub(super) title: &'a str,
    /// The breadcrumbs as name and URL, without the overview.
    pub(super) parents: &'a [(&'a str, &'a str)],
    pub(super) refresh: PageRefresh,
}

impl PageLayout<'_> {
    pub(super) fn render(&self, content: &Markup) -> Response {
        let identity = IDENTITY.try_with(Clone::clone).ok();
        let is_team = TeamUser::current().is_ok();
        let page = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    title { (self.title) @if let Some(identity) = &identity { " · " (identity.name) } " · Redrive" }
                    link rel="icon" href="/assets/icon.svg";
                    link rel="stylesheet" href="/assets/console.css";
                    script src="/assets/console.js" type="module" {}
                    @if self.refresh == PageRefresh::Fast { noscript { meta http-equiv="refresh" content="3"; } }
                }
                body data-refresh=(self.refresh as u8) {
                    header.top {
                        @if let Some(identity) = &identity { div #identity { p {
                            span { (identity.kind) " " b { (identity.name) } }
                            span { "User " b { (identity.user.as_deref().unwrap_or("unknown")) } @if is_team { " " button.button.small form="sign-out" { "Sign out" } } }
                        } } }
                        @if is_team { form #sign-out method="post" action=(SIGN_OUT_PATH) {} }
                        nav aria-label="Main" {
                            a.brand href="/" { img src="/assets/icon.svg" alt="" width="22" height="22"; "Redrive" }
                            @for (name, address) in self.parents { a.parent href=(address) { (name) } }
                            a.last href="/history" { "History" }
                        }
                    }
                    main {
                        p.notice.bad #stale role="alert" hidden { "This page is out of date, because its updates fail. Reload it to see why." }
                        (content)
                    }
                    footer { "Times are in UTC. " span #keys hidden {
                        "Keys: " kbd { "/" } " search, " kbd { "j" } " and " kbd { "k" } " next and previous row, " kbd { "r" } " replay."
                    } }
                }
            }
        };
        Html(with_visible_controls(&page.0)).into_response()
    }
}

/// Escapes control characters, which a terminal could interpret in a pasted command, and bidirectional controls, which
/// could disguise text. It uses JSON escapes, so that JSON in a form keeps its value.
pub(super) fn with_visible_controls(text: &str) -> String {
    let mut visible = String::with_capacity(text.len());
    for letter in text.chars() {
        let is_direction = matches!(letter, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
        if is_direction || (letter.is_control() && !"\n\r\t".contains(letter)) {
            let _ = write!(visible, "\\u{:04x}", u32::from(letter));
        } else {
            visible.push(letter);
        }
    }
    visible
}

impl IntoResponse for PageError {
    fn into_response(self) -> Response {
        let (status, title, next) = match &self.0 {
            ActionError::Forbidden(_) => (
                StatusCode::FORBIDDEN,
                "Not permitted",
                "If your credentials have expired, log in and start the console again. Otherwise ask for the \
                 redrive-viewer role to read, redrive-requester to replay, or redrive-approver to approve. If you have a \
                 role in another namespace, start the console with --namespace.",
            ),
            ActionError::NotFound(_) => {
                (StatusCode::NOT_FOUND, "Not found", "The overview lists what exists now.")
            }
            ActionError::Conflict(_) => {
                (StatusCode::CONFLICT, "Not possible now", "Go back, and reload the page.")
            }
            ActionError::Invalid(_) => {
                (StatusCode::BAD_REQUEST, "Invalid request", "Go back, and correct it.")
            }
            ActionError::Unavailable(_) => (
                StatusCode::BAD_GATEWAY,
                "No connection",
                "Check your network and your credentials, and reload the page.",
            ),
        };
        let (why, next) = match (TeamUser::current(), self.0) {
            (Ok(user), ActionError::Forbidden(why)) => (
                why.replace(&format!("User {CONSOLE_USER:?}"), &user.name),
                format!("You have the roles that are bound to your groups: {}.", user.groups.join(", ")),
            ),
            (Ok(_), ActionError::Unavailable(why)) => (why, "Reload the page in a moment.".to_owned()),
            (_, error) => (error.to_string(), next.to_owned()),
        };
        let content = html! {
            section.card.empty { h1 { (title) } p { (why) } p.muted { (next) } a.button href="/" { "Overview" } }
        };
        (status, PageLayout { title, ..PageLayout::default() }.render(&content)).into_response()
    }
}
