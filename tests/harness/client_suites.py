"""Settings for running the test suites of other clients on Corral."""

import os
from typing import Dict

from harness.programs import BUILD

HERE = os.path.dirname(os.path.abspath(__file__))
OURS = os.path.join(HERE, '..', '..', 'contrib', 'test-suites')
KAZOO = ('barrier', 'counter', 'election', 'lease', 'lock', 'partitioner',
         'party', 'queue', 'watchers')


def with_path(*directories: str) -> Dict[str, str]:
    return dict(os.environ, PATH=':'.join(
        (*directories, BUILD, os.environ['PATH'])))
