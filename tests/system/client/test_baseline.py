#!/usr/bin/env python3
"""Programs and scripts that follow the manual of the baseline release keep
working. test_examples.py runs the programs of that release's examples/.

LONG=yes also runs the baseline's corral against the current servers."""

import json
import os
import re
import tempfile
from pathlib import Path
from typing import Any, List

from harness import SOURCE, baseline_programs, named_tests, releases
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.ensemble import NamedPorts
from harness.history_wire import READS_PAST
from harness.processes import capture

GUIDES = ('docs/develop/c-library.md', 'docs/develop/recipes.md',
          'docs/operate/secure-ensemble.md')
# The declarations that the guides' fragments omit. A fragment may define a
# function, which becomes a nested function.
AROUND = """#include <corral/follow.h>
#include <corral/recipes.h>
#include <corral/revert.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
extern struct corral *client;
extern struct corral_claim *claim, *lock, *other;
extern struct corral_partition *partition;
extern struct corral_cache *cache;
extern struct corral_result *result;
extern const char *hosts, *password, *data;
extern size_t len;
extern int64_t value;
extern int code, stopping;
extern void *arg;
corral_%s_fn changed;
corral_cache_fn on_cache_event;
corral_code_fn on_failed, on_lost;
corral_done_fn on_leader;
corral_member_fn on_member;
int is_malformed(const void *data, size_t len);
int run_job(const void *data, size_t len);
void do_step(int step, int64_t token);
void load_config(const void *data, size_t len, int version);
void apply_change(const struct corral_entry *entry);
void save_cursor(const char *cursor);
int use(void)
{
%s
    return 0;
}
"""


def code_blocks(page: str) -> List[str]:
    text = (baseline_programs.source() / page).read_text()
    blocks = re.findall(r'^ *```c\n(.*?)^ *```', text, re.M | re.S)
    assert blocks, page
    return blocks


def test_the_examples_compile_unchanged() -> None:
    equal(sorted(os.listdir(baseline_programs.rebuilt_examples())),
          sorted(file.stem
                 for file in baseline_programs.source().glob('examples/*.c')))


def test_the_program_in_the_readme_acquires_a_lock() -> None:
    """Only the address of the server is changed."""
    code, = code_blocks('README.md')
    assert '127.0.0.1:2181' in code
    with CorralServer() as server:
        file = Path(server.directory, 'first.c')
        file.write_text(code.replace('127.0.0.1:2181', server.hosts))
        baseline_programs.build(file, file.with_suffix(''))
        assert 'acquired' in capture([file.with_suffix('')], 0).stdout


def test_the_fragments_in_the_guides_compile_unchanged() -> None:
    for page in GUIDES:
        for code in code_blocks(page):
            code = re.sub('^static void', 'void', code, flags=re.M)
            capture(['gcc', '-Werror', '-fsyntax-only', '-xc', '-', '-I',
                     baseline_programs.HEADERS], 0, input=AROUND % (
                         'share' if 'partition' in code else 'code', code))


def test_the_library_reads_only_the_fields_that_the_baseline_has() -> None:
    with CorralServer(READS_PAST) as server:
        program = Path(server.directory, 'structs')
        baseline_programs.build(
            Path(SOURCE, 'tests/released/structs.c'), program,
            headers=str(baseline_programs.source() / 'client-lib'))
        capture([program, server.hosts], 0, timeout=90)


def test_the_baseline_command_works_with_the_current_servers() -> None:
    program = releases.program(releases.BASELINE, 'corral')
    with NamedPorts(servers=3, observers=1).running() as e, \
            tempfile.TemporaryDirectory() as directory:
        def corral(*words: str, status: int = 0) -> str:
            return capture([program, '--auth-file', e.servers[0].operator_file,
                            *words], status, env=Cli(e.servers[0].hosts).env,
                           cwd=directory, timeout=120).stdout

        def lines(*words: str) -> List[Any]:
            return [json.loads(line)
                    for line in corral('--json', *words).splitlines()]

        assert 'Healthy' in corral('status', '--wait', '60s')
        corral('create', '-p', '/app/config', 'one')
        cursor = lines('subscribe', '--once', '/app')[-1]['id']
        corral('set', '/app/config', 'two')
        corral('get', '/missing', status=3)
        equal([event['data'] for event in
               lines('subscribe', '--once', '--from', cursor, '/app')
               if event.get('path') == '/app/config'], ['two'])
        changes = lines('log', '-p', '/app/config')
        equal([change['data'] for change in changes], ['two', 'one'])
        corral('undo', '--yes', changes[0]['zxid'])
        equal(corral('get', '/app/config'), 'one')

        equal(corral('lock', '/lock', '--', 'echo', 'held'), 'held\n')
        corral('queue', 'put', '/queue', 'job')
        equal(corral('queue', 'take', '/queue').strip(), 'job')
        corral('quota', 'set', '/app', '-N', '10')
        equal(lines('quota', 'list', '/app')[0]['hard_count'], 10)
        with e.servers[1].open_session() as conn:
            assert '0x%x' % conn.session in corral('sessions')

        corral('export', '/app', 'export')
        corral('backup', 'backup')
        corral('import', '--to', '/copy', 'export')
        equal(corral('get', '/copy/config'), 'one')
        corral('restore', '--yes', 'backup')
        assert 'Healthy' in corral('status', '--wait', '60s')
        corral('get', '/copy', status=3)

        corral('server', 'promote', '4')
        equal(corral('config').count(':participant'), 4)
        corral('leader', 'move', '4')
        assert 'Healthy' in corral('status', '--wait', '60s')
        equal(e.servers[3].mode(), 'leader')


if __name__ == '__main__':
    named_tests.main(globals())
