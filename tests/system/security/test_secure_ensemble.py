#!/usr/bin/env python3
"""Uses rolling restarts to give a running ensemble a shared secret and to move
its servers from plaintext connections to mutual TLS. No session may be lost,
and unauthenticated peers must be rejected.

    test_secure_ensemble.py [--old CORRALD]

--old: the servers begin as that program, an earlier release."""

import argparse
import os
import re
import socket
import subprocess
import time
from typing import Any, List

from harness import named_tests
from harness.certificates import Authority
from harness.checks import wait_for
from harness.ensemble import Ensemble, Member
from harness.gap_load import GapLoad

SESSIONS = 6
TIMEOUT_MS = 20000
SECRET = 'the secret of this ensemble'


def steps(place: str) -> List[str]:
    """Returns the zoo.cfg settings for each successive rolling restart."""
    authority = Authority(place)
    secret = os.path.join(place, 'secret')
    with open(secret, 'w') as out:
        out.write(SECRET + '\n')
    os.chmod(secret, 0o600)
    files = ('ssl.quorum.keyStore.location=%s\n'
             'ssl.quorum.trustStore.location=%s\n'
             'quorumSecretFile=%s\n' % (
                 authority.issue('member', san='IP:127.0.0.1'),
                 authority.file, secret))
    return [files + 'portUnification=true\nquorumSecretRequired=false\n',
            files + 'portUnification=true\nsslQuorum=true\n',
            files + 'sslQuorum=true\n']


def roll(e: Any, config: str) -> None:
    """Restarts the followers and then the leader with the given settings."""
    leader = e.leader()
    for member in [m for m in e.servers if m is not leader] + [leader]:
        assert member.stop() == 0, member.log_text()[-2000:]
        member.config = config
        member.binary = None
        member.start()
        member.wait_serving()


def links(member: Member) -> List[str]:
    """Returns the peer_up log lines since the server's last start."""
    text = member.log_text().rpartition('event=starting')[2]
    return re.findall('event=peer_up .*', text)


def strangers_are_refused(member: Member) -> None:
    """Checks that the server rejects a peer without TLS, and a peer that uses
    TLS but has no certificate."""
    address = (member.host, member.quorum_port)
    before = len(member.log_text())
    with socket.create_connection(address, 20) as s:
        s.sendall(b'\0\0\0\x10 and so on, 16 b')
        try:
            assert s.recv(100) == b''
        except ConnectionResetError:
            pass
    done = subprocess.run(
        ['openssl', 's_client', '-connect', '%s:%d' % address], timeout=60,
        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL)
    wait_for(lambda: 'did not return a certificate' in
             member.log_text()[before:],
             'the refusal (openssl: %d)' % done.returncode)
    refused = re.findall('event=peer_refused .*', member.log_text()[before:])
    assert len(refused) == 2 and 'does not use TLS' in refused[0], refused


def change(e: Any, place: str) -> None:
    configs = steps(place)
    for config in configs:
        roll(e, config)
    for member in e.servers:
        found = links(member)
        assert found and all('tls=yes secret=yes' in line for line in found), \
            found
        assert SECRET not in member.log_text()
    strangers_are_refused(e.leader())


def test_a_loaded_ensemble_enables_peer_security_without_losing_sessions(
) -> None:
    with Ensemble(servers=3) as e:
        for member in e.servers:
            member.binary = args.old
        e.start()
        e.wait_serving()
        with GapLoad(e.hosts, '-c %d -r 200 --timeout %d' %
                     (SESSIONS, TIMEOUT_MS)) as load:
            began = time.monotonic()
            change(e, e.directory)
            seconds = time.monotonic() - began
            result = load.finish(resumed=SESSIONS)
        print('secure ensemble: 9 restarts in %.1f s, %d sessions kept, %d '
              'writes, longest gap %.0f ms' % (
                  seconds, SESSIONS, result['operations'],
                  result['longest_gap_ms']))


if __name__ == '__main__':
    parser = argparse.ArgumentParser()
    parser.add_argument('--old')
    args, case_arguments = parser.parse_known_args()
    named_tests.main(globals(), case_arguments)
