"""A reverse proxy that behaves like nginx with its default settings. It
replaces the client's Host header, and serves the pages below a path prefix."""

import http.client
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

PATH = '/below'
OF_ONE_CONNECTION = ('host', 'connection', 'transfer-encoding')


class WebProxy:
    def __init__(self, host: str, port: int) -> None:
        class Handler(BaseHTTPRequestHandler):
            def forward(self) -> None:
                if not self.path.startswith(PATH + '/'):
                    self.send_error(404)
                    return
                link = http.client.HTTPConnection(host, port, timeout=60)
                try:
                    self.pass_on(link)
                except (OSError, http.client.HTTPException):
                    pass  # The client or the server has disconnected.
                finally:
                    link.close()

            def pass_on(self, link: http.client.HTTPConnection) -> None:
                size = int(self.headers.get('Content-Length', 0))
                link.request(self.command, self.path[len(PATH):],
                             self.rfile.read(size), {
                                 name: value for name, value
                                 in self.headers.items()
                                 if name.lower() not in OF_ONE_CONNECTION})
                answer = link.getresponse()
                self.send_response_only(answer.status, answer.reason)
                for name, value in answer.getheaders():
                    if name.lower() not in OF_ONE_CONNECTION:
                        self.send_header(name, value)
                self.end_headers()
                while piece := answer.read1(65536):
                    self.wfile.write(piece)

            do_GET = do_POST = do_PUT = do_DELETE = forward

            def log_message(self, format: str, *args: Any) -> None:
                pass

        self.server = ThreadingHTTPServer(('127.0.0.1', 0), Handler)
        self.server.daemon_threads = True
        self.url = 'http://127.0.0.1:%d%s/' % (self.server.server_port, PATH)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()
