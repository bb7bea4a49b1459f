//! Finds the function of the application in which an error occurred. Folders, line numbers and the numbers of
//! generated names are left out, because they change with each deployment.

use super::chain::{ExceptionChain, TraceFormat, unindent};
use super::vocabulary::WordList;

/// The maximum number of lines of one exception that are read.
const MAX_LINES: usize = 200;

static LIBRARY_FOLDERS: WordList =
    WordList::new("node_modules site-packages dist-packages vendor gems vendor_ruby");
static RUNTIME_PATHS: WordList = WordList::new(
    "/lib/python /lib64/python \\Lib\\ /lib/ruby/ /share/php/ /share/nodejs/ /pkg/mod/ /local/go/src/",
);
/// The first name of a package or namespace, after a domain such as `com`.
static LIBRARY_PACKAGES: WordList = WordList::new(
    "java javax jakarta jdk sun kotlin kotlinx scala groovy springframework apache hibernate fasterxml jackson google \
    rabbitmq mysql mariadb postgresql h2 sqlite oracle mongodb zaxxer redis lettuce netty reactor grpc okhttp3 okio \
    retrofit2 feign squareup amazon amazonaws azure quarkus smallrye vertx micronaut micrometer jboss eclipse akka \
    alibaba stripe auth0 opencsv json yaml jooq jdbi System Microsoft Newtonsoft Npgsql MySqlConnector Dapper Polly \
    StackExchange MassTransit NServiceBus Rebus Wolverine EasyNetQ FluentValidation AutoMapper MediatR",
);
/// Domains that libraries use more often than applications.
static LIBRARY_DOMAINS: WordList = WordList::new("org io net tools software");

struct StackFrame<'a> {
    file: &'a str,
    function: &'a str,
    /// Whether it may be in an unlisted library.
    is_doubtful: bool,
}

/// The innermost frame outside of libraries, such as `Stock.reserve` or `reserve (stock.py)`.
pub(super) fn application_frame(chain: &ExceptionChain) -> Option<String> {
    let mut doubtful = None;
    for frame in chain.sections.iter().flat_map(|section| frames(section, chain.format)) {
        if !frame.is_doubtful {
            return Some(frame.name());
        }
        doubtful.get_or_insert(frame);
    }
    doubtful.map(|frame| frame.name())
}

/// The frames outside of known libraries, the innermost first.
fn frames<'a>(section: &'a str, format: TraceFormat) -> Box<dyn Iterator<Item = StackFrame<'a>> + 'a> {
    // The trace of a recovered panic begins with the function that has recovered.
    let after_panic = (format == TraceFormat::Go).then(|| section.rsplit("\npanic(").next()).flatten();
    let lines = after_panic.unwrap_or(section).lines().map(unindent);
    let pairs = || with_next(lines.clone().take(MAX_LINES).filter(|line| *line != "Stack trace:"));
    match format {
        TraceFormat::Python => Box::new(lines.rev().take(MAX_LINES).filter_map(python_frame)),
        TraceFormat::Ruby => {
            let lines = lines
                .take(MAX_LINES)
                .filter_map(|line| line.strip_prefix("from ").unwrap_or(line).split_once(":in "));
            Box::new(with_next(lines).filter_map(ruby_frame))
        }
        TraceFormat::At => Box::new(lines.take(MAX_LINES).filter_map(at_frame)),
        TraceFormat::Php => Box::new(pairs().filter_map(php_frame)),
        TraceFormat::Go => Box::new(pairs().filter_map(go_frame)),
    }
}

fn with_next<T: Default>(items: impl Iterator<Item = T> + Clone) -> impl Iterator<Item = (T, T)> {
    items.clone().zip(items.skip(1).chain([T::default()]))
}

fn python_frame(line: &str) -> Option<StackFrame<'_>> {
    let (path, rest) = line.strip_prefix("File \"")?.split_once('"')?;
    StackFrame::in_file(
        path,
        rest.rsplit(' ').next().filter(|name| !name.ends_with("comp>") && *name != "<genexpr>")?,
    )
}

/// Ruby lists a built-in method, such as `fetch`, with the source location of its caller, which is the next frame.
fn ruby_frame<'a>(((place, rest), (next, _)): ((&'a str, &'a str), (&str, &str))) -> Option<StackFrame<'a>> {
    let function = rest.get(1..)?.split_once('\'')?.0.rsplit(" in ").next()?;
    StackFrame::in_file(place.rsplit_once(':')?.0, function).filter(|_| place != next)
}

/// PHP prints the function of a source location in the next line.
fn php_frame<'a>((line, next): (&'a str, &'a str)) -> Option<StackFrame<'a>> {
    let call = next.strip_prefix('#')?.split_once(": ").map_or("", |(_, call)| call);
    let end = if line.starts_with('#') { line.find(".php(") } else { line.rfind(".php") }?;
    let function = call.split('(').next()?;
    let function = if function.contains("{closure") { "closure" } else { function.rsplit('\\').next()? };
    StackFrame::in_file(line[..end + ".php".len()].rsplit(' ').next()?, function)
}

fn go_frame<'a>((call, place): (&'a str, &'a str)) -> Option<StackFrame<'a>> {
    let path = place.rsplit_once(':').filter(|(path, _)| path.rsplit('.').next() == Some("go"))?.0;
    let function = call.strip_suffix(')').map_or(Some(call), |call| Some(call.rsplit_once('(')?.0))?;
    StackFrame::in_file(path, function.rsplit('/').next().filter(|_| !function.starts_with("runtime"))?)
}

fn at_frame(line: &str) -> Option<StackFrame<'_>> {
    let text = line.strip_prefix("at ")?;
    let text = text.strip_prefix("async ").unwrap_or(text);
    let (function, place) = text.split_once('(').unwrap_or(("", text));
    if function.is_empty() || function.ends_with(' ') {
        // Node.js: `FUNCTION (FILE:LINE:COLUMN)`.
        let path = place.rsplitn(3, ':').nth(2).filter(|_| !text.starts_with(['[', '<']))?;
        return StackFrame::in_file(path, function.split('[').next()?.trim_end());
    }
    // Java puts the module or class loader before the package.
    let function = function.rsplit('/').next()?;
    let mut names = function.split('.');
    let first = names.next()?;
    let second = names.next()?;
    let has_library_domain = LIBRARY_DOMAINS.contains(first);
    let package = if has_library_domain || first == "com" { second } else { first };
    // .NET has the source paths of the application, and seldom those of libraries.
    let is_doubtful = has_library_domain || !place.contains(':') || place.contains(" in /_/");
    (!LIBRARY_PACKAGES.contains(package)).then_some(StackFrame { file: "", function, is_doubtful })
}

impl<'a> StackFrame<'a> {
    /// `None` if the path is in a library.
    fn in_file(path: &'a str, function: &'a str) -> Option<Self> {
        let mut folders = path.rsplit(['/', '\\']);
        let file = folders.next()?;
        let is_library = ["<", "node:", "internal/", "eval "].iter().any(|start| path.starts_with(start))
            || file.rsplit('.').next() == Some("pyx")
            || folders.any(|folder| LIBRARY_FOLDERS.contains(folder))
            || RUNTIME_PATHS.occurs_in(path);
        (!is_library).then_some(Self { file, function, is_doubtful: false })
    }

    fn name(&self) -> String {
        match (self.function, self.file) {
            ("", file) => file.to_owned(),
            (function, "") => class_and_method(function),
            (function, file) => format!("{function} ({file})"),
        }
    }
}

/// Shortens both `com.shop.Stock.lambda$reserve$3` and `Shop.Stock.<reserve>d__4.MoveNext` to `Stock.reserve`.
fn class_and_method(function: &str) -> String {
    let names = function.split('[').next().unwrap_or_default().split(['.', '$', '<', '>', '+', '|', '`']);
    let mut names = names.map(|name| name.trim_start_matches("g__")).filter(|name| {
        name.starts_with(char::is_alphabetic)
            && !name.contains("__")
            && !["lambda", "c", "d", "MoveNext"].contains(name)
    });
    let method = names.next_back().unwrap_or_default();
    names.next_back().map_or_else(|| method.to_owned(), |class| format!("{class}.{method}"))
}
