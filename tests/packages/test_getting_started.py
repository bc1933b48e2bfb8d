"""Runs the shell examples of README.md and docs/getting-started.md, and
compares their output with the text. test_install.py compiles the README's C
program.

An example is an indented line that begins with "$ ", followed by its output.
The commands run in a temporary directory, with free ports instead of the
default ports."""

import contextlib
import os
import re
import select
import shlex
import signal
import subprocess
import tempfile
from pathlib import Path
from typing import Iterator, List, NamedTuple, Optional

from harness import SOURCE, named_tests
from harness.checks import wait_for
from harness.processes import capture, next_line
from harness.programs import BUILD, CORRALD
from quickstart_support import QUICKSTART, free_base

GUIDE = 'docs/getting-started.md'
EXAMPLE = re.compile(r'^    \$ (.*)\n((?:    [^$].*\n)*)', re.M)
STANDALONE = '''dataDir=./corral-data
clientPort=%d
clientPortAddress=127.0.0.1
admin.serverPort=0
'''
# These commands keep running after they have printed the documented output.
INTERACTIVE = re.compile(r'read reply|member join')


class Example(NamedTuple):
    command: str
    output: List[str]


def examples(page: str) -> List[Example]:
    return [Example(command, [line[4:] for line in output.splitlines()])
            for command, output in EXAMPLE.findall(
                Path(SOURCE, page).read_text())]


def example(page: str, word: str) -> Example:
    """Returns the only example whose command contains the word."""
    found, = [each for each in examples(page) if word in each.command]
    return found


class Terminal:
    """A command that runs in a terminal of its own."""

    def __init__(self, reader: 'Reader', command: str) -> None:
        self.process = subprocess.Popen(
            ['sh', '-c', 'exec ' + command], cwd=reader.directory,
            env=reader.env, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            text=True, start_new_session=True,
            # The test may run as a background job, which ignores SIGINT.
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))

    def line(self) -> str:
        return str(next_line(self.process, 'the example')).rstrip('\n')

    def is_silent(self) -> bool:
        assert self.process.stdout
        return not select.select([self.process.stdout], [], [], 0)[0]

    def finish(self, typed: Optional[str] = None) -> str:
        """Types the text, waits for success and returns the last output."""
        output, _ = self.process.communicate(typed, timeout=60)
        assert self.process.returncode == 0, (self.process.args, output)
        return output

    def press_ctrl_c(self) -> None:
        os.killpg(self.process.pid, signal.SIGINT)
        self.finish()

    def close(self) -> None:
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()


class Reader:
    """A reader who types the examples in a directory that resembles a built
    clone of the repository."""

    def __init__(self, directory: str) -> None:
        self.directory = directory
        self.base = free_base(3)
        self.env = dict(os.environ, CORRAL_CONFIG=os.devnull,
                        CORRAL_SERVERS='127.0.0.1:%d' % self.base)
        self.terminals: List[Terminal] = []
        self.leader = '3'
        os.symlink(BUILD, os.path.join(directory, 'build'))
        Path(directory, 'zoo.cfg').write_text(STANDALONE % self.base)

    def adapt(self, text: str) -> str:
        """Substitutes the actual ports and the actual leader."""
        text = re.sub(r':(218[123])\b',
                      lambda port: ':%d' % (self.base + int(port[1]) - 2181),
                      text)
        return text.replace('ensemble/3/', 'ensemble/%s/' % self.leader)

    def start(self, command: str) -> Terminal:
        self.terminals.append(Terminal(self, command))
        return self.terminals[-1]

    def run(self, command: str, status: Optional[int] = 0) -> str:
        return capture(['sh', '-c', command], status, cwd=self.directory,
                       env=self.env).stdout

    def quickstart(self, step: Example) -> Terminal:
        """Starts the servers, and waits until they are ready."""
        options = step.command.split()[1:]
        ready = r'server (\d) is the leader' if options else 'corrald: web'
        options += ['--base-port', str(self.base)] if options else ['zoo.cfg']
        terminal = self.start(
            shlex.join([QUICKSTART, '--bin', CORRALD, *options]))
        lines = [terminal.line()]
        while not (match := re.match(ready, lines[-1])):
            lines.append(terminal.line())
        if match.groups():
            self.leader = match[1]
        # The HTTP port and the leader may differ from those in the text.
        varying = re.compile(r'http://\S+|server \d is')
        printed = [varying.sub('', line) for line in lines]
        for line in step.output:
            assert line == '...' or \
                varying.sub('', self.adapt(line)) in printed, (line, lines)
        return terminal

    def status(self, step: Example) -> None:
        """Waits for the documented summary. Its first word is ignored,
        because a slow disk is enough to make an ensemble degraded."""
        summary, = re.findall(r'^(?:Healthy|Degraded)(: .*)',
                              '\n'.join(step.output), re.M)
        wait_for(lambda: summary in ' '.join(
            self.run(step.command, None).split()), summary)

    def type(self, step: Example) -> Optional[Terminal]:
        """Runs an example. Returns its terminal if it keeps running."""
        command = self.adapt(step.command)
        if command.startswith('./quickstart'):
            return self.quickstart(step)
        if command.endswith(' &'):
            return self.start(command[:-2])
        if INTERACTIVE.search(command):
            terminal = self.start(command)
            assert [terminal.line() for _ in step.output] == step.output, step
            return terminal
        if command.startswith('export '):
            name, value = command.split()[1].split('=')
            self.env[name] = value
        elif command.endswith((' status', ' status --wait 1m')):
            self.status(step)
        else:
            output = self.run(command)
            assert output.splitlines() == step.output, (step, output)
        return None

    def follow(self, steps: List[Example], last: str) -> Terminal:
        """Runs and removes the steps up to the first one that contains last,
        which must be the only one that keeps running."""
        while last not in steps[0].command:
            assert self.type(steps.pop(0)) is None
        terminal = self.type(steps.pop(0))
        assert terminal is not None
        return terminal

    def wait_for_contenders(self, count: int) -> None:
        wait_for(lambda: self.run('build/corral ls /locks/deploy')
                 .count('__lock__') == count, '%d contenders' % count)


@contextlib.contextmanager
def new_reader() -> Iterator[Reader]:
    with tempfile.TemporaryDirectory(prefix='corral-test-') as directory:
        reader = Reader(directory)
        try:
            yield reader
        finally:
            for terminal in reversed(reader.terminals):
                terminal.close()


def test_readme_commands_print_the_documented_output() -> None:
    steps = examples('README.md')
    assert [step.command.split()[1] for step in steps] == [
        'create', 'get', 'lock'], steps
    with new_reader() as reader:
        server = reader.quickstart(Example('./quickstart', []))
        for step in steps:
            assert reader.type(step) is None
        server.press_ctrl_c()


def test_getting_started_guide_works_from_start_to_finish() -> None:
    steps = examples(GUIDE)
    with new_reader() as reader:
        server = reader.follow(steps, './quickstart')
        reader.follow(steps, 'corral lock').finish('\n')
        server.press_ctrl_c()

        ensemble = reader.follow(steps, './quickstart')
        restarted = reader.follow(steps, 'build/corrald')

        member = reader.follow(steps, 'member join')
        listing = steps.pop(0)
        assert reader.type(listing) is None
        member.press_ctrl_c()
        # The command may connect to a server that is slightly behind.
        wait_for(lambda: reader.run(listing.command) == '', 'an empty group')
        while 'corral queue' in steps[0].command:
            assert reader.type(steps.pop(0)) is None

        while not ensemble.line().startswith('To restart it'):
            pass  # The script reports the killed leader within a second.
        ensemble.press_ctrl_c()
        for step in steps:
            assert reader.type(step) is None
        restarted.finish()


def test_lock_example_grants_the_lock_to_each_terminal_in_order() -> None:
    lock = example(GUIDE, 'corral lock')
    with new_reader() as reader:
        reader.quickstart(Example('./quickstart', []))
        first = reader.start(lock.command)
        assert [first.line()] == lock.output
        second = reader.start(lock.command)
        reader.wait_for_contenders(2)
        third = reader.start(lock.command)
        reader.wait_for_contenders(3)
        assert second.is_silent() and third.is_silent()

        assert first.finish('\n') == ''
        assert [second.line()] == lock.output
        assert third.is_silent()

        # A holder that is killed also passes the lock on.
        second.process.kill()
        assert [third.line()] == lock.output
        assert third.finish('\n') == ''


if __name__ == '__main__':
    named_tests.main(globals())
