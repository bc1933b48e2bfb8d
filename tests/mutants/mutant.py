"""Deliberate bugs, to test the tests: one patch for each in patches/.

A patch is a unified diff below a line that says what it breaks. Its line
numbers do not count: what a hunk replaces must be in its file exactly once, so
that code may move and no bug lands in a place that only looks like its own.
Only .c files are changed: the objects that include a header are not known.
"""
import contextlib
import os
import re
import shutil
import subprocess
from typing import Dict, Iterator, List, NamedTuple

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(
    os.path.abspath(__file__))))
PATCHES = os.path.join(ROOT, 'tests/mutants/patches')


class Hunk(NamedTuple):
    path: str  # below ROOT
    old: str
    new: str


class Patch(NamedTuple):
    breaks: str
    hunks: List[Hunk]


class Moved(Exception):
    """The code that a patch changes is not what it was."""


def numbers() -> List[int]:
    return sorted(int(name[:-len('.patch')]) for name in os.listdir(PATCHES)
                  if re.fullmatch(r'\d+\.patch', name))


def patch_path(number: int) -> str:
    return os.path.join(PATCHES, '%02d.patch' % number)


def source(path: str) -> str:
    with open(os.path.join(ROOT, path), encoding='utf-8') as f:
        return f.read()


def read(number: int) -> Patch:
    if not os.path.exists(patch_path(number)):
        raise SystemExit('there is no %s' % patch_path(number))
    with open(patch_path(number), encoding='utf-8') as f:
        return parse(f.read())


def parse(text: str) -> Patch:
    breaks, _, diff = text.partition('\n')
    hunks = []
    for file in re.split(r'^--- .*\n', diff, flags=re.M)[1:]:
        head, *bodies = re.split(r'^@@ .*\n', file, flags=re.M)
        path = head.split()[1].partition('/')[2]  # +++ b/zab/zab.c
        for body in bodies:
            lines = body.splitlines(keepends=True)
            hunks.append(Hunk(
                path,
                ''.join(line[1:] or '\n' for line in lines if line[0] != '+'),
                ''.join(line[1:] or '\n' for line in lines if line[0] != '-')))
    return Patch(breaks, hunks)


def mutated(patch: Patch) -> Dict[str, str]:
    """What is in each file that the patch changes, with the bug."""
    texts: Dict[str, str] = {}
    for hunk in patch.hunks:
        if not (hunk.path.endswith('.c') and
                os.path.exists(os.path.join(ROOT, hunk.path))):
            raise Moved('there is no source file %s' % hunk.path)
        text = texts.get(hunk.path) or source(hunk.path)
        if text.count(hunk.old) != 1:
            raise Moved('%s has %d times what the patch changes:\n%s' % (
                hunk.path, text.count(hunk.old), hunk.old))
        texts[hunk.path] = text.replace(hunk.old, hunk.new)
    return texts


def make_words(build: str, cc: str, words: str) -> List[str]:
    """What the Makefile of the build directory says, as a list."""
    out = subprocess.run(
        ['make', '-s', '--eval', 'print-words:;@echo %s' % words,
         'print-words'] + (['CC=' + cc] if cc else []),
        cwd=build, check=True, stdout=subprocess.PIPE, text=True).stdout
    return out.splitlines()[-1].split()  # above it: a Makefile made anew


@contextlib.contextmanager
def built(build: str, number: int, programs: List[str],
          cc: str = '', prefix: str = 'mutant') -> Iterator[str]:
    """A directory with these programs of a build directory, with the bug.

    Only the files that the patch changes are compiled. They are linked before
    the archives, whose own objects of that name are then not wanted. The
    directory has the same name each time, so that ccache knows the files.
    Tests that may build the same bug at once need different prefixes."""
    directory = os.path.join(build, '%s-%d' % (prefix, number))
    shutil.rmtree(directory, ignore_errors=True)
    try:
        compiler = make_words(build, cc, '$(COMPILE)')
        objects = []
        for path, text in mutated(read(number)).items():
            copy = os.path.join(directory, path)
            os.makedirs(os.path.dirname(copy), exist_ok=True)
            with open(copy, 'w', encoding='utf-8') as f:
                f.write(text)
            objects.append(copy[:-len('.c')] + '.o')
            subprocess.run(compiler + ['-w', '-c', '-o', objects[-1], copy],
                           cwd=build, check=True)
        for program in programs:
            output = os.path.join(directory, os.path.basename(program))
            name = re.sub(r'\W', '_', program)
            command = make_words(
                build, cc, '$(LIBTOOL) --silent --tag=CC --mode=link '
                '$(CCLD) $(AM_CFLAGS) $(CFLAGS) '
                '$(or $({0}_LDFLAGS),$(AM_LDFLAGS)) $(LDFLAGS) $({0}_OBJECTS) '
                '{1} $({0}_LDADD) $(LIBS)'.format(name, ' '.join(objects)))
            subprocess.run(command + ['-o', output], cwd=build, check=True)
        yield directory
    finally:
        shutil.rmtree(directory, ignore_errors=True)
