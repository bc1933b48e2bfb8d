"""The locations of the programs under test.

All programs come from one build directory. Set CORRAL_BUILD to test another
directory than build-tests/gcc, for example a build with sanitizers."""

import os

from harness import SOURCE

BUILD = os.path.abspath(os.environ.get('CORRAL_BUILD') or
                        os.path.join(SOURCE, 'build-tests', 'gcc'))

CORRALD = os.path.join(BUILD, 'corrald')
CORRAL = os.path.join(BUILD, 'corral')
CORRAL_BENCH = os.path.join(BUILD, 'corral-bench')
CORRAL_DUMP = os.path.join(BUILD, 'corral-dump')
LIBRARIES = os.path.join(BUILD, '.libs')  # libtool's shared libraries
SHIM = os.path.join(BUILD, 'tests', 'shim.so')

# The environment for a server whose memory usage is limited or measured. By
# default, AddressSanitizer keeps 256 MB of freed memory in a quarantine.
SMALL_QUARANTINE = {'ASAN_OPTIONS': os.environ.get('ASAN_OPTIONS', '') +
                    ':quarantine_size_mb=4'}


def built_test(name: str) -> str:
    """Returns the path of a program that `make check-programs` builds."""
    return os.path.join(BUILD, 'tests', name)


def uses_asan(path: str) -> bool:
    """Returns true if a program or library is built with AddressSanitizer."""
    with open(path, 'rb') as binary:
        return b'__asan_init' in binary.read()
