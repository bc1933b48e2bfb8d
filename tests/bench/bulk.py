#!/usr/bin/env python3
"""Measures the CPU time of moving large values and large subtrees.

"values" exports, imports, reads and writes values of 1 MB. It compares the CPU
time of the corral command, or of the server for an HTTP request, with the time
that Python's json and base64 modules need only to convert the same values.

"subtrees" imports and deletes a subtree of 100-byte znodes on three new
servers, and reports the CPU time of all servers. --against adds the corrald
and the corral of another build, in alternating rounds."""

import base64
import json
import os
import random
import resource
import subprocess
import tempfile
import time
from typing import Any, Callable, Dict, Tuple

from benchlib import (ABBA, STANDALONE_CONFIG, Options, Table, compare,
                      process_cpu_s, times)
from rig import ensemble
from harness.corral_server import ADMIN, CorralServer
from harness.corral_web import Api
from harness.programs import CORRAL, CORRALD

SIZE = 1000000
COUNT = 30


def repeated(text: str) -> bytes:
    return text.encode() * (SIZE // len(text.encode()))


VALUES = {'binary': random.randbytes(SIZE),
          'ASCII': repeated('The quick brown fox jumps over the lazy dog. '),
          'JSON': repeated('{"key": "value", "n": 12345} '),
          'non-ASCII': repeated('Grüße, привет, こんにちは世界 🐎 ')}


def command_cpu_s(*words: str) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def repeat_cpu_s(pid: int, function: Callable[[], object]) -> float:
    before = process_cpu_s(pid)
    for _ in range(COUNT):
        function()
    return process_cpu_s(pid) - before


def measure_value(kind: str, file: str) -> Dict[str, Tuple[float, float]]:
    """Returns the CPU times of Corral and of Python for each operation."""
    value, binary = VALUES[kind], kind == 'binary'
    key = 'data_base64' if binary else 'data'

    def encode(ascii_only: bool, **fields: str) -> bytes:
        fields[key] = (base64.b64encode(value) if binary else value).decode()
        return json.dumps(fields, ensure_ascii=ascii_only).encode()

    def decode() -> bytes:
        text: str = json.loads(line)[key]
        return base64.b64decode(text) if binary else text.encode()

    line = encode(False, op='set', path='/v')
    with CorralServer(STANDALONE_CONFIG + ADMIN) as server:
        api = Api('127.0.0.1', server.http_port())
        corral = CORRAL, '--quiet', '-s', server.hosts

        def request(method: str, path: str, body: bytes = b'') -> None:
            assert api(method, path, body).status < 300, (method, path)

        for path in ['/v'] + ['/v/%d' % i for i in range(COUNT - 1)]:
            request('POST', '/v1/node' + path, value)
        read = repeat_cpu_s(server.pid, lambda: request('GET', '/v1/node/v'))
        export = command_cpu_s(*corral, 'export', '/v', file)
        encoding = min(repeat_cpu_s(os.getpid(), lambda: encode(ascii_only))
                       for ascii_only in (False, True))
        decoding = repeat_cpu_s(os.getpid(), decode)
        imported = command_cpu_s(*corral, 'import', '--to', '/copy', file)
        os.unlink(file)
        # Subtract the cost of storing the value, which Python does not have.
        write = repeat_cpu_s(
            server.pid, lambda: request('POST', '/v1/multi', b'[%s]' % line))
        write -= repeat_cpu_s(
            server.pid, lambda: request('PUT', '/v1/node/v', value))
    return {'export': (export, encoding), 'import': (imported, decoding),
            'HTTP read': (read, encoding),
            'HTTP multi, minus a raw write': (write, decoding)}


def values(rounds: int, file: str) -> None:
    results = compare(VALUES, lambda kind, _: measure_value(kind, file),
                      rounds)
    table = Table('value', 'operation', 'ms per value', 'Python', 'ratio')
    for kind in VALUES:
        for operation in results[kind][0]:
            ms = compare((0, 1), lambda side, number: results[kind][number][
                operation][side] * 1000 / COUNT, rounds)
            table.row(kind, operation, *ms.medians(), times(ms.ratio(1, 0)))


def measure_subtree(corrald: str, file: str) -> Dict[str, float]:
    corral = os.path.join(os.path.dirname(corrald), 'corral')
    result = {}
    with ensemble('corral', binary=corrald) as e:
        def servers_cpu_s() -> float:
            return sum(process_cpu_s(server.pid) for server in e.servers)

        for command, argument in ('import', file), ('deleteall', '/tree'):
            before, began = servers_cpu_s(), time.monotonic()
            result[command + ', client CPU s'] = command_cpu_s(
                corral, '--quiet', '-s', e.leader().hosts, command, argument)
            result[command + ', elapsed s'] = time.monotonic() - began
            time.sleep(1)  # Include the work that the history does afterward.
            result[command + ', server CPU s'] = servers_cpu_s() - before
    return result


def subtrees(args: Any, file: str) -> None:
    parents = ['/tree/%d' % i for i in range(args.znodes // 1000)]
    with open(file, 'w') as lines:
        for path in ['/tree', *parents, *('%s/znode-%d' % (parent, i)
                                          for parent in parents
                                          for i in range(999))]:
            print(json.dumps({'path': path, 'data': 'x' * 100}), file=lines)
    builds = [CORRALD] + ([os.path.abspath(args.against)]
                          if args.against else [])
    results = compare(builds, lambda build, _: measure_subtree(build, file),
                      args.rounds, ABBA)
    table = Table('figure', 'this build',
                  *(['other build', 'ratio'] if args.against else []))
    for name in results[CORRALD][0]:
        figure = results.map(lambda result: result[name])
        table.row(name, *figure.medians(),
                  *(times(figure.ratio(old, CORRALD)) for old in builds[1:]))


def main() -> None:
    args = Options(__doc__, only=['values', 'subtrees'], rounds=5,
                   znodes=300000, against=None).parse_args()
    with tempfile.TemporaryDirectory() as directory:
        file = os.path.join(directory, 'export.jsonl')
        if 'values' in args.only:
            values(args.rounds, file)
        if 'subtrees' in args.only:
            subtrees(args, file)


if __name__ == '__main__':
    main()
