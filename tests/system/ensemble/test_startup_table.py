#!/usr/bin/env python3
"""Starts one server with every combination of zoo.cfg, data and membership
files, and compares what the server does with startup_table.txt. The other
servers are only listening sockets, so no result depends on an election.

After an intended change, run this script with the argument --record to rewrite
the table, and explain each changed row in the commit message."""

import contextlib
import itertools
import os
import re
import select
import shutil
import socket
import sys
from pathlib import Path
from typing import Dict, Iterator, List, Optional, Set, Tuple

from harness import named_tests
from harness.checks import equal, wait_for
from harness.ensemble import NO_RESTART_WAIT, Ensemble, Member
from harness.processes import capture
from harness.programs import CORRALD

TABLE = Path(__file__).with_name('startup_table.txt')
HOSTS = {'A': '127.0.0.1', 'B': '127.0.0.2', 'C': '127.0.0.3'}
# The server lines of each zoo.cfg, as the letter of a host and a server ID.
CONFIGS = {'none-as-1': '', 'none': '', 'own': 'A3', 'recorded': 'A1 A2 A3',
           'own-moved': 'A1 A2 B3', 'all-moved': 'B1 B2 B3', 'join': 'A1 A3'}
DATA = 'empty', 'standalone', 'static', 'dynamic', 'quarantined'
MEMBERS_FILES = {'absent': '', 'current': 'A1 A2 A3', 'other': 'C1 C2 C3'}
KNOWN_FILES = 'absent', 'present'
# The events that report a decision. Other events depend on timing.
EVENTS = ('data_relocated', 'members_not_in_force',
          'members_not_written', 'members_written', 'migrate_not', 'own_data',
          'own_data_left', 'voters_differ')
# A short name for each message, and a text that identifies the message.
REASONS = {
    'member-data': 'configures a standalone server; restore the server.N '
                   'lines"',
    'member-data-may-leave': 'to leave the ensemble permanently',
    'unconfirmed-members-file': 'lists an ensemble that zoo.cfg does not',
    'quarantined-member': 'no other servers to resynchronize from',
    'needs-own-line': 'cannot listen on the address that is stored',
    'server': 'if this server has moved',
    'ensemble': 'list and start a quorum of the voters',
    'unconfirmed': 'the data may be a copy'}

Cell = Tuple[str, ...]
CELLS: List[Cell] = list(
    itertools.product(CONFIGS, DATA, MEMBERS_FILES, KNOWN_FILES))


class Site(Ensemble):
    """Three servers, whose ports are reserved on all hosts."""

    lines = 'A1 A2 A3'
    version = ''  # the zxid of the dynamic record, in hexadecimal
    known_addresses = ''

    def format_lines(self, names: str) -> str:
        return ''.join('server.%d=%s:%d:%d:participant\n' % (
            member.id, HOSTS[name[0]], member.quorum_port,
            member.election_port)
            for name in names.split() for member in self.servers
            if member.id == int(name[1]))

    def server_lines(self) -> str:
        return self.format_lines(self.lines)

    def seed(self, data: str, member: Member) -> str:
        return os.path.join(self.directory, 'seeds', data, str(member.id))

    def stop_and_save(self, data: str) -> None:
        for member in self.servers:
            member.stop()
            shutil.copytree(member.data_dir, self.seed(data, member),
                            ignore=shutil.ignore_patterns(
                                '*.sock', 'members', 'known-addresses'))

    def wipe(self) -> None:
        for member in self.servers:
            member.wipe()


def write_checkpoint(member: Member) -> None:
    """Waits for two checkpoints, because the first may have begun earlier."""
    def count() -> int:
        return int(wait_for(member.metrics, 'the metrics')['zk_checkpoints'])

    for _ in range(2):
        before = count()
        member.corral('create', '--sequential', '/write')
        wait_for(lambda: count() > before, 'a checkpoint')


def create_seeds(site: Site) -> None:
    """Saves each kind of data for each server."""
    site.start().wait_serving()
    site.servers[0].corral('create', '/kept')
    for member in site.servers:
        member.corral('create', '--sequential', '/write')
    site.stop_and_save('static')
    site.start().wait_serving()
    site.servers[0].make_membership_dynamic()
    for member in site.servers:
        member.wait_log('event=members_written')
        write_checkpoint(member)
    site.version = re.findall(r'zoo\.cfg\.dynamic\.(\w+)',
                              site.servers[0].log_text())[-1]
    site.stop_and_save('dynamic')
    site.known_addresses = Path(site.servers[0].data_dir,
                                'known-addresses').read_text()
    for member in site.servers:
        capture([CORRALD, '--quarantine', '--yes', member.config_path],
                status=0)
    site.stop_and_save('quarantined')
    site.wipe()
    site.stop_and_save('empty')
    site.lines = ''
    for member in site.start().wait_serving().servers:
        member.corral('create', '/kept')
    site.stop_and_save('standalone')


@named_tests.shared
def seeded_site() -> Iterator[Site]:
    with Site(config=NO_RESTART_WAIT + 'preAllocSize=64\ndiskReserve=1M\n'
              'checkpointMs=20\nforceSync=no\n') as site:
        create_seeds(site)
        yield site


def prepare_server(site: Site, cell: Cell) -> Member:
    config, data, members, known = cell
    member = site.servers[0 if config == 'none-as-1' else 2]
    shutil.rmtree(member.directory)
    shutil.copytree(site.seed(data, member), member.data_dir)
    site.lines = CONFIGS[config]
    member.config = site.config + 'joinEnsemble=true\n' * (config == 'join')
    member.write_files()
    if members != 'absent':
        Path(member.data_dir, 'members').write_text('version=%s\n%s' % (
            site.version, site.format_lines(MEMBERS_FILES[members])))
    if known == 'present':
        Path(member.data_dir, 'known-addresses').write_text(
            site.known_addresses)
    return member


def format_names(names: Set[str]) -> str:
    """Abbreviates {'A1', 'A2', 'B3'} as "A12B3"."""
    return ''.join(host + ''.join(name[1] for name in group) for host, group in
                   itertools.groupby(sorted(names), lambda name: name[0]))


def names_in(text: str) -> Set[str]:
    return {name + number for name, host in HOSTS.items() for number in
            re.findall(r'^server\.(\d)=%s:' % re.escape(host), text, re.M)}


def read_files(member: Member) -> Dict[str, str]:
    """Returns the files that describe the membership, and the names of the
    directories with quarantined data."""
    data_dir = Path(member.data_dir)
    paths = [*Path(member.directory).glob('zoo.cfg*'),
             *data_dir.glob('left.*'), data_dir / 'members',
             data_dir / 'known-addresses', data_dir / 'myid']
    return {re.sub(r'dynamic\.\w+', 'dynamic', path.name):
            path.read_text() if path.is_file() else ''
            for path in paths if path.exists()}


def describe_changes(before: Dict[str, str],
                     after: Dict[str, str]) -> List[str]:
    return ['-' + name if name not in after else
            f'+{name}:{format_names(names_in(after[name]))}'.rstrip(':')
            for name in sorted({*before, *after})
            if before.get(name) != after.get(name)]


def describe_events(log: str) -> List[str]:
    words = []
    for event, rest in re.findall(r' event=(\w+)(.*)', log):
        if event in EVENTS or event == 'start_failed':
            reasons = [name for name, text in REASONS.items() if text in rest]
            words.append(':'.join([event, *reasons]))
    return words


def listening_names(member: Member) -> Set[str]:
    """Returns the addresses at which the server's election port is open."""
    sockets = Path('/proc/net/tcp').read_text()
    return {name + str(member.id) for name, host in HOSTS.items()
            if '%08X:%04X 00000000:0000 0A' % (
                int.from_bytes(socket.inet_aton(host), sys.byteorder),
                member.election_port) in sockets}


def health_after_start(member: Member, data: str) -> str:
    """Returns the reply to hlth, or "" if the server is still starting. A
    dynamic record is written to the files only when it has been loaded."""
    with contextlib.suppress(OSError):
        if data != 'dynamic' or 'event=loaded ' in member.log_text():
            return member.word('hlth')
    return ''


def observe(site: Site, cell: Cell) -> str:
    member = prepare_server(site, cell)
    before = read_files(member)
    with contextlib.ExitStack() as stack:
        listeners = {
            stack.enter_context(socket.create_server((host, port))):
                name + str(other.id)
            for name, host in HOSTS.items()
            for other in site.servers if other is not member
            for port in (other.port, other.quorum_port, other.election_port)}

        def contacted() -> Set[str]:
            return {listeners[ready] for ready in
                    select.select(list(listeners), [], [], 0)[0]}

        stack.callback(member.kill)
        member.start()
        health = wait_for(lambda: health_after_start(member, cell[1]) or
                          not member.alive(), f'the start of {cell}', 60)
        if member.alive():
            listed = names_in(health)
            # Server 3 connects before it answers, but server 1 does so later.
            wait_for(lambda: all(name in contacted() for name in listed
                                 if name[1] != str(member.id)), 'connections')
            words = [member.info(60).get('Mode', 'waits'),
                     'lists=' + format_names(listed),
                     'listens=' + format_names(listening_names(member))]
            equal(member.stop(), 0)
        else:
            words = ['exit=%d' % member.wait_exit()]
        words.append('contacts=' + format_names(contacted()))
    words += describe_events(member.log_text())
    words += describe_changes(before, read_files(member))
    return ' '.join(word for word in words if not word.endswith('='))


def read_table() -> Dict[Cell, str]:
    rows = [line.split(None, 4) for line in TABLE.read_text().splitlines()
            if line and not line.startswith('#')]
    table = {}
    for cell in CELLS:
        table[cell], = [row[4] for row in rows if all(
            pattern in ('*', value) for pattern, value in zip(row, cell))]
    return table


def common_outcome(table: Dict[Cell, str], pattern: Cell) -> Optional[str]:
    outcomes = {outcome for cell, outcome in table.items() if all(
        wanted in ('*', value) for wanted, value in zip(pattern, cell))}
    return outcomes.pop() if len(outcomes) == 1 else None


def write_table(table: Dict[Cell, str]) -> None:
    """Keeps the comment, and merges the cells that have the same outcome."""
    lines = [line for line in TABLE.read_text().splitlines()
             if line.startswith('#')]
    for cell in CELLS:
        pattern = next(pattern for pattern in (
            (*cell[:2], '*', '*'), (*cell[:3], '*'), cell)
            if common_outcome(table, pattern))
        line = '%-9s %-11s %-7s %-7s %s' % (*pattern, table[cell])
        if not lines[-1].startswith(cell[0] + ' '):
            lines.append('')
        if line not in lines:
            lines.append(line)
    TABLE.write_text('\n'.join(lines) + '\n')


def check_cells(cells: List[Cell]) -> None:
    table = read_table()
    found = {cell: observe(seeded_site(), cell) for cell in cells}
    differences = ['%s\n  expected: %s\n  observed: %s' % (
        ' '.join(cell), table[cell], found[cell])
        for cell in cells if found[cell] != table[cell]]
    assert not differences, '\n' + '\n'.join(differences)


def serve_alone(member: Member) -> None:
    member.start()
    member.wait_serving()
    equal(member.mode(), 'standalone')
    member.corral('create', '--sequential', '/write')
    equal(member.stop(), 0)


def test_one_cell_of_each_outcome() -> None:
    """Omits server 1, which needs a second to contact the other servers."""
    check_cells(list({outcome: cell for cell, outcome in read_table().items()
                      if cell[0] != 'none-as-1'}.values()))


def test_a_refused_member_can_be_made_to_run_alone() -> None:
    site = seeded_site()
    member = prepare_server(site, ('none', 'quarantined', 'absent', 'absent'))
    for _ in range(2):  # The first refusal creates an empty store.
        member.start()
        equal(member.wait_exit(), 1)
    left = Path(member.data_dir, 'left.1')
    kept = Path(member.directory, 'kept')
    left.rename(kept)
    serve_alone(member)
    kept.rename(left)  # A server with its own data ignores the directory.
    serve_alone(member)


def test_quarantined_standalone_data_does_not_prevent_a_start() -> None:
    site = seeded_site()
    member = prepare_server(site,
                            ('recorded', 'standalone', 'absent', 'absent'))
    member.start()
    member.wait_log('event=own_data ')
    equal(member.stop(), 0)
    capture([CORRALD, '--quarantine', member.config_path], status=0)
    site.lines = ''
    member.write_files()
    serve_alone(member)


def test_all_cells() -> None:
    named_tests.require_long()
    check_cells(CELLS)


def record() -> None:
    write_table({cell: observe(seeded_site(), cell) for cell in CELLS})


if __name__ == '__main__':
    if sys.argv[1:] == ['--record']:
        named_tests.main({'TESTS': [record]}, [])
    named_tests.main(globals())
