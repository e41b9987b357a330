"""Receives a webhook's outcomes on 127.0.0.1:8080, and stores them in the SQLite database answers.db.

Run `pip install standardwebhooks`, and set WEBHOOK_SECRET to the webhook's secret.
"""

import json
import os
import sqlite3
from http.server import BaseHTTPRequestHandler, HTTPServer

from standardwebhooks import Webhook, WebhookVerificationError

webhook = Webhook(os.environ["WEBHOOK_SECRET"])
database = sqlite3.connect("answers.db")
database.execute("CREATE TABLE IF NOT EXISTS answers (name PRIMARY KEY, user, id, outcome, data)")


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        try:
            message = webhook.verify(body, dict(self.headers))
        except WebhookVerificationError as error:
            self.send_error(400, str(error))
            return
        with database:
            for outcome in message["data"]:
                # The part of the cursor before the dot identifies the outcome, so a repeat is ignored.
                name = outcome["cursor"].split(".")[0]
                row = (name, outcome["user"], outcome["id"], outcome["outcome"], json.dumps(outcome["data"]))
                database.execute("INSERT OR IGNORE INTO answers VALUES (?, ?, ?, ?, ?)", row)
        # Respond only after the outcomes are stored, so that Engage sends them again after a crash.
        self.send_response(204)
        self.end_headers()


HTTPServer(("127.0.0.1", 8080), Receiver).serve_forever()
