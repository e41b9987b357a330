//! Tests of payload validation and the field paths in its errors.

use serde_json::{Value, json};

use super::{BuiltInView, Fault, answer_names, misspelt, reordered, replaced};
use crate::ledger::model::engagement::SettleOn;

fn read(payload: &Value) -> Option<Result<BuiltInView, Vec<Fault>>> {
    super::read(payload, &[])
}

fn view_of(payload: &Value) -> BuiltInView {
    read(payload).expect("the kind is known").unwrap_or_else(|faults| panic!("{payload}: {faults:?}"))
}

fn fields(payload: &Value) -> Vec<String> {
    let faults = read(payload).expect("the kind is known").expect_err("the payload is invalid");
    faults.into_iter().map(|fault| fault.field).collect()
}

#[test]
fn unknown_kind_is_left_to_app() {
    for payload in
        [json!({"kind": "carousel", "questions": 3}), json!({"title": "no kind"}), json!("text"), json!({"kind": 7}), json!(null)]
    {
        assert_eq!(read(&payload), None, "{payload}");
    }
}

#[test]
fn survey_has_one_step_per_question() {
    let survey = json!({"kind": "survey", "slot": "corner", "thanks": {"en": "Thanks", "pt-BR": "Obrigado"}, "questions": [
        {"id": "nps", "type": "rating", "score": "nps", "title": "Would you recommend us?", "next": [{"min": 9, "to": "end"}, {"max": 6, "to": "why"}]},
        {"id": "what", "type": "some", "title": "What for?", "other": true, "min": 1, "max": 3, "choices": [{"id": "work", "text": "Work"}, {"id": "fun", "text": "Fun", "exclusive": true}], "next": [{"is": ["other"], "to": "end"}]},
        {"id": "why", "type": "text", "title": "What is missing?", "optional": true, "next": [{"skipped": true, "to": "end"}]},
        {"id": "more", "type": "info", "title": "There is a page on it", "href": "/help?x=1:2"}
    ]});
    let read = view_of(&survey);
    assert_eq!((read.steps, read.settle_on), (4, SettleOn::Completed));
    assert!(read.misfits(4, SettleOn::Completed).is_empty());
    let misfits: Vec<String> = read.misfits(1, SettleOn::Shown).into_iter().map(|fault| fault.field).collect();
    assert_eq!(misfits, ["steps", "settle_on"]);
}

#[test]
fn message_settles_on_click_only_with_buttons() {
    assert_eq!(view_of(&json!({"kind": "banner", "title": "Maintenance"})).settle_on, SettleOn::Shown);
    let asks = json!({"kind": "modal", "text": "New terms", "closable": false, "buttons": [{"text": "I agree"}, {"text": "Read", "href": "https://engage.example/terms", "does": "dismiss"}]});
    assert_eq!(view_of(&asks).settle_on, SettleOn::Completed);
    assert!(view_of(&asks).misfits(1, SettleOn::Shown).is_empty());
}

#[test]
fn only_a_rating_or_single_choice_advances_on_click() {
    let survey = |type_: &str, advance: &str| {
        let mut question = json!({"id": "q", "type": type_, "title": "A", "advance": advance});
        if type_ != "rating" {
            question["choices"] = json!([{"id": "x", "text": "X"}, {"id": "y", "text": "Y"}]);
        }
        json!({"kind": "survey", "questions": [question]})
    };
    view_of(&survey("rating", "click"));
    view_of(&survey("one", "click"));
    assert_eq!(fields(&survey("some", "click")), ["payload.questions[0].advance"]);
    assert_eq!(fields(&survey("rating", "hover")), ["payload.questions[0].advance"]);
}

#[test]
fn stop_can_name_its_page_and_be_optional() {
    let tour = |href: &str, optional: Value| json!({"kind": "tour", "stops": [{"title": "A", "href": href, "optional": optional}]});
    view_of(&tour("/team", json!(true)));
    assert_eq!(fields(&tour("javascript:alert(1)", json!(false))), ["payload.stops[0].href"]);
    assert_eq!(fields(&tour("/team", json!("yes"))), ["payload.stops[0].optional"]);
}

#[test]
fn stop_options_are_validated() {
    let stop = json!({"title": "A", "target": "a", "label": {"en": "Reports"}, "side": "left", "if_missing": "wait", "event": "saved"});
    view_of(&json!({"kind": "tour", "if_missing": "show", "record_stops": true, "stops": [stop]}));
    for (name, value, field) in [
        ("label", json!(""), "label"),
        ("require_label", json!("yes"), "require_label"),
        ("side", json!("start"), "side"),
        ("if_missing", json!("skip"), "if_missing"),
        ("event", json!(""), "event"),
        ("advance", json!("click"), "event"),
    ] {
        let mut stop = stop.clone();
        stop[name] = value;
        assert_eq!(fields(&json!({"kind": "tour", "stops": [stop]})), [format!("payload.stops[0].{field}")]);
    }
    let tour = json!({"kind": "tour", "if_missing": true, "record_stops": "yes", "stops": [{"title": "A"}]});
    assert_eq!(fields(&tour), ["payload.record_stops", "payload.if_missing"]);
    assert_eq!(fields(&json!({"kind": "engage.checklist", "side": "top", "items": [{"id": "a", "text": "A"}]})), ["payload.side"]);
}

#[test]
fn push_requires_top_slot() {
    view_of(&json!({"kind": "banner", "title": "A", "push": true}));
    view_of(&json!({"kind": "toast", "title": "A", "slot": "top", "push": true}));
    view_of(&json!({"kind": "toast", "title": "A", "push": false}));
    assert_eq!(fields(&json!({"kind": "banner", "title": "A", "push": "yes"})), ["payload.push"]);
    assert_eq!(fields(&json!({"kind": "banner", "title": "A", "slot": "bottom", "push": true})), ["payload.push"]);
    assert_eq!(fields(&json!({"kind": "toast", "title": "A", "push": true})), ["payload.push"]);
}

#[test]
fn uncounted_clicks_produce_warning() {
    let banner = |buttons: Value| view_of(&json!({"kind": "banner", "title": "Dark mode", "buttons": buttons}));
    let with_button = banner(json!([{"text": "Try it"}]));
    assert_eq!(with_button.loss(SettleOn::Shown).expect("clicks are lost").field, "settle_on");
    assert_eq!((with_button.loss(SettleOn::Completed), banner(json!([])).loss(SettleOn::Shown)), (None, None));
}

#[test]
fn reordered_or_replaced_questions_produce_warning() {
    let survey = |ids: &[&str]| {
        let questions: Vec<Value> = ids.iter().map(|id| json!({"id": id, "type": "text", "title": "?"})).collect();
        json!({"kind": "survey", "questions": questions})
    };
    let before = survey(&["a", "b", "c"]);
    assert_eq!(reordered(&before, &survey(&["a", "c", "b"])).expect("two questions moved").field, "payload.questions[1]");
    for now in
        [before.clone(), survey(&["a", "x", "c"]), survey(&["x", "a", "b", "y", "c"]), json!({"kind": "banner", "title": "b"}), json!(7)]
    {
        assert_eq!(reordered(&before, &now), None, "{now}");
    }
    let new = replaced(&before, &survey(&["a", "x", "c"])).expect("`b` is gone");
    assert!(new.field == "payload.questions[1]" && new.must.contains("replaces `b`"), "{new}");
    for now in
        [before.clone(), survey(&["a", "c", "b"]), survey(&["x", "a", "b", "y", "c"]), json!({"kind": "banner", "title": "b"}), json!(7)]
    {
        assert_eq!(replaced(&before, &now), None, "{now}");
    }
}

#[test]
fn faults_have_field_paths() {
    let question = |more: Value| {
        let mut question = json!({"id": "a", "type": "rating", "title": "A"});
        question.as_object_mut().expect("an object").extend(more.as_object().expect("an object").clone());
        json!({"kind": "survey", "questions": [question, {"id": "b", "type": "text", "title": "B"}]})
    };
    let at = |field: &str| vec![format!("payload.questions[0].{field}")];
    for (payload, field) in [
        (question(json!({"titel": "x"})), "titel"),
        (question(json!({"id": "end"})), "id"),
        (question(json!({"id": "Nps"})), "id"),
        (question(json!({"type": "slider"})), "type"),
        (question(json!({"title": ""})), "title"),
        (question(json!({"title": {"english": "x"}})), "title.english"),
        (question(json!({"score": "nps", "to": 5})), "to"),
        (question(json!({"look": "faces", "to": 7})), "look"),
        (question(json!({"choices": []})), "choices"),
        (question(json!({"next": [{"to": "a"}]})), "next[0].to"),
        (question(json!({"next": [{"is": ["x"], "to": "b"}]})), "next[0].is"),
        (question(json!({"next": [{"min": 5, "max": 3, "to": "b"}]})), "next[0].min"),
        (question(json!({"type": "one", "choices": [{"id": "x", "text": "X"}, {"id": "x", "text": "Y"}]})), "choices[1].id"),
        (
            question(json!({"type": "some", "min": 2, "choices": [{"id": "x", "text": "X", "exclusive": true}, {"id": "y", "text": "Y"}]})),
            "min",
        ),
        (
            question(json!({"type": "one", "choices": [{"id": "x", "text": "X", "exclusive": true}, {"id": "y", "text": "Y"}]})),
            "choices[0].exclusive",
        ),
        (
            question(json!({"type": "some", "choices": [{"id": "x", "text": "X", "exclusive": "yes"}, {"id": "y", "text": "Y"}]})),
            "choices[0].exclusive",
        ),
        (
            question(json!({"type": "one", "other": true, "choices": [{"id": "other", "text": "X"}, {"id": "x", "text": "Y"}]})),
            "choices[0].id",
        ),
    ] {
        assert_eq!(fields(&payload), at(field), "{payload}");
    }
    assert_eq!(fields(&json!({"kind": "survey"})), ["payload.questions"]);
    assert_eq!(fields(&json!({"kind": "toast"})), ["payload.title"]);
    assert_eq!(fields(&json!({"kind": "tour", "stops": [{"title": "A", "advance": "click"}]})), ["payload.stops[0].advance"]);
    assert_eq!(fields(&json!({"kind": "banner", "title": "A", "where": "reports"})), ["payload.where"]);
    let twice =
        json!({"kind": "survey", "questions": [{"id": "a", "type": "text", "title": "A"}, {"id": "a", "type": "text", "title": "B"}]});
    assert_eq!(fields(&twice), ["payload.questions[1].id"]);
}

#[test]
fn links_cannot_run_code() {
    let banner = |href: &str| json!({"kind": "banner", "title": "A", "buttons": [{"text": "Go", "href": href}]});
    for good in [
        "https://engage.example/a?b=c:d",
        "HTTP://engage.example",
        "/a:b",
        "status",
        "#top",
        "?page=2",
        "mailto:a@engage.example",
        "tel:+49",
        "//engage.example",
    ] {
        view_of(&banner(good));
    }
    for bad in [
        "javascript:alert(1)",
        "JavaScript:alert(1)",
        " javascript:alert(1)",
        "java\nscript:alert(1)",
        "\u{1}javascript:alert(1)",
        "data:text/html,x",
        "vbscript:x",
        "blob:x",
        "",
        "a b",
    ] {
        assert_eq!(fields(&banner(bad)), ["payload.buttons[0].href"], "{bad:?}");
    }
}

#[test]
fn misspelt_kind_produces_warning() {
    for kind in ["Survey", "SURVEY", " survey ", "engage.survey"] {
        let fault = misspelt(&json!({"kind": kind})).expect("the kind is misspelt");
        assert!(fault.to_string().contains("\"survey\""), "{fault}");
    }
    assert!(misspelt(&json!({"kind": "checklist"})).unwrap().must.contains("\"engage.checklist\""));
    for kind in [json!("survey"), json!("engage.checklist"), json!("quiz"), json!(7)] {
        assert_eq!(misspelt(&json!({"kind": kind})), None);
    }
}

#[test]
fn payload_encoded_twice_produces_warning() {
    let fault = misspelt(&json!(r#" {"kind": "banner", "title": "Hi"}"#)).unwrap();
    assert!(fault.field == "payload" && fault.must.contains("twice"), "{fault}");
    for own in ["banner", "{", "7", r#"{"kind": "quiz"}"#] {
        assert_eq!(misspelt(&json!(own)), None, "{own}");
    }
}

#[test]
fn answer_names_follow_question_ids() {
    let questions = json!([{"id": "nps", "type": "rating"}, {"id": "tip", "type": "info"}, {"id": "why", "type": "one", "other": true}]);
    assert_eq!(answer_names(&json!({"kind": "survey", "questions": questions})), ["nps", "tip", "why", "why.other", "$lang"]);
    assert_eq!(answer_names(&json!({"kind": "modal"})), ["button"]);
    assert_eq!(answer_names(&json!({"questions": 7})), [""; 0]);
}

#[test]
fn fault_count_is_limited() {
    let stops: Vec<Value> = (0..20).map(|_| json!({})).collect();
    assert_eq!(fields(&json!({"kind": "tour", "stops": stops})).len(), 10);
}

#[test]
fn theme_values_cannot_inject_css() {
    for (name, valid, invalid) in [
        ("accent", json!(["#0A7", "#00aa77"]), json!(["red", "#0a7f", "#0a7;top:0", 7])),
        ("radius", json!([0, 48, "12", "12px"]), json!([-1, 49, "+1", "1em", "1px;top:0"])),
        ("font", json!(["Source Sans 3", "'Open Sans', \"メイリオ\", serif"]), json!(["", "a,", "'a", "a;top:0", "var(--a)", "a\\"])),
        ("logo", json!(["https://engage.example/a.png"]), json!(["http://engage.example/a.png", "/a.png", "https://", "https://a b"])),
    ] {
        let toast = |value: &Value| json!({"kind": "toast", "title": "A", "theme": {name: value}});
        for value in valid.as_array().expect("a list") {
            view_of(&toast(value));
        }
        for value in invalid.as_array().expect("a list") {
            assert_eq!(fields(&toast(value)), [format!("payload.theme.{name}")], "{value}");
        }
    }
}

#[test]
fn images_and_markdown_links_obey_url_rules() {
    let tour = |text: &str, image: Value| json!({"kind": "tour", "format": "markdown", "stops": [{"title": "A", "text": {"en": text}, "image": image}]});
    view_of(&tour(r"[a](/b) \[c](data:d) [e] (f:g)", json!({"url": "https://engage.example/a.png", "alt": ""})));
    let invalid = tour("[a](/b) [c](javascript:alert(1))", json!({"url": "data:a", "alt": {"de": "B"}}));
    assert_eq!(fields(&invalid), ["payload.stops[0].text", "payload.stops[0].image.url"]);
    view_of(&json!({"kind": "toast", "text": "[literal](data:a)"}));
}

#[test]
fn checklist_has_one_step_and_valid_items() {
    let checklist = |items: Value| json!({"kind": "engage.checklist", "title": {"en": "Start", "de": "Los"}, "items": items});
    let first = json!({"id": "a", "text": "A", "href": "/team", "request": "tour", "event": "invited", "done": "{{has_team|false}}"});
    let valid = checklist(json!([first]));
    assert_eq!((view_of(&valid).steps, view_of(&valid).settle_on), (1, SettleOn::Completed));
    assert_eq!(answer_names(&valid), ["a"]);
    for (name, value) in [("id", "a"), ("text", ""), ("href", "javascript:alert(1)"), ("request", ""), ("event", ""), ("done", "has_team")]
    {
        let mut second = json!({"id": "b", "text": "B"});
        second[name] = json!(value);
        assert_eq!(fields(&checklist(json!([first, second]))), [format!("payload.items[1].{name}")]);
    }
    for count in [0, 11] {
        let items = (0..count).map(|index| json!({"id": format!("item{index}"), "text": "A"}));
        assert_eq!(fields(&checklist(items.collect())), ["payload.items"]);
    }
    assert_eq!(read(&json!({"kind": "checklist"})), None);
}

#[test]
fn button_can_request_a_campaign() {
    let banner = |request: Value| json!({"kind": "banner", "title": "A", "buttons": [{"text": "Go", "request": request}]});
    view_of(&banner(json!("feedback")));
    assert_eq!(fields(&banner(json!(7))), ["payload.buttons[0].request"]);
}

#[test]
fn same_page_is_rejected_where_a_page_must_begin() {
    let question = |id: &str, next: Value| json!({"id": id, "type": "text", "title": "?", "next": next, "same_page": true});
    let questions = [
        question("a", json!([])),
        question("b", json!([{"to": "e"}])),
        question("c", json!([])),
        question("d", json!([])),
        question("e", json!([])),
    ];
    let faults = read(&json!({"kind": "survey", "questions": questions})).expect("a survey").expect_err("three conflicts");
    let fields: Vec<&str> = faults.iter().map(|fault| fault.field.as_str()).collect();
    assert_eq!(fields, [0, 2, 4].map(|index| format!("payload.questions[{index}].same_page")));
}

#[test]
fn delay_and_exceptions_are_validated() {
    let banner =
        |delay: Value, except: Value| read(&json!({"kind": "banner", "title": "A", "delay": delay, "except": except})).expect("a banner");
    assert!(banner(json!(20), json!(["/checkout/*"])).is_ok());
    let fields: Vec<String> =
        banner(json!("20s"), json!(["/a", "checkout", 7])).expect_err("invalid").into_iter().map(|fault| fault.field).collect();
    assert_eq!(fields, ["payload.delay", "payload.except[1]", "payload.except[2]"]);
}
