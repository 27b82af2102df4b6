"""Tests what keeps a check from hanging, and what it shows if it hangs anyway."""

import json
import signal
import subprocess
import sys
import threading
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from unittest import mock

import registries
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext


class LossyRegistry(ThreadingHTTPServer):
    """Has one schema, and never answers the first request for anything else."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.has_lost_one = False
        self.abandoned = threading.Event()  # The client has closed the connection of the lost request.


class Handler(BaseHTTPRequestHandler):
    timeout = 60  # These seconds end the test if the client keeps waiting.
    server: LossyRegistry

    def do_GET(self) -> None:
        if self.path.startswith("/schemas/ids/1"):
            self.answer(200, {"schema": '"long"'})
        elif self.server.has_lost_one:
            self.answer(404, {})
        else:
            self.server.has_lost_one = True
            self.rfile.read()
            self.server.abandoned.set()

    def answer(self, status: int, body: object) -> None:
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def log_message(self, *_: object) -> None:
        """Keeps the requests out of the test's output."""


class Hangs(unittest.TestCase):
    @mock.patch.object(registries, "TIMEOUT", registries.TIMEOUT / 10)
    def test_a_request_without_an_answer_is_repeated(self) -> None:
        with LossyRegistry() as server:
            threading.Thread(target=server.serve_forever, daemon=True).start()
            decode = AvroDeserializer(registries.client(f"http://127.0.0.1:{server.server_port}"))
            value = decode(b"\0\0\0\0\1\x0e", SerializationContext("readings", MessageField.VALUE))
            server.shutdown()
        self.assertEqual(value, 7)
        self.assertTrue(server.abandoned.wait(Handler.timeout), "the client has not given up on the lost request")

    def test_a_stopped_script_shows_where_it_was_waiting(self) -> None:
        script = "import processes, time\ndef wait_for_ever():\n    print(flush=True)\n    time.sleep(600)\nwait_for_ever()"
        with subprocess.Popen([sys.executable, "-c", script], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as stuck:
            assert stuck.stdout
            stuck.stdout.readline()
            stuck.terminate()
            _, printed = stuck.communicate()
        self.assertEqual(stuck.returncode, -signal.SIGTERM)
        self.assertIn("wait_for_ever", printed)


if __name__ == "__main__":
    unittest.main()
