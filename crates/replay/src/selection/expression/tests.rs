#![allow(clippy::unwrap_used)] // a test fails by panicking

use redrive_dead_letter::message::{HeaderTable, HeaderValue, Properties};

use super::*;

fn message() -> Message {
    let nested = HeaderTable::from([("zone".to_owned(), HeaderValue::from("eu"))]);
    let headers = HeaderTable::from([
        ("x-tenant-id".to_owned(), HeaderValue::from("42")),
        ("retries".to_owned(), HeaderValue::U32(3)),
        ("share".to_owned(), HeaderValue::F32(0.5)),
        ("price".to_owned(), HeaderValue::Decimal { scale: 2, value: 1_250 }),
        ("tags".to_owned(), HeaderValue::Array(vec![HeaderValue::from("a"), HeaderValue::from("b")])),
        ("place".to_owned(), HeaderValue::Table(nested)),
        ("raw".to_owned(), HeaderValue::Text(vec![0xFF, 0xFE])),
        ("none".to_owned(), HeaderValue::Void),
    ]);
    Message {
        exchange: "shop".to_owned(),
        routing_key: "orders.created".to_owned(),
        properties: Properties {
            headers: Some(headers),
            content_type: Some("application/json".to_owned()),
            priority: Some(4),
            ..Properties::default()
        },
        body: br#"{"amount": 12}"#.to_vec(),
        ..Message::default()
    }
}

fn holds(source: &str) -> Option<bool> {
    Expression::new(source, true).unwrap_or_else(|error| panic!("{error}")).evaluate(&message()).ok()
}

fn refused(source: &str) -> String {
    Expression::new(source, true).map(|_| "compiled").unwrap_err().to_string()
}

#[test]
fn headers_properties_and_bodies_can_be_compared() {
    for source in [
        r#"headers["x-tenant-id"] == "42" && size(body) < 65536"#,
        "headers.retries > 2 && headers.retries == 3",
        "headers.share == 0.5 && headers.price > 12.0",
        r#"headers.tags.exists(tag, tag == "b")"#,
        r#""a" in headers.tags"#,
        r#"headers.place.zone.startsWith("e")"#,
        "has(headers.retries) && !has(headers.missing)",
        r#"!("x-error-type" in headers)"#,
        r#"properties.routingKey.matches("^orders\\.")"#,
        r#"matches(properties.routingKey, "^[\\w.]{1,100}$") && !properties.routingKey.matches("^x")"#,
        r#"properties.contentType == "application/json" && properties.priority == 4"#,
        "!has(properties.messageId)",
        r#"string(body).contains("amount")"#,
        "headers.none == null",
        "headers.missing == 1 || true",
        "true",
    ] {
        assert_eq!(holds(source), Some(true), "{source}");
    }
    assert_eq!(holds(r#"headers["x-tenant-id"] == "43""#), Some(false));
}

#[test]
fn runtime_error_is_returned_and_does_not_panic() {
    for source in [
        "headers.missing == 1",
        "headers.retries > \"2\"",
        "headers.raw.contains(\"a\")",
        "headers.retries / 0 == 1",
        "headers.tags[7] == \"a\"",
        "headers.tags",
        "int(headers[\"place\"]) == 1",
    ] {
        assert_eq!(holds(source), None, "{source}");
    }
}

fn on_body(source: &str, body: &[u8], encoding: Option<&str>) -> Result<bool, String> {
    let properties = Properties { content_encoding: encoding.map(str::to_owned), ..Properties::default() };
    Expression::new(source, true).unwrap().evaluate(&Message {
        body: body.to_vec(),
        properties,
        ..Message::default()
    })
}

fn compressed(encoding: &str, body: &[u8]) -> Vec<u8> {
    use std::io::Read;

    use flate2::read::{DeflateEncoder, GzEncoder, ZlibEncoder};
    let level = flate2::Compression::fast();
    let mut bytes = Vec::new();
    match encoding {
        "gzip" => GzEncoder::new(body, level).read_to_end(&mut bytes),
        "zlib" => ZlibEncoder::new(body, level).read_to_end(&mut bytes),
        _ => DeflateEncoder::new(body, level).read_to_end(&mut bytes),
    }
    .unwrap();
    bytes
}

#[test]
fn bodies_are_selected_by_text_and_json_field_even_if_compressed() {
    let json = br#"{"tenant": "acme", "order": {"lines": [{"amount": 12}]}}"#;
    let bodies = [
        (json.to_vec(), None),
        (json.to_vec(), Some("utf-8")),
        (compressed("gzip", json), Some("gzip")),
        (compressed("gzip", json), Some("GZIP")),
        (compressed("zlib", json), Some("deflate")),
        (compressed("raw", json), Some("deflate")),
    ];
    for (body, encoding) in bodies {
        for (source, expected) in [
            (r#"body.tenant == "acme""#, true),
            (r#"body["tenant"] == "other""#, false),
            ("body.order.lines[0].amount > 10", true),
            ("has(body.missing)", false),
            (r#"body.contains("acme")"#, true),
            (r#"string(body).contains("acme")"#, true),
        ] {
            assert_eq!(on_body(source, &body, encoding), Ok(expected), "{source} {encoding:?}");
        }
    }
}

#[test]
fn unreadable_body_gives_an_error_with_the_reason() {
    let bomb = compressed("gzip", &vec![b' '; 8 << 20]);
    for (source, body, encoding, expected) in [
        ("body.a == 1", b"<a/>".as_slice(), None, "JSON"),
        ("body.a == 1", b"{}", None, r#"no such key: "a""#),
        (r#"body.contains("a")"#, b"", Some("lz4"), "only gzip, deflate and zstd"),
        (r#"body.contains("a")"#, &[0x1F, 0x8B, 0x08, 0xFF], Some("gzip"), "gzip"),
        (r#"body.contains("a")"#, &bomb, Some("gzip"), "1 MiB"),
    ] {
        let error = on_body(source, body, encoding).unwrap_err();
        assert!(error.contains(expected), "{source}: {error}");
    }
}

#[test]
fn syntax_error_shows_its_line_and_column() {
    let text = refused("headers.retries == 3 &&\n  headers.share = 0.5");
    let lines: Vec<&str> = text.lines().collect();
    assert!(lines[0].starts_with("the expression is not valid CEL: "), "{text}");
    assert!(lines[0].ends_with("(line 2, column 17)"), "{text}");
    assert_eq!(lines[1], "    headers.share = 0.5");
    assert_eq!(lines[2].find('^'), lines[1].find('='), "{text}");
    assert!(refused("").starts_with("the expression is not valid CEL"));
    assert!(refused("headers.retries ==").contains("line 1"));
}

#[test]
fn unknown_name_is_refused_with_the_valid_names() {
    let text = refused("header.retries == 3");
    assert!(text.contains(r#"there is no variable "header": there are headers, properties, body"#), "{text}");
    assert!(text.contains("(line 1, column 1)"), "{text}");
    let text = refused("headers.a == 1 && properties.routing_key == \"a\"");
    assert!(text.contains(r#"there is no property "routing_key": there are exchange, routingKey"#), "{text}");
    for source in ["lower(headers.a) == \"a\"", "headers.a.lowerAscii() == \"a\"", "duration(\"1h\") == 1"] {
        assert!(refused(source).contains("there is no function"), "{source}");
    }
    assert!(refused("Shop{a: 1} == 1").contains("there is no type"));
    // A loop's variable is visible only inside the loop.
    assert!(refused("headers.tags.all(x, x == \"a\") && x").contains(r#"there is no variable "x""#));
}

#[test]
fn bodies_are_read_only_where_the_pipeline_allows_it() {
    let refused = Expression::new("size(body) < 10", false).unwrap_err();
    assert!(refused.message.contains("replayPolicy.allowBody"), "{refused}");
    assert_eq!((refused.line, refused.column), (1, 6));
    assert!(Expression::new("has(headers.body)", false).is_ok());
}

#[test]
fn expensive_constructs_are_refused_at_compile_time() {
    let long = format!("headers.a == \"{}\"", "x".repeat(MAX_BYTES));
    assert!(refused(&long).contains("at most 1024"));
    let cases = [
        ("headers.tags.exists(a, headers.tags.exists(b, a == b))", "may not be nested"),
        ("headers.tags.map(a, a).exists(b, b == \"a\")", "may not be nested"),
        ("string(body).matches(\"a+\")", "may not search bodies"),
        ("(headers.a + string(body)).matches(\"a+\")", "may not search bodies"),
        ("headers.tags.exists(a, a.matches(\"a\"))", "matches may not be used inside"),
        ("headers.tags.exists(a, size(body) > 1)", "body may not be read inside"),
        ("headers.a.matches(headers.b)", "as a quoted string"),
        ("headers.a.matches(\"(\")", "not a regular expression"),
        ("headers.a.matches(\"(a{1000}){1000}\")", "too large"),
        ("size(body+body+body+body+body+body+body+body+body) > 1", "more than 8 times"),
    ];
    for (source, part) in cases {
        let text = refused(source);
        assert!(text.contains(part), "{source}: {text}");
    }
    assert!(refused(&format!("{}true{}", "(".repeat(400), ")".repeat(400))).contains("not valid CEL"));
}

/// A test's thread has as small a stack as the runtime's threads.
#[test]
fn the_deepest_expressions_that_fit_can_be_evaluated() {
    let deep = [
        format!("headers{} == 1", ".a".repeat(500)),
        format!("{}true", "!".repeat(1_000)),
        format!("0{} == 1", "+1".repeat(500)),
        format!("0{} == 1", "-1".repeat(500)),
        format!("{}true", "true?true:".repeat(100)),
        format!("headers{} == 1", "[0]".repeat(330)),
        format!("true{}", "&&true".repeat(160)),
        format!("headers.a{} == 1", ".size()".repeat(140)),
    ];
    for source in deep {
        assert!(source.len() <= MAX_BYTES);
        if let Ok(expression) = Expression::new(&source, false) {
            let _ = expression.evaluate(&message()).ok();
        }
    }
}

/// A message with about the largest headers that fit into a frame: many values, and one long string.
fn full_of_headers() -> Message {
    let tags = HeaderValue::Array(vec![HeaderValue::I32(1); 10_000]);
    let headers = HeaderTable::from([
        ("tags".to_owned(), tags),
        ("text".to_owned(), HeaderValue::Text(vec![b'a'; 60_000])),
    ]);
    let properties = Properties { headers: Some(headers), ..Properties::default() };
    Message { properties, ..Message::default() }
}

#[test]
fn linear_loop_over_large_headers_is_within_the_cost_limit() {
    let asks = |source: &str| Expression::new(source, false).unwrap().evaluate(&full_of_headers()).ok();
    assert_eq!(asks("headers.tags.exists(tag, tag == 2)"), Some(false));
    assert_eq!(asks("headers.tags.all(tag, tag == 1) && headers.text.endsWith(\"a\")"), Some(true));
    assert_eq!(asks("size(headers.tags) == 10000 && headers.text.contains(\"b\")"), Some(false));
}

/// Each of these would take many minutes on this one message.
#[test]
fn expression_above_the_cost_limit_fails_without_evaluation() {
    let compared = vec!["headers.tags == headers.tags"; 30].join(" && ");
    let searched = vec!["headers.text.contains(\"b\")"; 30].join(" || ");
    for source in [
        format!("headers.tags.all(tag, {compared})"),
        format!("headers.tags.exists(tag, {searched})"),
        "headers.tags.all(tag, tag in headers.tags)".to_owned(),
        // This would build a list of ten thousand strings of 60 kB.
        "size(headers.tags.map(tag, headers.text + \"b\")) == 1".to_owned(),
    ] {
        let expression = Expression::new(&source, false).unwrap();
        assert_eq!(expression.evaluate(&full_of_headers()).ok(), None, "{source}");
    }
}

#[test]
fn large_body_can_be_searched_but_not_copied_many_times() {
    let message = Message { body: vec![b'a'; 16 << 20], ..Message::default() };
    let asks = |source: &str| Expression::new(source, true).unwrap().evaluate(&message).ok();
    assert_eq!(asks("size(body) > 65536"), Some(true));
    assert_eq!(asks("string(body).contains(\"b\")"), Some(false));
    let copied = format!("size({}body{}) == 1", "bytes(string(".repeat(40), "))".repeat(40));
    assert_eq!(asks(&copied), None);
}

#[test]
fn non_boolean_expression_is_refused() {
    for source in ["1", "\"a\"", "headers", "[true]", "{\"a\": 1}", "size(headers)", "1 + 2", "string(1)"] {
        assert!(refused(source).contains("true or false"), "{source}");
    }
}

#[test]
fn expression_is_send_and_sync() {
    fn is_send<T: Send + Sync>(_: &T) {}
    is_send(&Expression::new("true", false).unwrap());
}

#[test]
fn error_columns_are_counted_in_characters() {
    let refused = Expression::new("headers.a == \"é€\" || nobody", false).unwrap_err();
    assert_eq!((refused.line, refused.column), (1, 22), "{refused}");
    let refused = Expression::new("headers.a == 1 ||\n\tnobody.b", false).unwrap_err();
    assert_eq!((refused.line, refused.column), (2, 2), "{refused}");
    let refused = Expression::new("headers.a == \"é€\" || = 1", false).unwrap_err();
    assert_eq!((refused.line, refused.column), (1, 22), "{refused}");
}

mod any {
    use proptest::prelude::*;

    use super::*;

    /// Tokens whose random combinations are sometimes valid CEL.
    const PIECES: &str = r#"headers properties body . [ ] ( ) { } : , ? == != < && || ! - + * / % in has
        size string int matches exists map filter all x 1 0 1.5 9223372036854775807 0x 1u " ' "a" b"\xff"
        r"( \ null true type é @ ` tags raw place 1e999 // """"#;

    fn piece() -> impl Strategy<Value = String> {
        let mut pieces: Vec<String> = PIECES.split_whitespace().map(str::to_owned).collect();
        pieces.extend(["\n", " ", "\0"].map(str::to_owned));
        prop_oneof![4 => prop::sample::select(pieces), 1 => ".{0,3}"]
    }

    proptest! {
        #[test]
        fn arbitrary_source_never_panics_in_compilation_or_evaluation(
            pieces in prop::collection::vec(piece(), 0..14),
        ) {
            let source = pieces.concat();
            match Expression::new(&source, true) {
                Ok(expression) => {
                    let _ = expression.evaluate(&message()).ok();
                }
                Err(error) => prop_assert!(error.line >= 1 && error.column >= 1, "{}", error),
            }
        }
    }
}

#[test]
#[cfg(target_os = "linux")]
fn a_regular_expression_is_not_compiled_for_each_message() {
    let ticks = || procfs::process::Process::myself().unwrap().stat().unwrap().utime;
    let start = ticks();
    let compile = || Expression::new(r#"headers["x-tenant-id"].matches("^\\w{1,100}$")"#, false).unwrap();
    let expressions = [compile(), compile(), compile()];
    let compiled = ticks();
    assert!((0..300).all(|_| expressions[0].evaluate(&message()).ok() == Some(true)));
    // In CPU time. 300 compilations would take a hundred times as much as three.
    assert!(ticks() - compiled < 10 * (compiled - start).max(1));
}
