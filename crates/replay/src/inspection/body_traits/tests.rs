use proptest::prelude::*;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::payload::Payload;
use serde_json::{Value, json};

use super::*;
use crate::selection::Expression;

/// The descriptions of the traits. Asserts that each trait's expression and token select the counted bodies.
fn checked_traits(bodies: impl IntoIterator<Item = impl ToString>) -> Vec<String> {
    let message = |body: String| Message { body: body.into_bytes(), ..Message::default() };
    let messages: Vec<Message> = bodies.into_iter().map(|body| message(body.to_string())).collect();
    let mut statistics = BodyStatistics::default();
    statistics.add("another", &Payload::open(&message("{".to_owned()), FrameworkTable::BUILT_IN));
    messages
        .iter()
        .for_each(|message| statistics.add("cause", &Payload::open(message, FrameworkTable::BUILT_IN)));
    let describe = |one: TraitCount| {
        assert_eq!(one.body_trait.to_string().trim().parse().as_ref(), Ok(&one.body_trait));
        let expression = Expression::new(&one.body_trait.expression(), true).unwrap();
        let selected = messages.iter().filter(|message| {
            let matches = one.body_trait.matches(&message.body);
            assert_eq!(expression.evaluate(message), Ok(matches), "{one:?}");
            matches
        });
        assert_eq!(selected.count() as u64, one.count, "{one:?}");
        format!("{} {}", one.count, one.description())
    };
    statistics.traits("cause").into_iter().map(describe).collect()
}

fn order(number: usize) -> Value {
    let mut order = json!({
        "id": format!("o-{number}"), "total": number, "currency": if number.is_multiple_of(9) { "USD" } else { "EUR" },
        "tenant": format!("t{}", number % 20), "address": {"country": "DE"}, "note": null,
    });
    if number.is_multiple_of(3) {
        order["coupon"] = json!({"code": 1});
        order["note"] = json!("gift");
        order["total"] = json!(1.5);
    }
    order
}

#[test]
fn each_kind_of_malformed_body_yields_one_trait() {
    let bodies = (0..500).map(|number| {
        let mut order = order(number);
        match number {
            0..80 => drop(order.as_object_mut().unwrap().remove("currency")),
            80..130 => order["total"] = json!("12"),
            130..150 => return order.to_string()[..30].to_owned(),
            150..153 => order["address"] = Value::Null,
            153 => order["address"]["country"] = json!([]),
            400.. => order["tenant"] = json!("t99"),
            _ => {}
        }
        order.to_string()
    });
    let wanted = [
        "100 have tenant = \"t99\"",
        "80 lack currency",
        "50 have total as a string",
        "20 are not JSON",
        "3 have address = null",
        "1 has address.country as an array",
    ];
    assert_eq!(checked_traits(bodies), wanted);
}

#[test]
fn valid_bodies_and_other_formats_have_no_traits() {
    for count in [1, 4, 30, 500] {
        assert_eq!(checked_traits((0..count).map(order)), [""; 0]);
    }
    assert_eq!(checked_traits(["<order/>", "", "17"]), [""; 0]);
}

#[test]
fn counts_stay_exact_with_more_names_than_counters() {
    let bodies = (0..300).map(|number| match number {
        0..290 => json!({format!("key{number}"): 1, "total": 1}),
        _ => json!({"late": if number < 299 { json!(1) } else { json!("1") }}),
    });
    assert_eq!(checked_traits(bodies), ["10 lack total"]);
}

#[test]
fn body_functions_need_permission_a_pointer_and_a_known_type() {
    for (source, allows_body, wanted) in [
        (r#"bodyType("") == "invalid""#, false, "allowBody"),
        (r#"bodyString("/a") == "b""#, false, "allowBody"),
        (r#"bodyType("a") == "missing""#, true, "JSON Pointer"),
        (r#"bodyType(headers.a) == "missing""#, true, "JSON Pointer"),
        (r#"bodyType("/a") != "int""#, true, "number, boolean"),
        (r#"bodyString("/a").matches("b")"#, true, "may not search bodies"),
        (r#"[1].all(n, bodyString("/a") == "b")"#, true, "may not be read inside"),
    ] {
        assert!(Expression::new(source, allows_body).unwrap_err().message.contains(wanted), "{source}");
    }
    let message = Message { body: br#"{"a": [1, "b"]}"#.to_vec(), ..Message::default() };
    let mixed = Expression::new(r#"bodyString("/a/1") == "b" && body.a[0] == 1"#, true).unwrap();
    assert_eq!(mixed.evaluate(&message), Ok(true));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]
    #[test]
    fn trait_with_special_characters_selects_its_bodies(text in "[a~/=(). '\"\\\\\n\u{1b}\u{202e}é😀]{0,8}") {
        let name = json!(text);
        let usual = (0..40).map(|number| json!({&text: {&text: if number < 5 { number.to_string() } else { text.clone() }}}).to_string());
        let odd = [
            format!("{{{name}: {{}}, {name}: 1e999}}"),
            format!("\u{feff} {{{name}: {{\"\\ud800\": 1}}}}"),
            format!("[{name}]"),
            "{}".to_owned(),
            "[".repeat(1_000),
        ];
        prop_assert_eq!(checked_traits(usual.chain(odd)).len(), 6);
    }
}
