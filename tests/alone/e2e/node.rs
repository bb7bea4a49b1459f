//! The node, and the image on it.

use std::process::Command;
use std::sync::OnceLock;

use redrive_testkit::full::long;
use serde_json::{Value, json};

use crate::support::{kubectl, variable};

/// Runs a command, which has to succeed.
fn run(command: &mut Command) {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    assert!(output.status.success(), "{command:?}: {}{}", text(&output.stdout), text(&output.stderr));
}

/// The maximum size of the compressed image.
const MOST_BYTES: u64 = 25_000_000;

/// The image as it is on the node.
#[derive(Clone)]
pub(crate) struct Image {
    tag: String,
}

impl Image {
    /// The chart's values for this image, as `--set` takes them.
    pub(crate) fn values(&self) -> String {
        format!(
            "image.registry=localhost,image.repository=redrive,image.tag={},image.pullPolicy=Never",
            self.tag
        )
    }
}

/// Puts the image of this checkout on the node. The release build takes many minutes, so the image has the tests'
/// binary, except in `make e2e` and `make test-full LONG=1`.
pub(crate) fn image() -> Image {
    static RELEASED: OnceLock<Image> = OnceLock::new();
    if std::env::var_os("REDRIVE_TEST_RELEASE").is_some() || long("the image as it is released") {
        RELEASED.get_or_init(released).clone()
    } else {
        image_of(env!("CARGO_BIN_EXE_redrive"))
    }
}

/// Puts an image with this binary on the node. It replaces the image of an earlier call.
pub(crate) fn image_of(binary: &str) -> Image {
    to_node(&[binary]);
    Image { tag: "dev".to_owned() }
}

/// Puts an image of another program on the node.
pub(crate) fn add_image(binary: &str, name: &str) {
    to_node(&[binary, name]);
}

fn to_node(arguments: &[&str]) {
    run(Command::new(variable("REDRIVE_DEV"))
        .arg("image")
        .args(arguments)
        .env("REDRIVE_DEV_NAME", variable("REDRIVE_DEV_NAME")));
}

fn released() -> Image {
    let root = env!("CARGO_MANIFEST_DIR");
    let out = format!("{}/e2e-image", env!("CARGO_TARGET_TMPDIR"));
    run(Command::new("hack/image").args(["--arch", "amd64", "--out", &out]).current_dir(root));
    let version = env!("CARGO_PKG_VERSION");
    let layout = format!("{out}/redrive-{version}.oci");
    check(&layout, &format!("{out}/redrive-{version}.cdx.json"));
    let blobs = std::fs::read_dir(format!("{layout}/blobs/sha256")).unwrap();
    let bytes: u64 = blobs.map(|blob| blob.unwrap().metadata().unwrap().len()).sum();
    println!("the image: {:.1} MB", bytes as f64 / 1e6);
    assert!(bytes < MOST_BYTES, "{bytes} bytes");
    to_node(&[&layout]);
    Image { tag: format!("{version}-amd64") }
}

/// Checks the image's platform, user, entrypoint and labels, and its SBOM.
fn check(layout: &str, bill: &str) {
    let read = |path: &str| serde_json::from_str::<Value>(&std::fs::read_to_string(path).unwrap()).unwrap();
    let blob = |digest: &Value| format!("{layout}/blobs/{}", digest.as_str().unwrap().replace(':', "/"));
    let index = read(&format!("{layout}/index.json"));
    let version = env!("CARGO_PKG_VERSION");
    let named = |name: &str| {
        let manifests = index["manifests"].as_array().unwrap().iter();
        let is_it = |one: &&Value| one["annotations"]["org.opencontainers.image.ref.name"] == name;
        read(&blob(&manifests.clone().find(is_it).unwrap()["digest"]))
    };
    // The version's tag is an index of all architectures.
    assert_eq!(named(version)["manifests"][0]["platform"], json!({"os": "linux", "architecture": "amd64"}));
    let image = read(&blob(&named(&format!("{version}-amd64"))["config"]["digest"]));
    assert_eq!((&image["os"], &image["architecture"]), (&json!("linux"), &json!("amd64")));
    let config = &image["config"];
    assert_eq!((&config["User"], &config["Entrypoint"]), (&json!("65532:65532"), &json!(["/redrive"])));
    for label in ["title", "description", "source", "licenses", "version", "revision", "created"] {
        let value =
            config["Labels"][format!("org.opencontainers.image.{label}")].as_str().unwrap_or_default();
        assert!(!value.is_empty(), "{label} in {config}");
    }
    let parts = read(bill)["components"].as_array().unwrap().clone();
    assert!(parts.len() > 100 && parts.iter().any(|part| part["name"] == "lapin"), "{} parts", parts.len());
}

/// A drained node. It is uncordoned on drop.
pub(crate) struct Drained(String);

impl Drained {
    pub(crate) fn now(namespace: &str) -> Self {
        let node = kubectl::say(&["get", "nodes", "-o", "jsonpath={.items[0].metadata.name}"]);
        let drained = Self(node);
        let timeout = "--timeout=300s";
        kubectl::say(&[
            "drain",
            &drained.0,
            "--ignore-daemonsets",
            "--delete-emptydir-data",
            "--force",
            timeout,
        ]);
        let left = kubectl::say(&[
            "get",
            "pods",
            "-n",
            namespace,
            "--field-selector=status.phase=Running",
            "-o",
            "name",
        ]);
        assert_eq!(left, "", "the node is drained");
        drained
    }
}

impl Drop for Drained {
    fn drop(&mut self) {
        kubectl::say(&["uncordon", &self.0]);
    }
}
