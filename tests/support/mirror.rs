//! A copy of the responses, kept by the feed of changes.

use std::collections::BTreeMap;

use reqwest::Method;
use serde_json::{Value, json};

use super::api::Api;
use super::survey::Survey;
use super::{keys, words};

pub const CHANGES: &str = "/v1/responses/changes";

#[derive(Default)]
pub struct Mirror {
    /// The campaign and the response, by key.
    pub rows: BTreeMap<String, Value>,
    cursor: Option<String>,
}

impl Mirror {
    /// Returns the path of the next page, which is small so that tests read several.
    pub fn next_path(&self) -> String {
        let after = self.cursor.as_ref().map(|cursor| format!("&after={cursor}"));
        format!("{CHANGES}?limit=2{}", after.unwrap_or_default())
    }

    /// Applies all changes, and returns their number.
    pub async fn pull(&mut self, api: &Api) -> usize {
        let mut count = 0;
        loop {
            let page = api.until_available(Method::GET, &self.next_path(), &Value::Null).await;
            for line in page.lines() {
                let key = line["key"].as_str().expect("a key").to_owned();
                if line["change"] == "put" {
                    self.rows.insert(key, json!([line["campaign"], line["response"]]));
                } else {
                    assert_eq!(keys(&line), words("change key"));
                    self.rows.remove(&key);
                }
                count += 1;
            }
            self.cursor = Some(page.header("engage-cursor").to_owned());
            if page.header("engage-more") != "true" {
                return count;
            }
        }
    }

    /// Like [`Mirror::pull`], and checks that the copy then equals the exports.
    pub async fn assert_follows(&mut self, api: &Api, surveys: &[&Survey]) -> usize {
        let mut exported = export(surveys).await;
        let mut count = 0;
        // Some changes follow their request, such as a merge's mark of a duplicate.
        loop {
            count += self.pull(api).await;
            let latest = export(surveys).await;
            if latest == exported {
                break;
            }
            exported = latest;
        }
        let mut copied: Vec<Value> = self.rows.values().cloned().collect();
        copied.sort_by_key(Value::to_string);
        assert_eq!(copied, exported);
        count
    }
}

/// Returns the campaign and the response of each exported row, sorted.
async fn export(surveys: &[&Survey]) -> Vec<Value> {
    let mut exported = Vec::new();
    for survey in surveys {
        exported.extend(survey.responses().await.into_iter().map(|response| json!([survey.id, response])));
    }
    exported.sort_by_key(Value::to_string);
    exported
}
