"""Runs Debian's cli_mt and load_gen, and lists the sources of the program that
calls every function of Apache's C client."""

import re
import subprocess
import threading

from harness import dropin
from harness import named_tests

BIN = '/usr/lib/zookeeper/bin/'
EVERY = ['every_function.c', 'every_constant.c', 'every_node.c',
         'every_multi.c', 'every_watch.c', 'every_completion.c',
         'every_session.c', 'every_ensemble.c']
LOG_LINE = re.compile(r'^\d{4}-\d\d-\d\d [\d:,]*:\d+\(0x[0-9a-f]+\):ZOO_')
# A command, and what it prints last, if it prints anything: the next command's
# answer comes from another thread, and must not come into the middle of this.
SESSION = [
    ('create /cli', 'name = /cli\n'),
    ('create +e /cli/e', 'name = /cli/e\n'),
    ('create +s /cli/s-', r'name = /cli/s-\d+\n'),
    ('create2 /cli/two', r'ephemeralOwner = \w+\n'),
    ('create /cli', r'rc = -110\n'),
    ('create bad', 'Path must start with /'),
    ('create +c /cli/c', 'name = /cli/c\n'),
    ('create +t=9000 /cli/t', 'name = /cli/t\n'),
    ('set /cli hello', r'ephemeralOwner = \w+\n'),
    ('get /cli', r'ephemeralOwner = \w+\n'),
    ('aget /cli', r'ephemeralOwner = \w+\n'),
    ('get /none', r'rc = -101\n\s*Stat:\nnull\n'),
    ('ls /cli', r'time = .*\n(.*\n)+.*time = .*\n'),
    ('ls2 /cli', r'ephemeralOwner = \w+\n'),
    ('als /cli', r'time = .*\n(.*\n)+.*time = .*\n'),
    ('exists /cli', None),
    ('wexists /cli', None),
    ('aset /cli a b', r'CHANGED_EVENT(.*\n)+.*ephemeralOwner = \w+\n'),
    ('sync /cli', 'name = /cli\n'),
    ('myid', 'session Id = .*\n'),
    ('addauth digest u:p', None),
    ('config', r'ephemeralOwner = \w+\n'),
    ('delete /none', r'rc = -101\n'),
    ('delete /cli/t', r'/cli/t: rc = 0\n'),
    ('adelete /cli/c', r'/cli/c: rc = 0\n'),
    ('bogus', None),
    ('reconfig -remove 3', r'rc = -\d+\n\s*Stat:\nnull\n'),
    ('verbose', 'DEBUG'),
    ('get /cli', r'ephemeralOwner = \w+\n'),
]


def normal(text):
    """Without what differs from run to run."""
    # Apache's own log lines end with an empty one now and then.
    lines = [line for line in text.splitlines()
             if line.strip() and not LOG_LINE.match(line)]
    text = '\n'.join(lines)
    # A command that does not take the time counts from 1970, in 32 bits.
    text = re.sub(r'time = -?\d+ msec', 'time = N msec', text)
    text = re.sub(r'(ctime ?= ?|mtime ?= ?).*', r'\1T', text)
    text = re.sub(r'((c|m)zxid ?= ?)[0-9a-f]+', r'\1Z', text)
    text = re.sub(r'(session [iI]d[=: ]*(0x)?)[0-9a-f]+', r'\1S', text)
    text = re.sub(r'(ephemeralOwner = )[1-9a-f][0-9a-f]+', r'\1S', text)
    return text.splitlines()


def cli_session(kind, server):
    with dropin.Terminal([BIN + 'cli_mt', '127.0.0.1:%d' % server.address[1]],
                         kind) as cli:
        cli.expect('CONNECTED_STATE')
        cli.expect('session id.*\n')
        for i, (command, last) in enumerate(SESSION):
            cli.send(command)
            if last:
                cli.expect(last)
            # Answered when all before it is.
            cli.send('exists /barrier%d' % i)
            cli.expect('Error -101 for /barrier%d\n' % i)
        cli.send('quit')
        assert cli.wait() == 0
        for line in (r'zoo_awget@\d+: Sending request .*path \[/cli\] to ',
                     r'zoo_awexists@\d+: Sending request .*\[/barrier\d+\]'):
            assert re.search('ZOO_DEBUG@' + line, cli.text), (kind, line)
        return normal(cli.text)


def need_debians(name):
    dropin.need(BIN + name, dropin.library('apache', 'mt'))
    if dropin.sanitized():
        raise named_tests.Skip('our library is built with a sanitizer, %s is '
                               'not' % name)


def load_gen_says(line):
    """What the program itself logs: it goes on and on until it is killed."""
    found = re.search(r'ZOO_\w+@(main|doCreateNodes|recursiveDelete)@(\d+): '
                      r'(.*)', line)
    return found and ' '.join(found.groups())


def load_gen(kind, server, *args, cycles=0):
    """Its own lines: all, or those of so many cycles."""
    process = subprocess.Popen(
        [BIN + 'load_gen', '127.0.0.1:%d' % server.address[1]] + list(args),
        stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
        env=dropin.environment(kind))
    timer = threading.Timer(60, process.kill)
    timer.start()
    lines = []
    for line in process.stderr:
        said = load_gen_says(line)
        if said:
            lines.append(said)
        if cycles and sum('delete cycle' in said
                          for said in lines) == cycles:
            process.kill()
            break
    process.stderr.close()
    status = process.wait(60)
    timer.cancel()
    return lines if cycles else lines + ['exit status %d' % status]
