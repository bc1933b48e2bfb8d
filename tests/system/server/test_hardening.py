#!/usr/bin/env python3
"""Checks that the hardening flags that configure selected have reached the
installed programs and libraries."""

import os
import re
from pathlib import Path
from typing import List

from harness import named_tests
from harness.processes import capture
from harness.programs import BUILD, CORRALD

OTHER_FILES = ['corral', 'corral-bench', 'corral-dump', 'corral-container',
               'corral-scripts', '.libs/libcorral.so',
               '.libs/libzookeeper_mt.so']


def make_variable(name: str) -> str:
    found = re.search(r'^%s =(.*)$' % name,
                      Path(BUILD, 'Makefile').read_text(), re.M)
    assert found, name
    return found[1].strip()


def require(variable: str, flag: str) -> None:
    if flag not in make_variable(variable):
        raise named_tests.Skip('this build does not use ' + flag)


def built_files() -> List[str]:
    """Returns corrald and the other files that this build contains."""
    paths = [os.path.join(BUILD, name) for name in OTHER_FILES]
    return [CORRALD] + [path for path in paths if os.path.exists(path)]


def readelf(option: str, path: str) -> str:
    return str(capture(['readelf', '--wide', option, path], 0).stdout)


def disassemble(function: str) -> str:
    return str(capture(['objdump', '--disassemble=' + function, CORRALD],
                       0).stdout)


def test_the_default_build_uses_every_hardening_flag() -> None:
    """Ensures that the other cases are not skipped on the main platform."""
    if not (make_variable('host').startswith('x86_64') and
            make_variable('host_os') == 'linux-gnu' and
            make_variable('CFLAGS') == '-g -O2' and
            not any(map(make_variable, ('CPPFLAGS', 'LDFLAGS',
                                        'CORRAL_SANITIZE',
                                        'CORRAL_COVERAGE')))):
        raise named_tests.Skip('this is not a default x86-64 build')
    flags = ' '.join(map(make_variable, (
        'CORRAL_HARDEN_CFLAGS', 'CORRAL_HARDEN_LDFLAGS', 'CORRAL_FORTIFY')))
    for flag in ('-fstack-protector-strong', '-fstack-clash-protection',
                 '-fcf-protection', '-z,relro', '-z,now', '-D_FORTIFY_SOURCE'):
        assert flag in flags, (flag, flags)


def test_binaries_use_full_relro() -> None:
    require('CORRAL_HARDEN_LDFLAGS', '-Wl,-z,relro -Wl,-z,now')
    for path in built_files():
        assert 'GNU_RELRO' in readelf('--segments', path), path
        assert 'BIND_NOW' in readelf('--dynamic', path), path


def test_binaries_use_the_stack_protector() -> None:
    require('CORRAL_HARDEN_CFLAGS', '-fstack-protector-strong')
    for path in built_files():
        assert '__stack_chk_fail' in readelf('--dyn-syms', path), path


def test_binaries_use_fortified_libc_functions() -> None:
    require('CORRAL_FORTIFY', '-D_FORTIFY_SOURCE')
    require('host_os', 'gnu')
    for path in built_files():
        assert re.search(r'__\w+_chk@', readelf('--dyn-syms', path)), path


def test_corrald_has_stack_clash_protection() -> None:
    """check_failed() has a frame of 16 kB, which it must allocate one page at
    a time."""
    require('CORRAL_HARDEN_CFLAGS', '-fstack-clash-protection')
    require('host', 'x86_64')
    assert re.search(r'sub +\$0x1000,%rsp', disassemble('check_failed'))


def test_corrald_has_control_flow_protection() -> None:
    require('CORRAL_HARDEN_CFLAGS', '-fcf-protection')
    assert 'endbr64' in disassemble('main')


if __name__ == '__main__':
    named_tests.main(globals())
