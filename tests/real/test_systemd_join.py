#!/usr/bin/env python3
"""Runs corrald --join with corral.service under a real systemd.

Run as root: tests/real/test_systemd_join.py [TEST...]"""

import systemd_service  # This import makes the modules below available.
from harness import named_tests
from harness.checks import wait_for
from systemd_service import put, run, show, try_run

MEMBER = b'''dataDir=/srv/member/data
clientPort=3181
admin.enableServer=false
tickTime=1000
initLimit=5
syncLimit=5
tlsDir=/etc/corral/tls
quorumSecretFile=/srv/member/secret
server.1=127.0.0.1:3888:3889
'''
ADMIN = '--tls-dir /root/certs/clients/admin'
JOIN = 'corrald --join 127.0.0.1:3181 --advertise 127.0.0.1:4888:4889 ' + ADMIN
SERVERS = 'corral -s 127.0.0.1:3181 %s config' % ADMIN

script_fixture = systemd_service.script_fixture


def join_fails(text: str) -> None:
    """Checks that the command leaves the standalone service as it was."""
    state = 'ls -l --time-style=+ /etc/corral; cat /etc/corral/zoo.cfg'
    before = run(state)
    result = try_run(JOIN)
    assert result.returncode == 1 and text in result.stderr, result
    assert run(state) == before
    assert show('corral', 'ActiveState') in ('active', 'activating')
    run('corral --timeout 30s ls /; test ! -e /var/lib/corral/myid')
    assert 'server.2' not in run(SERVERS)


def test_join_reconfigures_the_packaged_service() -> None:
    put('/srv/member/zoo.cfg', MEMBER)
    run('cd /root; corral cert init --dir certs; '
        'corral cert server 127.0.0.1 --dir certs; '
        'cp -r certs/servers/127.0.0.1 /etc/corral/tls; '
        'echo the secret of the ensemble >/srv/member/secret; '
        'echo a secret that is wrong >/etc/corral/secret; '
        'echo quorumSecretFile=/etc/corral/secret >>/etc/corral/zoo.cfg; '
        'chmod 644 /etc/corral/zoo.cfg; '
        'systemd-run /usr/local/bin/corrald /srv/member/zoo.cfg')
    join_fails('must be able to read their files')
    run('chown -R corral /etc/corral/tls; corral create /mine')
    server = show('corral', 'MainPID')
    join_fails('contains data')
    assert show('corral', 'MainPID') == server
    run('cp /etc/corral/zoo.cfg /root; '
        'echo tlsDir=/etc/corral/tls >>/etc/corral/zoo.cfg; '
        'systemctl restart corral')
    # The socket of another server must not hide the socket of the service.
    run('touch /run/corral/2180.sock')
    server = show('corral', 'MainPID')
    assert 'contains data' in try_run(JOIN).stderr
    assert show('corral', 'MainPID') == server
    run('cp /root/zoo.cfg /etc/corral; systemctl restart corral; '
        'corral delete /mine')
    join_fails('received no data from the leader')

    run('cp /srv/member/secret /etc/corral/secret')
    assert 'server 2 is now a voter' in run(JOIN)
    assert 'server.2=127.0.0.1:4888:4889:participant' in run(SERVERS)
    assert run('stat -c %U /etc/corral/zoo.cfg /var/lib/corral/myid').split() \
        == ['root', 'corral']
    server = show('corral', 'MainPID')
    assert 'ignoring --join' in run(JOIN)
    assert show('corral', 'MainPID') == server
    run('systemctl restart corral; '
        'corral --timeout 30s -s 127.0.0.1:2181 %s create /joined' % ADMIN)
    run('corral -s 127.0.0.1:3181 %s server remove 2' % ADMIN)
    run('timeout 60 systemctl restart corral')
    wait_for(lambda: 'removed' in show('corral', 'StatusText'), 'the reason')
    wait_for(lambda: 'Server 2 at 127.0.0.1 is not a member' in run(
        'corral -s 127.0.0.1:3181 %s status' % ADMIN), 'the removed server')
    result = try_run(JOIN)
    assert result.returncode == 1, result
    assert 'is not in the ensemble' in result.stderr, result

    # The service may not have read files that were written by hand.
    run("sed -i '/^#/d' /etc/corral/zoo.cfg")
    result = try_run(JOIN)
    assert result.returncode == 1, result
    assert 'systemctl restart corral' in result.stderr, result


if __name__ == '__main__':
    named_tests.main(globals())
