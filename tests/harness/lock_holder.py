"""Compiles tests/client/lock_holder.c against this build or a release."""

import os
import subprocess
from typing import Optional

from harness import SOURCE
from harness.programs import CORRALD, LIBRARIES


def corrald(release: Optional[str]) -> str:
    """Returns the server of a release's installation prefix, or the server of
    this build if release is None."""
    if release:
        return os.path.abspath(os.path.join(release, 'bin', 'corrald'))
    return str(CORRALD)


def build(program: str, release: Optional[str]) -> str:
    """Links the program with the libcorral of a release's installation prefix,
    or with that of this build if release is None. Returns its path."""
    headers, libraries = os.path.join(SOURCE, 'client-lib'), LIBRARIES
    if release:
        headers = os.path.join(release, 'include')
        libraries = os.path.abspath(os.path.join(release, 'lib'))
    subprocess.run(
        ['cc', '-O1', '-Wall', '-Wextra', '-o', program,
         os.path.join(SOURCE, 'tests', 'client', 'lock_holder.c'),
         '-I', headers, '-L', libraries, '-Wl,-rpath,' + libraries,
         '-lcorral', '-levent_core'], check=True, timeout=120)
    return program
