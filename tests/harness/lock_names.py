"""Interprets the znode names of libcorral's default exclusive lock, which
creates a main znode and a companion for each contender."""

from typing import Iterable, List


def companion(main: str) -> str:
    """Returns the name or path of the companion of a main znode."""
    prefix, _, number = main.rpartition('__lock__')
    return '%s-lock-%010d' % (prefix, int(number) - 1)


def without_companions(names: Iterable[str]) -> List[str]:
    """Lists each pair once, by its main znode. A companion that has been left
    behind remains in the list."""
    names = list(names)
    paired = {companion(name) for name in names
              if name.rpartition('__lock__')[2].isdigit()}
    return [name for name in names if name not in paired]
