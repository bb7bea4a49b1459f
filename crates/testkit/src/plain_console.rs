//! A local console, as a browser without JavaScript uses it.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use regex::Regex;
use reqwest::header::{CONTENT_TYPE, COOKIE, LOCATION, ORIGIN, SET_COOKIE};

use crate::patience::eventually;

pub struct Console {
    process: Child,
    client: reqwest::Client,
    origin: String,
    cookie: String,
}

impl Console {
    pub async fn spawn(mut command: Command) -> Self {
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let mut console = Self {
            process: command.stdout(Stdio::piped()).spawn().unwrap(),
            client: reqwest::Client::builder()
                .no_proxy()
                .redirect(reqwest::redirect::Policy::none())
                .build()
                .unwrap(),
            origin: String::new(),
            cookie: String::new(),
        };
        let line = BufReader::new(console.process.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
        let response = console.client.get(find(&line, r"http://\S+")).send().await.unwrap();
        console.origin = find(&line, "http://[^/]+");
        console.cookie = find(response.headers()[SET_COOKIE].to_str().unwrap(), "[^;]+");
        console
    }

    pub async fn page_with(&self, path: &str, wanted: &str) -> String {
        eventually(wanted, async || {
            let request = self.client.get(format!("{}{path}", self.origin)).header(COOKIE, &self.cookie);
            let page = request.send().await.unwrap().text().await.unwrap();
            if page.contains(wanted) { Ok(page) } else { Err(page) }
        })
        .await
    }

    /// Returns the path of the next page.
    pub async fn submit(&self, path: &str, form: &str) -> String {
        self.post(path, form).await.headers()[LOCATION].to_str().unwrap().to_owned()
    }

    pub async fn post(&self, path: &str, form: &str) -> reqwest::Response {
        let request = self
            .client
            .post(format!("{}{path}", self.origin))
            .header(COOKIE, &self.cookie)
            .header(ORIGIN, &self.origin);
        let request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded").body(form.to_owned());
        request.send().await.unwrap()
    }
}

impl Drop for Console {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

pub fn find(text: &str, pattern: &str) -> String {
    Regex::new(pattern).unwrap().find(text).expect(text).as_str().to_owned()
}
