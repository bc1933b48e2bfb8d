"""A memory cgroup for the processes of a test or a benchmark."""

import contextlib
import os
import tempfile
from typing import Iterator, List

from harness import named_tests
from harness.checks import wait_for


class Cgroup:
    """A memory cgroup. With cgroup v1, it is a child of the current cgroup,
    whose limits still apply. With v2, it has to be a sibling."""

    def __init__(self) -> None:
        with open('/proc/self/cgroup') as lines:
            ours = dict(line.strip().split(':', 2)[1:] for line in lines)
        if 'memory' in ours:
            parent = '/sys/fs/cgroup/memory' + ours['memory']
            self.used, self.limit = ('memory.usage_in_bytes',
                                     'memory.limit_in_bytes')
            self.swap, self.events = 'memory.swappiness', 'memory.oom_control'
        else:
            parent = '/sys/fs/cgroup' + os.path.dirname(ours[''])
            self.used, self.limit = 'memory.current', 'memory.max'
            self.swap, self.events = 'memory.swap.max', 'memory.events'
            with open(parent + '/cgroup.subtree_control') as controllers:
                if 'memory' not in controllers.read().split():
                    raise OSError('the memory controller is not delegated to '
                                  'the children of ' + parent)
        self.path = tempfile.mkdtemp(prefix='corral-test-', dir=parent)
        self.enter = ['sh', '-c', 'echo $$ >"$0"/cgroup.procs && exec "$@"',
                      self.path]

    def read(self, name: str) -> List[str]:
        with open(os.path.join(self.path, name)) as file:
            return file.read().split()

    def write(self, name: str, value: int) -> None:
        with open(os.path.join(self.path, name), 'w') as file:
            file.write(str(value))

    def leave_room(self, size: int) -> None:
        with contextlib.suppress(FileNotFoundError):  # Swap may be disabled.
            self.write(self.swap, 0)
        self.write(self.limit, int(self.read(self.used)[0]) + size)

    def kills(self) -> int:
        words = self.read(self.events)
        return int(words[words.index('oom_kill') + 1])

    def remove(self) -> None:
        wait_for(lambda: not self.read('cgroup.procs'), 'an empty cgroup')
        os.rmdir(self.path)


@contextlib.contextmanager
def memory_cgroup(size: int) -> Iterator[Cgroup]:
    if 'asan' in os.environ.get('CORRAL_BUILD', ''):
        raise named_tests.Skip('the sanitizer multiplies the memory usage')
    try:
        cgroup = Cgroup()
    except OSError as error:
        raise named_tests.Skip('cannot create a cgroup: %s' % error)
    try:
        cgroup.leave_room(size)
        yield cgroup
    finally:
        cgroup.remove()
