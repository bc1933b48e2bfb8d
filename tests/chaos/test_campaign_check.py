#!/usr/bin/env python3
"""The checks of recipe_campaign.py accept correct histories and reject wrong
ones. test_recipes_check.py covers the checks of queues and barriers."""

import os
import sys
from typing import Any, List

sys.dont_write_bytecode = True  # the sources may be read-only
HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, '..')]
import campaign_check as check  # noqa: E402
from harness import named_tests  # noqa: E402
from harness.checks import equal  # noqa: E402
from recipes_check import LOST, OK, Row  # noqa: E402


def event(ms: int, worker: int, what: str, **fields: Any) -> List[Row]:
    return [{'t': ms * 1000, 'w': worker, 'i': 0, 'n': 1, 'e': what, **fields}]


def history(*parts: List[Row]) -> List[Row]:
    return sorted(sum(parts, []), key=lambda row: row['t'])


def look(ms: int, worker: int, held: bool, lock: int = 0) -> List[Row]:
    return event(ms, worker, 'look', lock=lock, a=ms * 1000, b=ms * 1000,
                 held=held)


def hold(worker: int, start: int, end: int, token: int,
         lock: int = 0) -> List[Row]:
    """Returns the events of a holder with a session timeout of 4 s."""
    return (event(0, worker, 'ask', lock=lock, kind='lock') +
            event(start, worker, 'got', lock=lock, token=token, timeout=4000) +
            look(start, worker, True, lock) + look(end, worker, True, lock))


def lost(ms: int, worker: int) -> List[Row]:
    return event(ms, worker, 'lost', lock=0, code=LOST)


def handover(successor_ms: int, *more: List[Row]) -> List[Row]:
    """Worker 0 is told of its loss at 5 s, and worker 1 is its successor."""
    return history(hold(0, 10, 2000, 1), lost(5000, 0),
                   hold(1, successor_ms, 9000, 2), *more)


def margin_findings(rows: List[Row], required: float = 0.25) -> int:
    return len(check.check_margins(check.read_losses(rows, required),
                                   required))


def test_overlapping_holders_are_rejected() -> None:
    first = hold(0, 10, 2000, 1)
    equal(check.check_holders(history(first, hold(1, 2001, 3000, 2))), [])
    assert check.check_holders(history(first, hold(1, 1999, 3000, 2)))


def test_holders_of_different_locks_may_overlap() -> None:
    equal(check.check_holders(history(hold(0, 10, 2000, 2),
                                      hold(1, 20, 2000, 1, lock=1))), [])


def test_a_decreasing_fencing_token_is_rejected() -> None:
    assert check.check_holders(history(hold(0, 10, 20, 2), hold(1, 30, 40, 1)))


def test_lock_loss_margin_is_a_fraction_of_the_session_timeout() -> None:
    equal([loss.margin for loss in check.read_losses(handover(7000))], [0.5])
    equal(margin_findings(handover(6000)), 0)
    equal(margin_findings(handover(5999)), 1)


def test_lock_loss_reported_after_the_next_grant_is_rejected() -> None:
    equal(margin_findings(handover(5001), required=0), 0)
    equal(margin_findings(handover(4999), required=0), 1)


def test_late_loss_report_is_rejected_even_if_the_session_survives() -> None:
    rows = handover(5200, event(5100, 0, 'state', lock=0, state='connected'))
    assert check.read_losses(rows)[0].survived
    equal(margin_findings(rows), 1)


def test_a_successor_needs_a_loss_report_or_an_earlier_kill() -> None:
    def findings(*more: List[Row]) -> int:
        return len(check.check_successors_are_announced(history(
            hold(0, 10, 2000, 1), hold(1, 6000, 9000, 2), *more)))

    equal(findings(), 1)
    equal(findings(lost(5000, 0)), 0)
    equal(findings(lost(5000, 1)), 1)
    equal(findings(event(5999, 0, 'x-kill')), 0)
    equal(findings(event(6001, 0, 'x-kill')), 1)


def test_only_a_pause_of_the_holder_excuses_a_late_lock_loss_report() -> None:
    def paused(worker: int, start_ms: int, end_ms: int) -> int:
        return margin_findings(handover(
            4000, event(start_ms, worker, 'x-pause'),
            event(end_ms, worker, 'x-resume')))

    equal(paused(0, 1000, 4100), 0)
    equal(paused(1, 1000, 4100), 1)
    equal(paused(0, 1000, 1500), 1)
    equal(paused(0, 3500, 4990), 1)  # The report was due before the pause.
    equal(paused(0, 1000, 3900), 1)  # The report came long after the pause.
    equal(paused(0, 2400, 2500), 1)
    equal(margin_findings(handover(
        4000, event(1000, 0, 'x-pause'), event(3500, 0, 'x-resume'),
        event(3600, 0, 'x-pause'), event(4900, 0, 'x-resume'))), 0)


def test_holding_a_lost_lock_after_a_pause_is_rejected() -> None:
    resume = event(4990, 0, 'x-resume')
    equal(check.check_holders(handover(4000, resume, look(4991, 0, False))),
          [])
    assert check.check_holders(handover(4000, resume, look(4991, 0, True)))


def test_lock_loss_without_a_callback_is_rejected() -> None:
    rows = hold(0, 10, 20, 1) + look(30, 0, False) + \
        event(2000, 0, 'ask', lock=0, n=2)
    equal(check.check_losses_are_reported(history(rows, lost(31, 0))), [])
    assert check.check_losses_are_reported(history(rows))


def test_any_lock_loss_during_leader_kills_is_rejected() -> None:
    equal(check.check_nothing_is_lost(hold(0, 10, 20, 1)), [])
    assert check.check_nothing_is_lost(handover(9000))
    assert check.check_nothing_is_lost(
        event(10, 0, 'failed', lock=0, code=LOST))


def departure_findings(*more: List[Row]) -> int:
    """Worker 1 sees worker 0 join at 20 ms and leave at 5 s."""
    return len(check.check_departures(history(
        event(10, 0, 'join', data='a'), event(15, 0, 'standing', code=OK),
        event(20, 1, 'saw', change='joined', name='w0', data='a'),
        event(5000, 1, 'saw', change='left', name='w0', data=''), *more)))


def test_group_member_must_learn_of_its_removal_before_watchers_do() -> None:
    equal(departure_findings(), 1)
    equal(departure_findings(event(5001, 0, 'standing', code=LOST)), 1)
    equal(departure_findings(event(4999, 0, 'standing', code=LOST)), 0)
    for excuse in 'leave', 'x-kill', 'x-pause':
        equal(departure_findings(event(100, 0, excuse)), 0, excuse)


def test_a_lagging_watcher_may_see_a_member_leave_after_it_rejoined() -> None:
    rejoin = history(event(100, 0, 'leave'), event(200, 0, 'join', data='b'),
                     event(210, 0, 'standing', code=OK))
    equal(departure_findings(rejoin), 0)
    equal(departure_findings(rejoin, event(
        300, 1, 'saw', change='changed', name='w0', data='b')), 1)


def test_a_run_without_faults_or_progress_is_rejected() -> None:
    equal(check.check_run_was_meaningful(1, {'queue': 1, 'lock': 1}), [])
    assert check.check_run_was_meaningful(0, {'queue': 1, 'lock': 1})
    assert check.check_run_was_meaningful(1, {'queue': 0, 'lock': 1})
    equal(check.count_successes('queue', history(
        event(1, 0, 'finished', code=OK), event(2, 0, 'finished', code=LOST),
        event(3, 0, 'is-put', code=OK))), 1)


if __name__ == '__main__':
    named_tests.main(globals())
