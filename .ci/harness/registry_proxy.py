"""A proxy in front of a check's schema registry, which counts the requests, and can make the registry slow or unavailable."""

import http.client
import threading
import time
import urllib.parse
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from harness import PATIENCE


class Proxy(ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self, registry: str) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.registry = urllib.parse.urlsplit(registry)
        self.url = f"http://127.0.0.1:{self.server_port}{self.registry.path}"
        self.requests: list[str] = []  # Each is a method and a path.
        self.delay = 0.0  # These seconds are added to each request.
        self.is_down = False  # Each connection is then closed without an answer.
        self.refused = threading.Event()
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Proxy

    def handle(self) -> None:
        with suppress(ConnectionError):  # The client was killed, or has given up.
            super().handle()

    def forward(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append(f"{self.command} {self.path.removeprefix(self.server.registry.path)}")
        if self.server.is_down:
            self.server.refused.set()
            self.close_connection = True
            return
        time.sleep(self.server.delay)
        registry = http.client.HTTPConnection(self.server.registry.netloc, timeout=PATIENCE)
        registry.request(self.command, self.path, body, {name: self.headers[name] for name in ("Content-Type", "Accept") if name in self.headers})
        answer = registry.getresponse()
        text = answer.read()
        registry.close()
        self.send_response(answer.status)
        self.send_header("Content-Type", answer.getheader("Content-Type", "application/json"))
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_POST = do_PUT = forward

    def log_message(self, *_: object) -> None:
        """Keeps the requests out of the check's output."""
