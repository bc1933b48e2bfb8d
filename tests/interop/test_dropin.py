#!/usr/bin/env python3
"""libzookeeper_mt and libzookeeper_st, ours, in the place of Apache's: the same
symbols, the same header, the same behaviour of programs that know nothing of it
- Debian's cli_mt and load_gen as they are, and two of ours that call every
function and print what comes of it - against corrald and Apache's server."""

import os
import re
import subprocess

from harness import apache_server
from harness import dropin
from harness import ensemble
from harness import named_tests
from harness.corral_server import CorralServer
from harness.dropin_programs import EVERY, cli_session, load_gen, need_debians
from harness.programs import uses_asan


def new_server(kind):
    """kind: "corral" or "apache"; fresh."""
    if kind == 'corral':
        return CorralServer()
    apache_server.require()
    return apache_server.ApacheServer(
        properties=['zookeeper.extendedTypesEnabled=true'])


def same(what, apache, ours):
    """Two lists of lines."""
    for i in range(max(len(apache), len(ours))):
        theirs = apache[i] if i < len(apache) else '(nothing)'
        mine = ours[i] if i < len(ours) else '(nothing)'
        if theirs != mine:
            raise AssertionError(
                '%s, line %d:\n  Apache: %s\n  ours:   %s\n  after:\n%s' %
                (what, i + 1, theirs, mine,
                 '\n'.join('    ' + line for line in ours[max(0, i - 8):i])))


# ---- names and layout ------------------------------------------------------

def symbols(path):
    """name -> size of data, None of functions."""
    out = subprocess.run(['nm', '-D', '--defined-only', '-S', path],
                         stdout=subprocess.PIPE, text=True, check=True,
                         timeout=60).stdout
    found = {}
    for line in out.splitlines():
        fields = line.split()
        if len(fields) == 4:
            _, size, kind, name = fields
            found[name] = int(size, 16) if kind in 'RDBV' else None
    return found


def compare_symbols(name):
    theirs = symbols(dropin.library('apache', name))
    ours = symbols(dropin.library('ours', name))
    missing = [symbol for symbol in theirs if symbol not in ours]
    assert not missing, missing
    assert len(theirs) > 160, len(theirs)
    for symbol in ('zookeeper_init_ssl', 'zookeeper_init_sasl'):
        assert symbol in ours, symbol
    strange = [symbol for symbol in ours
               if re.match(r'corral_|mem_|buf_|hosts_|client_', symbol)]
    assert not strange, strange
    head = subprocess.run(['objdump', '-p', dropin.library('ours', name)],
                          stdout=subprocess.PIPE, text=True, check=True,
                          timeout=60).stdout
    assert re.search(r'SONAME\s+libzookeeper_%s\.so\.2$' % name, head, re.M)


def test_symbols_mt():
    compare_symbols('mt')


def test_symbols_st():
    compare_symbols('st')


def test_variables_have_the_same_sizes():
    if uses_asan(dropin.library('ours', 'mt')):
        raise named_tests.Skip('AddressSanitizer adds padding to variables')
    for name in 'mt', 'st':
        theirs = symbols(dropin.library('apache', name))
        ours = symbols(dropin.library('ours', name))
        wrong = [(symbol, size, ours[symbol])
                 for symbol, size in theirs.items() if ours[symbol] != size]
        assert not wrong, (name, wrong)


def both_headers():
    dropin.need(dropin.APACHE_HEADERS + '/zookeeper/zookeeper.h')
    return (dropin.APACHE_HEADERS, dropin.OUR_HEADERS)


def test_header_layout():
    outputs = []
    for headers in both_headers():
        with dropin.Program(['abi.c'], headers,
                            flags=['-I' + dropin.COMPAT]) as program:
            outputs.append(subprocess.run(
                [program.path], stdout=subprocess.PIPE, text=True,
                check=True, timeout=60).stdout.splitlines())
    same('layout', *outputs)
    assert len(outputs[0]) > 250, len(outputs[0])


def prototypes(headers, flags):
    """What gcc says that the header declares."""
    folder = os.path.join(headers, 'zookeeper')
    source = ''.join('#include <zookeeper/%s>\n' % name for name in (
        'zookeeper.h', 'zookeeper_log.h'))
    with dropin.Scratch() as directory:
        path = os.path.join(directory, 'declared')
        subprocess.run(
            [dropin.compiler('gcc'), '-I' + headers, '-I' + folder, '-x', 'c',
             '-aux-info', path, '-fsyntax-only', '-'] + flags,
            input=source, text=True, check=True, timeout=60)
        with open(path) as lines:
            return {line.split('*/ ', 1)[1].strip() for line in lines
                    if line.startswith('/* ' + folder)}


def test_header_functions():
    for flags in ([], ['-DTHREADED']):
        theirs, ours = [prototypes(headers, flags)
                        for headers in both_headers()]
        # An empty pair of brackets says nothing about arguments.
        theirs = {line.replace('(/* ??? */)', '(void)') for line in theirs}
        assert len(theirs) > 290, len(theirs)
        assert not theirs - ours, theirs - ours


def test_header_compiles_alone():
    for name in sorted(os.listdir(dropin.OUR_HEADERS + '/zookeeper')):
        for language in ('c', 'c++'):
            subprocess.run(
                [dropin.compiler(), '-fsyntax-only', '-Wall', '-Wextra',
                 '-Werror', '-I' + dropin.OUR_HEADERS, '-x', language, '-'],
                input='#include <zookeeper/%s>\n' % name, text=True,
                check=True, timeout=60)


# ---- programs of ours ------------------------------------------------------

def compare_transcripts(sources, name, kind):
    """Apache's header and library; the same program with our library; a
    program of our header with our library, and with Apache's."""
    apache, ours = both_headers()
    with dropin.Program(sources, apache, name) as old, \
            dropin.Program(sources, ours, name) as new:
        expected = transcript(old, 'apache', kind)
        assert expected[-1] == 'exit status 0', expected[-5:]
        same('same program', expected, transcript(old, 'ours', kind))
        same('our header', expected, transcript(new, 'ours', kind))
        same("our header, Apache's library", expected,
             transcript(new, 'apache', kind))


def transcript(program, library, kind):
    with new_server(kind) as server:
        return dropin.transcript(program.path, library, server)


def test_every_function_corral():
    compare_transcripts(EVERY, 'mt', 'corral')


def test_every_function_apache():
    compare_transcripts(EVERY, 'mt', 'apache')


def test_st_corral():
    compare_transcripts(['every_st.c'], 'st', 'corral')


def test_st_apache():
    compare_transcripts(['every_st.c'], 'st', 'apache')


def test_st_descriptors_and_errno():
    apache, _ = both_headers()
    with dropin.Program(['event_loop_st.c'], apache, 'st') as program:
        expected = transcript(program, 'apache', 'corral')
        assert expected[-1] == 'exit status 0', expected
        same('event loop', expected, transcript(program, 'ours', 'corral'))


def compare_in_ensemble(kind):
    """Servers that go and come, and one without the others."""
    apache, _ = both_headers()
    # Apache's read-only servers serve local sessions only.
    option = {'config': 'readonlymode.enabled=true\n'} if kind == 'corral' \
        else {'config': 'localSessionsEnabled=true\n'
                        'localSessionsUpgradingEnabled=true\n',
              'args': ['-Dreadonlymode.enabled=true']}
    if kind == 'apache' and not apache_server.available():
        raise named_tests.Skip("Apache's server is not installed")
    outputs = []
    with dropin.Program(EVERY, apache) as program:
        for library in ('apache', 'ours'):
            with ensemble.Ensemble(servers=3, kind=kind,
                                   **option).running() as e:
                outputs.append(dropin.transcript(
                    program.path, library, dropin.Servers(e), ['ensemble']))
    assert outputs[0][-1] == 'exit status 0', outputs[0][-5:]
    same('in an ensemble', *outputs)


def test_ensemble_corral():
    compare_in_ensemble('corral')


def test_ensemble_apache():
    compare_in_ensemble('apache')


def test_only_ours():
    """What Apache's library does not do: see the program."""
    with dropin.Program(['only_ours.c'], dropin.OUR_HEADERS, link='ours',
                        flags=['-I' + dropin.COMPAT]) as program, \
            new_server('corral') as server:
        lines = dropin.transcript(program.path, 'ours', server)
        assert lines == ['ok', 'exit status 0'], lines


# ---- Debian's programs -----------------------------------------------------


def compare_cli(kind):
    need_debians('cli_mt')
    transcripts = []
    for library in ('apache', 'ours'):
        with new_server(kind) as server:
            transcripts.append(cli_session(library, server))
    assert len(transcripts[0]) > 100, transcripts[0]
    same('cli_mt', *transcripts)


def test_cli_corral():
    compare_cli('corral')


def test_cli_apache():
    compare_cli('apache')


def compare_load_gen(kind):
    need_debians('load_gen')
    outputs = []
    for library in ('apache', 'ours'):
        with new_server(kind) as server:
            lines = load_gen(library, server, '/load', '100', cycles=3)
            assert len(lines) > 12, lines
            # However far it came, all of it goes; then there is nothing.
            lines.append(load_gen(library, server, '/load', 'clean')[-1])
            lines += load_gen(library, server, '/load', 'clean')
            outputs.append(lines)
    same('load_gen', *outputs)


def test_load_gen_corral():
    compare_load_gen('corral')


def test_load_gen_apache():
    compare_load_gen('apache')


if __name__ == '__main__':
    named_tests.main(globals())
