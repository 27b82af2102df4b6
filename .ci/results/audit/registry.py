"""A schema registry for source topics that can lose a schema.

The shared Apicurio still serves the id of a schema after a soft delete, and a hard delete can disturb other checks.
"""

import json
import threading
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import urlsplit

from harness import Object


class Registry(ThreadingHTTPServer):
    """Answers the requests of Confluent's API that a reader of records needs."""

    request_queue_size = 128

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.ids: dict[str, int] = {}  # The keys are the texts of the schemas.
        self.versions: dict[str, list[str]] = defaultdict(list)  # The keys are the subjects.
        self.deleted: set[str] = set()

    def register(self, topic: str, schema: Object) -> bytes:
        """Returns the header of the records that have a schema."""
        text = json.dumps(schema)
        if text not in (versions := self.versions[f"{topic}-value"]):
            versions.append(text)
        return b"\0" + self.ids.setdefault(text, len(self.ids) + 1).to_bytes(4, "big")

    def delete(self, schema: Object) -> None:
        self.deleted.add(json.dumps(schema))

    def answer(self, path: str) -> tuple[int, object]:
        def or_error(found: object, code: int) -> tuple[int, object]:
            return (200, found) if found else (404, {"error_code": code, "message": f"{path} was not found"})

        def versions(subject: str) -> dict[int, str]:
            return {number: text for number, text in enumerate(self.versions.get(subject, []), 1) if text not in self.deleted}

        match path.strip("/").split("/"):
            case ["schemas", "ids", number]:
                texts = [text for text, own in self.ids.items() if str(own) == number and text not in self.deleted]
                return or_error(texts and {"schema": texts[0]}, 40403)
            case ["subjects", subject, "versions"]:
                return or_error(list(versions(subject)), 40401)
            case ["subjects", subject, "versions", name] if known := versions(subject):
                version = max(known) if name in ("latest", "-1") else int(name)
                text = known.get(version)
                return or_error(text and {"subject": subject, "version": version, "id": self.ids[text], "schema": text}, 40402)
        return or_error(None, 40401)


class Handler(BaseHTTPRequestHandler):
    server: Registry

    def do_GET(self) -> None:
        status, answer = self.server.answer(urlsplit(self.path).path)
        self.send_response(status)
        self.send_header("Content-Type", "application/vnd.schemaregistry.v1+json")
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())

    def log_message(self, *_: Any) -> None:
        pass


@contextmanager
def running() -> Iterator[Registry]:
    with Registry() as registry:
        threading.Thread(target=registry.serve_forever, daemon=True).start()
        try:
            yield registry
        finally:
            registry.shutdown()
