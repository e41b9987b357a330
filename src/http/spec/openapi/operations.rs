//! The handlers that the OpenAPI document describes.

use utoipa::OpenApi;

use super::extra_routes;
use crate::http::admin::{backup, cluster, formats, metrics, replicas, shed};
use crate::http::api::{
    attribute_import, audiences, audit, batch, bulk, campaigns, connections, events, key, lists, merge, outcomes, picker, publish, readers,
    response_changes, sample_token, settings, targeting, topics, user_export, user_search, users, webhooks,
};
use crate::http::{sso, survey_page, visitors};

/// Generates a document for each handler. With a single `paths(…)` list, the compiler inlines all descriptions into one
/// function of a megabyte, which takes minutes to optimise and cannot be shared among cores.
macro_rules! documents {
    ($($($segment:ident)::+,)*) => {
        &[$({
            #[derive(OpenApi)]
            #[openapi(paths($($segment)::+))]
            struct Operation;
            Operation::openapi
        }),*]
    };
}

/// Each function returns a document with one operation and the schemas that it uses.
pub(super) static ALL: &[fn() -> utoipa::openapi::OpenApi] = documents![
    publish::publish,
    bulk::publish_many,
    user_search::find,
    users::user,
    users::forget,
    user_export::get,
    user_export::responses,
    users::deliveries,
    users::engagement,
    users::withdraw,
    users::reset,
    outcomes::outcomes,
    campaigns::list,
    campaigns::get,
    campaigns::put::put,
    campaigns::put::launch,
    campaigns::history::definition,
    campaigns::history::revisions,
    campaigns::applied::get,
    campaigns::patch,
    campaigns::delete,
    campaigns::listed::change,
    campaigns::listed::get,
    campaigns::finished::mark,
    lists::read,
    lists::known,
    campaigns::links::create,
    campaigns::answers::answers,
    campaigns::responses::list,
    response_changes::list,
    campaigns::summary::summary,
    campaigns::experiment::get,
    campaigns::assignments::list,
    users::sign_out,
    merge::merge,
    targeting::attributes,
    targeting::patch_attributes,
    attribute_import::import,
    targeting::track,
    targeting::explain,
    targeting::test,
    picker::start,
    picker::get,
    picker::withdraw,
    audiences::estimate,
    audiences::attributes,
    connections::count,
    batch::send,
    key::get,
    sample_token::create,
    audit::list,
    settings::get,
    settings::put,
    settings::expiring,
    topics::get,
    topics::put,
    campaigns::delete_response::delete,
    sso::routes::status,
    sso::routes::start,
    sso::routes::callback,
    sso::routes::log_out,
    sso::key_sessions::create,
    audiences::users,
    audiences::look_up,
    events::list,
    sso::sign_outs::sign_out,
    readers::list,
    readers::note,
    readers::end,
    webhooks::list,
    webhooks::get,
    webhooks::put,
    webhooks::delete,
    webhooks::test,
    webhooks::replay,
    webhooks::rotate,
    cluster::cluster,
    cluster::drain,
    shed::shed,
    cluster::remove,
    backup::shard,
    metrics::figures,
    replicas::replicas,
    formats::get,
    extra_routes::connect,
    extra_routes::stream,
    extra_routes::messages,
    visitors::status,
    visitors::create,
    survey_page::link_page,
    survey_page::public_page,
    survey_page::preview::get,
    survey_page::preview::post,
    extra_routes::healthz,
    extra_routes::readyz,
    extra_routes::metrics,
    extra_routes::openapi,
    extra_routes::asyncapi,
    extra_routes::console,
    extra_routes::views,
    extra_routes::picker_script,
    extra_routes::engagement_schema,
];
