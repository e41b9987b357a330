"""What schemathesis can't see by itself: a feed is a document for each line."""

import json
import os
from urllib.parse import unquote

import jsonschema_rs
import schemathesis


@schemathesis.hook
def before_load_schema(ctx, raw_schema):
    """It holds each event of a stream against the schema of the body, which the document says is text; that of an event stands beside it."""
    for operation in (operation for path in raw_schema["paths"].values() for operation in path.values()):
        for answer in operation["responses"].values():
            events = answer.get("content", {}).get("text/event-stream", {})
            if "x-item-schema" in events:
                events["schema"] = events["x-item-schema"]
    # These schemas describe a request and its response. They are open, because a later version may add response fields.
    for name in ("Settings", "Cap", "SsoSignOut"):
        raw_schema["components"]["schemas"][name]["additionalProperties"] = False
    # The webhooks that it makes lead back to the node under test, and nowhere else.
    raw_schema["components"]["schemas"]["Webhook"]["properties"]["url"] = {"type": "string", "enum": [os.environ["WEBHOOK_URL"]]}


@schemathesis.hook
def filter_case(ctx, case):
    """Skips a name in the path that is too long only in bytes. JSON Schema counts characters, and would call it valid."""
    for parameter in case.operation.path_parameters:
        name = unquote(str(case.path_parameters.get(parameter.name, "")))
        if len(name) <= parameter.definition["schema"].get("maxLength", 0) < len(name.encode(errors="replace")):
            return False
    return True


@schemathesis.check
def every_line_is_an_outcome(ctx, response, case):
    """The answer of GET /v1/outcomes, line by line, against the schema of a line."""
    if case.operation.label != "GET /v1/outcomes" or response.status_code != 200:
        return
    raw = case.operation.schema.raw_schema
    schema = {"$ref": "#/components/schemas/OutcomeLine", "components": raw["components"]}
    validator = jsonschema_rs.validator_for(schema)
    for line in response.text.splitlines():
        error = next(validator.iter_errors(json.loads(line)), None)
        if error is not None:
            raise AssertionError(f"{error.message}: {line}")
