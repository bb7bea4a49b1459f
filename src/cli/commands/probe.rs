//! `redrive probe`: the probes of a pod that listens on one address only. Pod Security forbids a probe's `host` field.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::ExitCode;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ProbeArguments {
    /// The address of this pod's own server.
    address: SocketAddr,
    /// The path of the probe, such as /readyz.
    path: String,
}

/// The kubelet ends a probe that takes too long.
pub(in crate::cli) fn run(arguments: &ProbeArguments) -> ExitCode {
    match read_status_line(arguments) {
        Ok(line) if line.split(' ').nth(1) == Some("200") => return ExitCode::SUCCESS,
        Ok(line) => eprintln!("error: the server answered {}", line.trim_end()),
        Err(error) => eprintln!("error: {error}"),
    }
    ExitCode::FAILURE
}

fn read_status_line(ProbeArguments { address, path }: &ProbeArguments) -> io::Result<String> {
    let mut stream = TcpStream::connect(address)?;
    stream.write_all(
        format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n").as_bytes(),
    )?;
    let mut line = String::new();
    BufReader::new(stream).read_line(&mut line)?;
    Ok(line)
}
