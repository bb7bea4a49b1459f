//! `redrive crds`: prints the custom resource definitions (CRDs).

use std::path::{Path, PathBuf};

use redrive_resources::crds;

use crate::cli::render::output::OutputError;
use crate::cli::{CommandOutcome, fail, print};

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct CrdsArguments {
    /// Write one file for each kind to this directory. It is created if it is missing.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

pub(in crate::cli) fn run(arguments: &CrdsArguments) -> CommandOutcome {
    let files = match crds::render() {
        Ok(files) => files,
        Err(error) => return fail(OutputError::Crds(error)),
    };
    match &arguments.dir {
        None => {
            let documents: Vec<String> = files.into_iter().map(|(_, yaml)| yaml).collect();
            print(&documents.join("---\n"))
        }
        Some(dir) => write(dir, &files),
    }
}

fn write(dir: &Path, files: &[(String, String)]) -> CommandOutcome {
    if let Err(error) = std::fs::create_dir_all(dir) {
        return fail(OutputError::Directory { path: dir.to_owned(), source: error });
    }
    for (name, yaml) in files {
        let path = dir.join(name);
        if let Err(error) = std::fs::write(&path, yaml) {
            return fail(OutputError::File { path, source: error });
        }
        print(&format!("{}\n", path.display()));
    }
    CommandOutcome::Success
}
