#!/usr/bin/env python3
"""The checkers of the chaos runs, checked: by hand-made histories that break
one promise each and look-alikes that break none, by histories of a model with a
deliberate bug, and the two judgements of a register against each other and
against brute force.

    test_checkers.py [--long]"""

import itertools
import os
import random
import sys
import tempfile

sys.dont_write_bytecode = True  # the sources may be read-only
sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import argparse  # noqa: E402
import checkers  # noqa: E402
import checkers_cases_session  # noqa: E402
import checkers_linear  # noqa: E402
from checkers_cases import CASES, Hist, REG, made  # noqa: E402
import history  # noqa: E402
import history_model  # noqa: E402


def hand_made():
    assert checkers_cases_session  # whose import adds to CASES
    for function, checker, strict in CASES:
        case = function()
        h, end = case if isinstance(case, tuple) else (case, None)
        h.rows.sort(key=lambda row: row[history.RET])
        found = h.check(end, strict)
        if checker is None:
            assert not found, (function.__name__, found)
        else:
            assert any(text.startswith(checker + ':') for text in found), \
                (function.__name__, found)
    return len(CASES)


# Which checker must find which bug of the model.
FOUND_BY = {
    'stale_sync': 'real time', 'lost_write': 'register',
    'expectation_ignored': 'register', 'false_refusal': 'register',
    'server_behind_client': 'zxid', 'watch_after_data': 'watch',
    'watch_twice': 'watch', 'number_again': 'sequence',
    'ephemeral_stays': 'ephemeral', 'ephemeral_vanishes': 'ephemeral',
    'half_multi': 'multi', 'middle_of_pipeline': 'pipeline',
    'stray_after_move': 'pipeline', 'tree_differs': 'trees',
    'unique_vanishes': 'lost', 'recursive_event_lost': 'recursive watch',
    'recursive_order': 'recursive watch', 'two_holders': 'lock',
    'early_expiry': 'session', 'own_write_unseen': 'register',
    'wrong_value': 'register', 'answered_not_done': 'register',
    'session_again': 'session', 'zxid_of_future': 'zxid',
}


def model(seeds, actions):
    """Correct worlds are found correct, each bug is found in most worlds."""
    for seed in range(seeds * 3):
        rows, end, _ = history_model.Model(seed, None, actions).run()
        for strict in (True, False):
            found = checkers.check_rows([[list(r) for r in rows]], end,
                                        strict)[0]
            assert not found, ('a correct world', seed, found[:5])
    worlds = 0
    assert set(FOUND_BY) == set(history_model.BUGS)
    for bug, checker in FOUND_BY.items():
        struck = found = 0
        for seed in range(seeds):
            rows, end, hits = history_model.Model(seed, bug, actions).run()
            struck += hits > 0
            found += hits > 0 and any(
                text.startswith(checker + ':')
                for text in checkers.check_rows([rows], end)[0])
        assert struck >= seeds / 2, (bug, 'struck only', struck)
        assert found >= struck * 0.6, (bug, struck, found)
        worlds += seeds
    return worlds + seeds * 3


def brute_force(ops):
    """Whether some order of all known and some of the unknown explains them."""
    known = [op for op in ops if op.status is not None]
    unknown = [op for op in ops if op.status is None]
    for size in range(len(unknown) + 1):
        for chosen in itertools.combinations(unknown, size):
            for order in itertools.permutations(known + list(chosen)):
                if explains(order):
                    return True
    return False


def explains(order):
    state = (-1, None)
    latest_inv = -1
    for op in order:
        if op.ret < latest_inv:
            return False
        latest_inv = max(latest_inv, op.inv)
        state = checkers_linear.apply(op, state)
        if state is None:
            return False
    return True


def random_ops(rng):
    """A few operations; with luck there is an order that explains them."""
    ops = [checkers_linear.Op(0, 2, 'create', 'v0', -1, 0, 0, 1, 1, 0, True,
                              '0.a')]
    versions = rng.randint(1, 3)
    for number in range(rng.randint(2, 5)):
        inv = rng.randint(1, 20)
        ret = inv + rng.randint(1, 12)
        kind = rng.choice(('set', 'set', 'cas', 'refused', 'read', 'unknown'))
        version = rng.randint(0, versions)
        value, expected, status = 'x%d' % number, -1, 0
        if kind == 'read':
            ops.append(checkers_linear.Op(
                inv, ret, 'read', 'v0' if version == 0 else
                'x%d' % rng.randrange(5), -1, 0, version, version + 1,
                version + 1, 0, True, '0.b'))
            continue
        if kind in ('cas', 'refused'):
            expected = version
        version = version + 1 if kind == 'cas' else max(1, version)
        if kind == 'refused':
            status = -103
        if kind == 'unknown':
            status, ret = None, float('inf')
            expected = rng.choice((-1, version))
        known = status == 0
        ops.append(checkers_linear.Op(
            inv, ret, 'set', value, expected, status,
            version if known else None, version + 1 if known else None,
            None, 0, True, '0.c'))
    return ops


def against_brute_force(count):
    """The search is right. What the order of versions tells is right when it
    tells something; and it misses little of what the search finds."""
    rng = random.Random(7)
    good = missed = wrong = 0
    for _ in range(count):
        ops = random_ops(rng)
        truth = brute_force(ops)
        assert (checkers_linear.linearizable(ops) is None) == truth, ops
        context = checkers.Context(False)
        judgement = checkers_linear.Judgement(context, REG, list(ops))
        judgement.run()
        if truth:
            good += 1
            assert not context.violations, (ops, context.violations)
            assert checkers_linear.linearizable(
                judgement.explained()) is None, ops
        else:
            wrong += 1
            missed += not context.violations
    assert good > count / 20, good
    assert missed <= wrong / 10, (missed, wrong)
    return good, count - good


def files():
    """A history on disk, whole and broken off."""
    with tempfile.TemporaryDirectory(prefix='chaos-test-') as directory:
        path = os.path.join(directory, 'history-0.jsonl')
        writer = history.Writer(path, 0)
        for row in made().rows:
            writer.row(*row)
        writer.end()
        found, counts = checkers.check(directory)
        assert not found and counts['unfinished histories'] == 0, found
        with open(path) as file:
            lines = file.read().splitlines(True)
        # The write of v1 was sent by a client that was killed.
        with open(path, 'w') as file:
            file.writelines(lines[:2] + [lines[2][:30]])
        with open(os.path.join(directory, 'history-1.jsonl'), 'w') as file:
            file.writelines([lines[0].replace('"process": 0', '"process": 1')])
            reader = history.Writer(file.name, 1)
            reader.row(*Hist().get('1.b', 50, 60, '0.a:2', 1, 2, 2).rows[0])
            reader.end()
        found, counts = checkers.check(directory)
        assert not found and counts['unfinished histories'] == 1, found


def stands_still():
    """A guard that comes back after it was judged: its line stood still."""
    run = checkers.Run()
    h = Hist().create('0.a', 10, 20, '0 none', 1, path='/c/guard/0')
    h.set('0.a', 30, 40, '9 0.a:1', 1, 10, 0, path='/c/guard/0')
    run.feed(h.rows[0])
    run.sweep(float('inf'))
    run.feed(h.rows[1])
    found, _ = run.finish(None)
    assert len(found) == 1 and 'left alone' in found[0], found


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument('--long', action='store_true')
    args = parser.parse_args()
    cases = hand_made()
    files()
    stands_still()
    good, wrong = against_brute_force(20000 if args.long else 1500)
    worlds = model(40 if args.long else 3, 3000 if args.long else 1500)
    print('%d hand-made histories, %d small ones against brute force (%d of '
          'them linearizable), %d worlds: all judged right' % (
              cases, good + wrong, good, worlds))
    return 0


if __name__ == '__main__':
    sys.exit(main())
