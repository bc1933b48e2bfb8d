#!/usr/bin/env python3
"""Checks that no command of corral lets an outsider observe or modify a
subtree that a subtree ACL protects. Each command needs a row (see
harness/outsider_rows.py), so a new command fails here until it has a row.

Without LONG, each outsider runs a command on only one of the two servers."""

import glob
import json
import os
import re
from typing import Any, Iterator, List

from harness import SOURCE, named_tests, zkwire
from harness.corral_web import Web
from harness.guard_support import CorralProxy
from harness.outsider_rows import (UNFENCED, Ask, Row, but_places, but_totals,
                                   check, feed, no_node, not_asked,
                                   paths_named, several)
from harness.outsider_worlds import (ABOVE, ADMINISTRATOR, ANONYMOUS, BELL,
                                     CLOSED, COUNTER, FENCED, HERE, LOCK,
                                     QUEUE, SUPER, Asker, World, source)
from harness.programs import CORRAL


def words_of(line: str, asker: Asker) -> List[str]:
    world = asker.world
    return line.format(
        above=ABOVE, fenced=FENCED, here=HERE, closed=CLOSED, lock=LOCK,
        queue=QUEUE, counter=COUNTER, files=world.ensemble.directory,
        resident='0x%x' % world.residents[0].link.session,
        web='127.0.0.1:%d' % world.apis[asker.server].port).split()


def run(*lines: str, stdin: str = '') -> Ask:
    return lambda asker: [
        asker.run(*words_of(line, asker), stdin=stdin) for line in lines]


def shell(*lines: str) -> Ask:
    return lambda asker: asker.run(stdin=''.join(
        ' '.join(words_of(line, asker)) + '\n' for line in lines))


def follow(line: str, ends: bool = True) -> Ask:
    return lambda asker: asker.follow(*words_of(line, asker), ends=ends)


def web(asker: Asker) -> Any:
    with Web('--servers', asker.server.hosts) as api:
        return [asker.http('GET', '/v1/' + url, api=api)
                for url in ('node' + HERE, 'du' + ABOVE, 'tree' + ABOVE)]


def proxy(asker: Asker) -> Any:
    with CorralProxy(asker.server.hosts) as through, zkwire.open_session(
            through.address, asker.login) as conn:
        replies = [conn.ask('getChildren', path=path)
                   for path in (HERE, ABOVE)]
        return [(reply.err, sorted(reply.body.get('names', [])))
                for reply in replies]


def restore(asker: Asker) -> Any:
    """Restores a backup that was taken before the last changes."""
    world = asker.world
    assert run('backup {files}/to-restore')(
        asker._replace(login=SUPER))[0][0] == 0
    world.stir()
    return run('restore --yes --no-lock-wait {files}/to-restore')(asker)


def after_changes(*lines: str) -> Ask:
    """Runs commands in which {zxid} is a change to BELL and protected znodes,
    and {before} is the previous zxid. Older history covers both worlds."""
    def ask(asker: Asker) -> Any:
        asker.world.stir()
        zxid = asker.world.super.must('exists', path=BELL)['stat']['mzxid']
        return run(*(line.replace('{zxid}', hex(zxid)).replace(
            '{before}', hex(zxid - 1)) for line in lines))(asker)

    return ask


def usage(asker: Asker) -> Any:
    """Omits the rates, because the last minute covers both worlds.
    test_usage.py checks the rates."""
    return [(status, error, [
        {key: value for key, value in row.items() if 'second' not in key}
        for row in map(json.loads, out.splitlines())
        if row.get('identity', 'digest:shop') == 'digest:shop'])
        for status, out, error in run('usage {above}', 'usage {here}')(asker)]


MEMBERS = not_asked('changes the members: see "members" of the protocol')
FROM_A_FILE = not_asked('reads a backup, which no outsider gets')
MIGRATES = not_asked('is for servers that follow ZooKeeper, without fences')

COMMANDS = {
    'create': Row(run('create {here}', 'create -p {here}/a/b')),
    'get': Row(several(follow('get -s -w {here}'),
                       run('get --at now {here}'))),
    'set': Row(run('set -v 7 {here} x', 'set {here} x')),
    'delete': Row(run('delete {here}', 'delete {closed}')),
    'exists': Row(follow('exists -w {here}')),
    'stat': Row(run('stat {here}', 'stat {fenced}', 'stat --at now {here}')),
    'getacl': Row(run('getacl -s {fenced}')),
    'setacl': Row(run('setacl {here} read', 'setacl -R {above} open')),
    'deleteall': Row(run('deleteall {here}', 'deleteall {above}')),
    'ls': Row(several(run('ls -R {above}', 'ls --at now {fenced}'),
                      follow('ls -s -w {here}'))),
    'tree': Row(run('tree {above}', 'tree --at now {above}')),
    'count': Row(run('count /', 'count {here}')),
    'ephemerals': Row(shell('create -e {here}/mine', 'ephemerals')),
    'find': Row(run('find -l {above}')),
    'du': Row(run('du -d 3 {above}', 'du --znodes {above}')),
    'usage': Row(usage, SUPER),
    'top': Row(run('top'), SUPER, paths_named),
    'quota set': Row(run('quota set {fenced} -n 5', 'quota set {here} -n 5'),
                     SUPER),
    'quota list': Row(run('quota list', 'quota list {fenced}')),
    'quota delete': Row(run('quota delete {fenced}'), SUPER),
    'subtree-acl list': Row(
        run('subtree-acl list', 'subtree-acl list {here}'), SUPER),
    'subtree-acl set': Row(
        run('subtree-acl set {fenced} world:anyone:r'), SUPER),
    'subtree-acl dry-run': Row(
        run('subtree-acl dry-run {here} world:anyone:r'), SUPER),
    'subtree-acl remove': Row(run('subtree-acl remove {fenced}'), SUPER),
    'subscribe': Row(feed(lambda asker, path, place: asker.run(
        'subscribe', '--once', '--state', '--from', place, path)),
        compared=but_places),
    'watch': Row(follow('watch -R -n 1 /')),
    'multi': Row(run('multi', stdin='check %s\nset %s x\n' % (HERE, HERE))),
    'export': Row(run('export {above}', 'export --at now {above}')),
    'import': Row(lambda asker: asker.run(
        'import', '--to', HERE, stdin=Asker(
            asker.world, asker.server, SUPER).run('export', BELL)[1])),
    'log': Row(after_changes('log -p --since {before}', 'log {here}',
                             'log -R --deleted --since {before} {above}')),
    'diff': Row(after_changes('diff {above} --at {before}',
                              'diff {here} --at {before}')),
    'undo': Row(after_changes('undo -p -y {zxid}', 'undo -y {zxid} {here}')),
    'revert': Row(after_changes('revert -R -p -y {above} --at {before}',
                                'revert -y --deleted {here}')),
    'backup': Row(run('backup {files}/backup'), SUPER),
    'backup verify': FROM_A_FILE,
    'backup export': FROM_A_FILE,
    'guard': Row(lambda asker: asker.run(
        'guard', '--', CORRAL, 'get', HERE)),
    'lock': Row(run('lock --wait 0 {lock} -- true')),
    'semaphore': Row(run('semaphore -n 1 --wait 0 {here} -- true')),
    'elect': Row(run('elect --wait 0 {lock} -- true')),
    'contenders': Row(run('contenders {lock}')),
    'revoke': Row(run('revoke {lock}')),
    'queue put': Row(run('queue put {queue} x')),
    'queue take': Row(run('queue take --wait 0 {queue}')),
    'queue count': Row(run('queue count {queue}')),
    'queue requeue': Row(run('queue requeue {queue} entry-100-0000000000')),
    'recipe': Row(run('recipe {queue}')),
    'barrier raise': Row(run('barrier raise {here}')),
    'barrier lift': Row(run('barrier lift {closed}')),
    'barrier wait': Row(run('barrier wait --wait 0 {here}')),
    'barrier enter': Row(run('barrier enter --wait 0 {here} 1 -- true')),
    'barrier leave': Row(shell('barrier enter --wait 0 {queue}/b 1',
                               'barrier leave --wait 0 {queue}/b')),
    'member join': Row(run('member join {here} me -- true')),
    'member list': Row(run('member list {here}')),
    'member watch': Row(follow('member watch {here}', ends=False)),
    'partition': Row(follow('partition {here} 2', ends=False)),
    'counter': Row(run('counter {counter} 1')),
    'web': Row(web),
    'proxy': Row(proxy),
    'session close': Row(run('session close {resident}'), ADMINISTRATOR),
    '_complete': Row(run('_complete get {fenced}/', '_complete ls {above}/s')),
    'addauth': no_node(shell('addauth digest shop:wrong', 'get {here}')),
    'sync': no_node(run('sync {here}')),
    'sessions': Row(run('sessions', 'sessions {here}'), compared=but_totals),
    'status': no_node(run('status'), but_totals),
    '4lw': Row(run('4lw wchp'), UNFENCED),
    'whoami': no_node(run('whoami')),
    'config': no_node(run('config')),
    'server list': no_node(run('server list')),
    'migrate status': no_node(run('migrate status {web}')),
    'migrate finish': MIGRATES,
    'migrate abort': MIGRATES,
    **dict.fromkeys(('reconfig', 'server add', 'server remove',
                     'server promote', 'server demote', 'server replace',
                     'leader move'), MEMBERS),
    **dict.fromkeys(('version', 'help', 'quit', 'exit', '_describe',
                     'cert init', 'cert server', 'cert client', 'cert renew',
                     'cert revoke', 'cert list'),
                    not_asked('asks no server')),
    # This row is last, because a restore closes all sessions.
    'restore': Row(restore, SUPER),
}


world: World = named_tests.UNSET


def script_fixture() -> Iterator[None]:
    global world
    world = World()
    with world.ensemble:
        world.start()
        yield


def test_no_cli_command_bypasses_a_subtree_acl() -> None:
    tables = [table for path in glob.glob(SOURCE + '/tools/corral/**/*.c',
                                          recursive=True)
              for table in re.findall(
                  r'struct cli_command \w+\[\] = \{.*?\{0\}\};', source(path),
                  re.S)]
    offered = set(re.findall(r'\{"?([\w -]+)"?,', ''.join(tables)))
    listed = Asker(world, world.servers[0], ANONYMOUS).cli('help')
    names = set(re.findall(r'^  ([\w-]+(?: [a-z-]+)?)  ',
                           listed.partition('Help topics:')[0], re.M))
    assert names and names <= offered, names - offered
    check(world, COMMANDS, offered, at_both=bool(os.environ.get('LONG')))


if __name__ == '__main__':
    named_tests.main(globals())
