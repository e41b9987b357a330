"""Sends calls through the Python SDK of Segment or RudderStack. Reads `{module, url, writeKey, calls}` from stdin."""

import atexit
import importlib
import json
import re
import sys
from datetime import datetime

# The SDKs upload a partial batch after this interval. Segment's SDK splits large batches, so it needs a short one.
# Segment's 1.x module, `analytics`, lacks these options.
UPLOAD_INTERVAL_SECONDS = {"segment.analytics": 0.5, "rudderstack.analytics": 60}


def allow_only_loopback(event, arguments):
    """Blocks name lookups and connections, so that an SDK cannot fall back to its vendor's host."""
    if event in ("socket.getaddrinfo", "socket.connect"):
        host = arguments[0] if event == "socket.getaddrinfo" else arguments[1][0]
        if host != "127.0.0.1":
            raise PermissionError(f"the SDK tried to reach {host}")


def snake_case(name):
    return re.sub("[A-Z]", lambda capital: "_" + capital.group().lower(), name)


def main():
    job = json.load(sys.stdin)
    sdk = importlib.import_module(job["module"])
    interval = UPLOAD_INTERVAL_SECONDS.get(job["module"])
    errors = []
    client = sdk.Client(
        job["writeKey"],
        host=job["url"],
        gzip=True,
        timeout=60,
        on_error=lambda error, _batch: errors.append(str(error)),
        **({"upload_size": len(job["calls"]), "upload_interval": interval} if interval else {}),
    )
    # At exit, the SDK would wait for one more upload interval.
    atexit.unregister(client.join)
    for method, fields in job["calls"]:
        if "timestamp" in fields:
            fields["timestamp"] = datetime.fromisoformat(fields["timestamp"])
        getattr(client, method)(**{snake_case(name): value for name, value in fields.items()})
    client.flush()
    if errors:
        sys.exit("\n".join(errors))


if __name__ == "__main__":
    sys.addaudithook(allow_only_loopback)
    main()
