"""Runs the checks of "corral import" through POST /v1/import."""

import contextlib
import json
from typing import Any, Dict, Iterator, List, Optional, Tuple, Type
from urllib.parse import quote

from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_web import Web
from harness.fenced import basic

# The exit status of the CLI for each error of the API.
STATUS = {None: 0, 'BAD_ARGUMENTS': 2, 'NO_NODE': 3, 'NODE_EXISTS': 4,
          'NO_AUTH': 6, 'CONNECTION_LOSS': 7, 'QUOTA_EXCEEDED': 9}
COUNTS = ('created', 'skipped', 'overwritten', 'ephemerals_left_out')


def post_import(web: Web, words: List[str], file: bytes,
                auth: Optional[str]) -> Any:
    """Sends the request that corresponds to the arguments of "corral import",
    and returns the last line of the response."""
    query = []
    while words:
        word = words.pop(0)
        if word == '--to':
            query.append('to=' + quote(words.pop(0)))
        elif word.startswith('--'):
            query.append(word[2:])
        else:
            with open(word, 'rb') as named:
                file = named.read()
    headers = basic(auth.partition(':')[2]) if auth else {}
    return web('POST', '/v1/import?' + '&'.join(query), file,
               **headers).lines()[-1]


@contextlib.contextmanager
def http_cli() -> Iterator[Type[Cli]]:
    """Yields a replacement for Cli that sends imports to a corral web."""
    webs: Dict[str, Web] = {}

    class HttpCli(Cli):
        def result(self, *args: str, stdin: bytes = b'',
                   env: Optional[Dict[str, str]] = None
                   ) -> Tuple[int, bytes, bytes]:
            words = [word for word in args if word not in ('--json', '-q')]
            if words[:1] != ['import']:
                status, out, err = super().result(*args, stdin=stdin, env=env)
                return status, out, err
            hosts = self.env['CORRAL_SERVERS']
            if hosts not in webs:
                webs[hosts] = stack.enter_context(Web('--servers', hosts))
            last = post_import(webs[hosts], words[1:], stdin,
                               {**self.env, **(env or {})}.get('CORRAL_AUTH'))
            counts = json.dumps({name: last[name] for name in COUNTS})
            messages = [last.get('message', ''), *last['notices'],
                        *last['warnings']]
            return (STATUS[last.get('error')],
                    counts.encode() if '--json' in args else b'',
                    '\n'.join(messages).encode())

    with contextlib.ExitStack() as stack:
        yield HttpCli
        assert webs, 'no import was sent through HTTP'
        for web in webs.values():
            equal(web.stop(), 0)  # A sanitizer reports leaks at this point.
