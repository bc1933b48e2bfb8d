"""Writes or checks the files that a documentation generator produces."""
import subprocess
import sys
from pathlib import Path
from typing import Callable, Dict


def update(root: Path, generate: Callable[[], Dict[str, str]], check: bool,
           command: str) -> int:
    """Rewrites the files that are out of date, or only reports them if check
    is true. Returns the exit status of the generator.

    generate() returns the text of each file by its path relative to root.
    command is the command line that regenerates the files."""
    script = Path(sys.argv[0]).stem
    try:
        stale = {name: text for name, text in generate().items()
                 if not (root / name).exists() or
                 (root / name).read_text('utf-8') != text}
    except (OSError, KeyError, ValueError,
            subprocess.CalledProcessError) as error:
        print('%s: cannot generate the pages: %s' % (script, error),
              file=sys.stderr)
        return 1
    for name, text in stale.items():
        if check:
            print('%s is out of date; run %s' % (name, command))
        else:
            (root / name).write_text(text, 'utf-8')
            print('updated %s' % name)
    if not stale:
        print('%s: ok' % script)
    return 1 if stale and check else 0
