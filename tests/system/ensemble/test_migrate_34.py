#!/usr/bin/env python3
"""Tests a live migration from ZooKeeper 3.4, which does not send its
configuration to observers. Downloads that release with Maven."""

import os
import shutil
from unittest import mock

from harness import maven, named_tests
from harness.migration import WEIGHTS, Migration, without
from harness.programs import BUILD


def test_the_voters_are_read_from_the_configuration_files() -> None:
    jars = shutil.which('mvn') and maven.jars(
        os.path.join(os.path.dirname(BUILD), 'migrate-zookeeper-3.4'),
        'org.apache.zookeeper:zookeeper:3.4.14')
    if not jars:
        raise named_tests.Skip('Maven cannot download ZooKeeper 3.4')
    with mock.patch.dict(os.environ, APACHE_JARS=jars), \
            Migration(WEIGHTS) as m:
        m.old.start().wait_serving()
        m.follow()
        m.refuses(m.by_shell(without(1)), 'server 1 on')
        for options in m.by_bare_config(), ['--copies', 'none']:
            m.refuses(options, "cannot determine ZooKeeper's voters")
        m.finish_by_hand('--zoo-cfg', m.old.servers[0].config_path)
        m.check_takeover()


if __name__ == '__main__':
    named_tests.main(globals())
