"""The command lines of the JDK's programs.

Most JVMs in the tests exit before the optimizing compiler and the concurrent
garbage collector pay off, so the tests disable both. The benchmarks share the
harness, and must measure ZooKeeper with the JVM's defaults."""

from typing import List

_options: List[str] = []


def optimize_for_startup() -> None:
    """Affects all later commands. A benchmark must not call this function."""
    _options[:] = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC',
                   '-XX:-UsePerfData']


def command(program: str = 'java') -> List[str]:
    """Returns the first words of a command such as java, javac or keytool."""
    prefix = '' if program == 'java' else '-J'
    return [program] + [prefix + option for option in _options]
