"""A mock S3 server on the loopback interface, with one read-only bucket."""

import hashlib
import http.server
import threading
from typing import Any, Dict
from urllib.parse import urlsplit

ENTRY = ('<Contents><Key>%s</Key><Size>%d</Size><ETag>%s</ETag>'
         '<LastModified>2024-01-01T00:00:00.000Z</LastModified></Contents>')
LISTING = ('<ListBucketResult><Name>bucket</Name>'
           '<IsTruncated>false</IsTruncated>%s</ListBucketResult>')


def etag(data: bytes) -> str:
    return '"%s"' % hashlib.md5(data).hexdigest()


class Handler(http.server.BaseHTTPRequestHandler):
    server: 'MockS3'

    def do_GET(self) -> None:
        objects = dict(self.server.objects)
        key = urlsplit(self.path).path[len('/bucket/'):]
        if key and key not in objects:
            self.send_error(404)
            return
        body = objects[key] if key else (LISTING % ''.join(
            ENTRY % (name, len(data), etag(data))
            for name, data in sorted(objects.items()))).encode()
        self.send_response(200)
        self.send_header('Content-Length', str(len(body)))
        self.send_header('ETag', etag(body))
        self.send_header('Last-Modified', 'Mon, 01 Jan 2024 00:00:00 GMT')
        self.send_header('Connection', 'close')
        self.end_headers()
        if self.command == 'GET':
            self.wfile.write(body)

    do_HEAD = do_GET

    def log_message(self, *_: Any) -> None:
        pass


class MockS3(http.server.ThreadingHTTPServer):
    """Serves the contents of objects at url, and accepts any access key."""

    def __init__(self) -> None:
        super().__init__(('127.0.0.1', 0), Handler)
        self.objects: Dict[str, bytes] = {}
        self.url = 'http://127.0.0.1:%d/bucket' % self.server_port
        threading.Thread(target=self.serve_forever, args=(0.05,),
                         daemon=True).start()

    def __exit__(self, *_: Any) -> None:
        self.shutdown()
        self.server_close()
