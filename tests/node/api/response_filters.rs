//! Filtering responses with `match`, and reading them in pages.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use serde_json::{Value, json};

use super::responses::start_survey;
use crate::support::api::encode;
use crate::support::fresh;
use crate::support::survey::{Survey, columns};

/// Adds a response for each score from 0 to 10, twice. Users with an even score have the plan `pro`.
async fn answered_survey() -> Survey {
    let survey = start_survey().await;
    let respond = async |number: u32| {
        let (nps, language) = (number % 11, if number < 11 { "en" } else { "de" });
        let user = survey.user(&fresh("user")).with("plan", json!(if nps % 2 == 0 { "pro" } else { "free" }));
        survey.respond(&user, 2, &json!({"nps": nps, "why": format!("Reason {number}"), "$lang": language})).await;
    };
    join_all((0..22).map(respond)).await;
    survey
}

#[tokio::test]
async fn match_filters_responses_and_summaries() {
    let survey = answered_survey().await;
    let detractors = encode(r#"{"answer.nps":{"$lte":6},"plan":"pro"}"#);
    assert_eq!(survey.get(&format!("/responses?match={detractors}")).await.lines().len(), 8);
    let summary = survey.get(&format!("/summary?match={detractors}&by=$lang&interval=quarter")).await.ok(200);
    let groups = summary["groups"].as_array().expect("a list");
    assert_eq!(columns(groups, &["value", "responses"]), json!([["de", 4], ["en", 4]]));
    assert_eq!(groups[0]["questions"]["nps"]["counts"], json!({"0": 1, "2": 1, "4": 1, "6": 1}));
    assert!(groups[0]["period"].as_str().is_some_and(|period| period.contains("-Q")), "{summary}");
    let text = encode(r#"{"$or":[{"answer.why":{"$endsWith":"ON 21"}},{"answer.$lang":"fr"}]}"#);
    assert_eq!(survey.get(&format!("/responses?limit=5&match={text}")).await.lines()[0]["data"]["why"], "Reason 21");

    let misspelt = survey.get(&format!("/summary?match={}", encode(r#"{"answer.score":1}"#))).await.ok(200);
    assert_eq!(misspelt["warnings"], json!(["`match` names `answer.score`, but the campaign has no such question"]));
    for (query, field) in
        [("match=plan", "match"), ("match=5", "match"), ("limit=5&after=x", "after"), ("after=1-0000000000000000", "after")]
    {
        assert_eq!(survey.get(&format!("/responses?{query}")).await.problem(400, "bad_request")["field"], field, "{query}");
    }
}

#[tokio::test]
async fn pages_list_each_response_once() {
    let survey = answered_survey().await;
    let first = format!("/responses?limit=4&match={}", encode(r#"{"plan":"pro"}"#));
    let (mut path, mut pages): (_, Vec<Vec<Value>>) = (first.clone(), Vec::new());
    loop {
        let page = survey.get(&path).await;
        pages.push(page.lines());
        if !page.headers.contains_key("engage-cursor") {
            break;
        }
        path = format!("{first}&after={}", page.header("engage-cursor"));
        // A newer response does not shift the later pages.
        survey.respond(&survey.user(&fresh("late")).with("plan", json!("pro")), 2, &json!({"nps": 0})).await;
    }
    assert_eq!(pages.iter().map(Vec::len).collect::<Vec<_>>(), [4, 4, 4]);
    let all = pages.concat();
    assert!(all.is_sorted_by_key(|response| std::cmp::Reverse(response["at"].as_u64())));
    assert_eq!(all.iter().map(|response| response["user"].to_string()).collect::<BTreeSet<_>>().len(), 12);
}
