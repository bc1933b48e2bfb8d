#!/usr/bin/env python3
"""The checkers of the recipes' fault runs, checked: histories made by hand that
break one promise each, look-alikes that break none; and the proxy, which must
cut where it says."""

import os
import socket
import sys
import threading

sys.dont_write_bytecode = True  # the sources may be read-only
HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, '..')]
from harness import named_tests  # noqa: E402
from harness.checks import wait_for  # noqa: E402
import recipes_check as check  # noqa: E402
import recipes_faults as faults  # noqa: E402
import recipes_proxy  # noqa: E402

OK, LATE, LOST = check.OK, check.TIMED_OUT, check.LOST
MS = 1000


class Hist:
    """Rows, by milliseconds."""

    def __init__(self):
        self.rows = []

    def row(self, at, worker, event, n=0, life=0, **more):
        self.rows.append(dict(t=at * MS, w=worker, i=life, n=n, e=event,
                              **more))
        return self

    def look(self, at, worker, held=True, n=0, until=None, life=0, **more):
        """Looked from at to until."""
        until = at if until is None else until
        return self.row(until, worker, 'look', n, life, a=at * MS,
                        b=until * MS, held=held, **more)

    def held(self, worker, start, end, token, kind='lock', n=0):
        """A claim as it should be."""
        self.row(start - 2, worker, 'ask', n, kind=kind)
        self.row(start - 1, worker, 'got', n, token=token)
        for at in range(start, end + 1, 5):
            self.look(at, worker, n=n)
        return self.row(end + 1, worker, 'release', n)

    def put(self, at, item, priority=100, code=OK, worker=9):
        self.row(at, worker, 'put', at, item=item, priority=priority)
        if code:
            self.row(at + 1, worker, 'is-put', at, item=item, code=code)
        return self

    def taken(self, at, worker, item, node, n=None):
        n = at if n is None else n
        self.row(at, worker, 'take', n)
        return self.row(at + 2, worker, 'taken', n, item=item, name=node)

    def finish(self, at, worker, item, code=OK, n=None):
        n = at if n is None else n
        self.row(at, worker, 'finish', n, item=item)
        if code:
            self.row(at + 1, worker, 'finished', n, item=item, code=code)
        return self

    def enter(self, at, worker, done=None, code=OK, number=1, n=0):
        self.row(at, worker, 'enter', n, round=number)
        if done is not None:
            self.row(done, worker, 'entered', n, round=number, code=code)
        return self

    def leave(self, at, worker, done=None, number=1, n=0):
        self.row(at, worker, 'leave', n, round=number)
        if done is not None:
            self.row(done, worker, 'left', n, round=number, code=OK)
        return self

    def add(self, at, worker, add, value=None, code=OK, took=1):
        self.row(at, worker, 'add', at, add=add)
        if value is not None or code != OK:
            self.row(at + took, worker, 'added', at, add=add, value=value,
                     code=code)
        return self

    def saw(self, at, worker, change, name='', data=''):
        return self.row(at, worker, 'saw', change=change, name=name, data=data)

    @property
    def sorted(self):
        return sorted(self.rows, key=lambda row: row['t'])


def found(findings, word):
    assert any(word in text for text in findings), (word, findings)


def nothing(findings):
    assert findings == [], findings


def claims(hist, leases=2):
    return check.check_claims(hist.sorted, leases)


# ---- claims

def test_a_lock_that_is_handed_on_is_fine():
    nothing(claims(Hist().held(0, 10, 30, 5).held(1, 40, 60, 7)))


def test_two_who_hold_a_lock_at_once_are_found():
    found(claims(Hist().held(0, 10, 30, 5).held(1, 20, 60, 7)),
          'held together')


def test_a_holder_who_slept_through_its_loss_is_no_second_one():
    # Looked at 30; what it last saw held may have been before the sleep.
    hist = Hist().held(0, 10, 25, 5).look(30, 0, until=90)
    nothing(claims(hist.look(91, 0, held=False).held(1, 40, 60, 7)))


def test_a_holder_who_still_believes_it_after_its_sleep_is_found():
    hist = Hist().held(0, 10, 25, 5).look(50, 0, until=51)
    found(claims(hist.held(1, 40, 60, 7)), 'held together')


def test_a_claim_that_comes_back_after_its_loss_is_found():
    hist = Hist().held(0, 10, 20, 5).look(30, 0, held=False).look(40, 0)
    found(claims(hist), 'held again')


def test_tokens_that_go_back_are_found():
    found(claims(Hist().held(0, 10, 30, 7).held(1, 40, 60, 5)),
          'smaller token')


def test_a_token_for_two_is_found():
    found(claims(Hist().held(0, 10, 30, 7).held(1, 40, 60, 7)), 'one token')


def test_no_token_is_found():
    found(claims(Hist().held(0, 10, 30, 0)), 'no token')


def test_a_claim_never_seen_held_says_nothing_of_the_order():
    hist = Hist().row(1, 0, 'ask', kind='lock').row(2, 0, 'got', token=9)
    nothing(claims(hist.look(3, 0, held=False).held(1, 10, 20, 5)))


def test_readers_share():
    nothing(claims(Hist().held(0, 10, 30, 5, 'read')
                   .held(1, 12, 25, 4, 'read').held(2, 40, 50, 6, 'write')))


def test_a_writer_among_readers_is_found():
    found(claims(Hist().held(0, 10, 30, 5, 'read')
                 .held(2, 20, 50, 6, 'write')), 'held together')


def test_a_reader_that_passes_an_earlier_writer_is_found():
    found(claims(Hist().held(0, 10, 30, 8, 'read')
                 .held(2, 40, 50, 6, 'write')), 'smaller token')


def test_as_many_leases_as_there_are_may_be_held():
    nothing(claims(Hist().held(0, 10, 30, 5, 'lease')
                   .held(1, 15, 40, 4, 'lease').held(2, 35, 50, 6, 'lease')))


def test_one_lease_too_many_is_found():
    found(claims(Hist().held(0, 10, 30, 5, 'lease').held(1, 15, 40, 4, 'lease')
                 .held(2, 20, 50, 6, 'lease')), '3 leases of 2')


def test_a_foreign_write_that_changes_nothing_for_its_reader_is_found():
    hist = Hist().held(0, 10, 30, 5).row(31, 0, 'foreign', token=7, version=3)
    found(claims(hist.look(32, 0)), 'after a write with token 7')


def test_a_foreign_write_that_ends_the_claim_is_fine():
    hist = Hist().held(0, 10, 30, 5).row(31, 0, 'foreign', token=7, version=3)
    nothing(claims(hist.look(32, 0, held=False)))


def test_writes_out_of_the_tokens_order_are_found():
    hist = Hist()
    for version, token in ((1, 5), (2, 7), (3, 6)):
        hist.row(version, token, 'wrote', code=OK, version=version,
                 token=token)
    found(claims(hist), 'token 6 written after token 7')


def test_a_write_of_a_former_holder_is_found():
    hist = Hist()
    for version, token in ((1, 5), (3, 7), (2, 5)):
        hist.row(version, token, 'plain', version=version, token=token)
    nothing(claims(hist))
    found(claims(hist.row(4, 5, 'plain', version=4, token=5)), 'former holder')


def test_one_version_for_two_writes_is_found():
    hist = Hist().row(1, 0, 'wrote', code=OK, version=1, token=5)
    found(claims(hist.row(2, 1, 'wrote', code=OK, version=1, token=6)),
          'written twice')


def test_a_refused_write_is_none():
    hist = Hist().row(1, 0, 'wrote', code=OK, version=1, token=7)
    nothing(claims(hist.row(2, 1, 'wrote', code='CORRAL_BAD_VERSION',
                            version=1, token=6)))


# ---- queues

def queue(hist, remaining=()):
    return check.check_queue(hist.sorted, list(remaining))


def three():
    return Hist().put(10, 'a').put(20, 'b').put(30, 'c')


def test_a_queue_in_order_is_fine():
    hist = three().taken(40, 0, 'a', 'n1').taken(41, 1, 'b', 'n2')
    nothing(queue(hist.finish(50, 0, 'a').finish(51, 1, 'b'),
                  [('n3', 'c')]))


def test_a_lost_item_is_found():
    hist = three().taken(40, 0, 'a', 'n1').finish(50, 0, 'a', LOST)
    found(queue(hist, [('n2', 'b'), ('n3', 'c')]), 'nobody finished it')


def test_an_item_whose_finish_was_not_answered_may_be_gone():
    hist = three().taken(40, 0, 'a', 'n1').finish(50, 0, 'a', None)
    nothing(queue(hist, [('n2', 'b'), ('n3', 'c')]))


def test_an_item_whose_put_was_not_answered_may_be_missing():
    nothing(queue(Hist().put(10, 'a', code=None)))


def test_an_item_finished_twice_is_found():
    hist = three().taken(40, 0, 'a', 'n1').finish(50, 0, 'a')
    hist.taken(60, 1, 'a', 'n1').finish(70, 1, 'a')
    found(queue(hist, [('n2', 'b'), ('n3', 'c')]), 'finished twice')


def test_an_item_given_back_and_finished_once_is_fine():
    hist = three().taken(40, 0, 'a', 'n1').row(50, 0, 'return', item='a')
    hist.taken(60, 1, 'a', 'n1').finish(70, 1, 'a')
    nothing(queue(hist, [('n2', 'b'), ('n3', 'c')]))


def test_an_item_that_is_finished_and_still_there_is_found():
    hist = three().taken(40, 0, 'a', 'n1').finish(50, 0, 'a')
    found(queue(hist, [('n1', 'a'), ('n2', 'b'), ('n3', 'c')]), 'still there')


def test_an_item_put_twice_is_found():
    hist = three().taken(40, 0, 'a', 'n1').finish(50, 0, 'a')
    found(queue(hist, [('n2', 'b'), ('n3', 'c'), ('n4', 'a')]),
          'there twice')


def test_an_item_from_nowhere_is_found():
    found(queue(three(), [('n1', 'a'), ('n2', 'b'), ('n3', 'c'),
                          ('n4', 'd')]), 'nobody put')


def test_an_item_taken_before_an_earlier_one_is_found():
    hist = three().taken(40, 0, 'b', 'n2').taken(60, 1, 'a', 'n1')
    hist.finish(70, 0, 'b').finish(71, 1, 'a')
    found(queue(hist, [('n3', 'c')]), 'b (priority 100) was taken')


def test_an_item_taken_while_the_earlier_one_is_being_taken_is_fine():
    hist = three().row(39, 1, 'take', 7).taken(40, 0, 'b', 'n2')
    hist.row(60, 1, 'taken', 7, item='a', name='n1')
    hist.finish(70, 0, 'b').finish(71, 1, 'a', n=7)
    nothing(queue(hist, [('n3', 'c')]))


def test_a_concurrent_worker_excuses_one_item_at_a_time():
    """Worker 1 takes and returns z twice, but has one ticket at a time."""
    def history(item, node):
        hist = three().put(1, 'z').row(40, 0, 'take', 7)
        hist.taken(41, 1, 'z', 'n0').taken(45, 1, 'z', 'n0')
        hist.row(50, 0, 'taken', 7, item=item, name=node)
        return hist.finish(60, 1, 'z')

    left = [('n1', 'a'), ('n2', 'b'), ('n3', 'c')]
    nothing(queue(history('b', 'n2'), left))
    found(queue(history('c', 'n3'), left), 'c (priority 100) was')
    # A lost reply can leave a second ticket behind.
    nothing(queue(history('c', 'n3').row(42, 1, 'state', state='connecting'),
                  left))


def test_tickets_excuse_an_item_only_for_a_limited_time():
    """Worker 1 is always taking an item when worker 0 skips a."""
    def history(later_ms):
        hist = three().put(1, 'z')
        for at, item, node in (40, 'b', 'n2'), (later_ms, 'c', 'n3'):
            hist.taken(at - 1, 1, 'z', 'n0').taken(at, 0, item, node)
            hist.finish(at + 10, 0, item)
        return hist

    left = [('n0', 'z'), ('n1', 'a')]
    nothing(queue(history(1000), left))
    found(queue(history(9000), left), 'c (priority 100) was')
    nothing(queue(history(9000).row(50, -1, 'x-server'), left))


def test_one_unknown_take_excuses_one_item_only():
    hist = three().row(39, 1, 'take', 7)  # and never heard of again
    hist.taken(40, 0, 'c', 'n3').finish(70, 0, 'c')
    found(queue(hist, [('n1', 'a'), ('n2', 'b')]), 'c (priority 100) was')
    hist = three().row(39, 1, 'take', 7)
    hist.taken(40, 0, 'b', 'n2').finish(70, 0, 'b')
    nothing(queue(hist, [('n1', 'a'), ('n3', 'c')]))


def test_a_take_in_the_lost_state_excuses_no_item():
    def history(lost_ms):
        hist = three().row(lost_ms, 1, 'state', state='lost')
        hist.row(35, 1, 'take', 7).row(39, 1, 'not-taken', 7, code=LOST)
        return hist.taken(40, 0, 'b', 'n2').finish(70, 0, 'b')

    left = [('n1', 'a'), ('n3', 'c')]
    nothing(queue(history(37), left))
    found(queue(history(33), left), 'b (priority 100) was')


def test_a_take_in_vain_at_a_stopped_server_may_have_marked_one():
    hist = three().row(35, 1, 'take', 7)
    hist.row(39, 1, 'not-taken', 7, code=LATE)
    hist.row(36, -1, 'x-server').row(1500, -1, 'x-server-back')
    hist.taken(900, 0, 'b', 'n2').finish(910, 0, 'b')
    nothing(queue(hist, [('n1', 'a'), ('n3', 'c')]))


def test_a_take_in_vain_behind_a_silent_connection_may_have_marked_one():
    hist = three().row(35, 1, 'take', 7)
    hist.row(39, 1, 'not-taken', 7, code=LATE)
    hist.row(800, 1, 'state', state='connecting')
    hist.taken(1900, 0, 'b', 'n2').finish(1910, 0, 'b')
    nothing(queue(hist, [('n1', 'a'), ('n3', 'c')]))


def test_a_take_in_vain_marks_nothing_else():
    hist = three().row(35, 1, 'take', 7)
    hist.row(39, 1, 'not-taken', 7, code=LATE)
    hist.taken(1900, 0, 'b', 'n2').finish(1910, 0, 'b')
    found(queue(hist, [('n1', 'a'), ('n3', 'c')]), 'b (priority 100) was')


def test_a_lesser_priority_taken_first_is_found():
    hist = Hist().put(10, 'a', 50).put(20, 'b', 150)
    hist.taken(40, 0, 'b', 'n2').finish(50, 0, 'b')
    found(queue(hist, [('n1', 'a')]), 'b (priority 150) was taken')


def test_a_greater_priority_may_pass():
    hist = Hist().put(10, 'a', 100).put(20, 'b', 50)
    hist.taken(40, 0, 'b', 'n2').finish(50, 0, 'b')
    nothing(queue(hist, [('n1', 'a')]))


def late():
    """b is taken long after a better one came."""
    hist = Hist().put(10, 'b', 150).put(20, 'a', 50)
    return hist.taken(900, 0, 'b', 'n2').finish(910, 0, 'b')


def test_a_better_priority_that_came_later_is_seen_in_time():
    found(queue(late(), [('n1', 'a')]), 'b (priority 150) was taken')


def test_a_server_may_be_behind_after_a_fault():
    hist = late().row(15, -1, 'x-server').row(30, -1, 'x-server-back')
    nothing(queue(hist, [('n1', 'a')]))


def test_a_better_priority_that_has_just_come_may_be_unknown():
    hist = Hist().put(10, 'b', 150).put(20, 'a', 50)
    hist.taken(200, 0, 'b', 'n2').finish(210, 0, 'b')
    nothing(queue(hist, [('n1', 'a')]))


def test_two_who_have_one_item_at_once_are_found():
    hist = three().taken(40, 0, 'a', 'n1').taken(41, 1, 'a', 'n1')
    for at in (50, 55, 60):
        hist.look(at, 0, n=40, item='a').look(at + 1, 1, n=41, item='a')
    hist.finish(70, 0, 'a')
    found(queue(hist, [('n2', 'b'), ('n3', 'c')]), 'taken together')


# ---- barriers

def test_a_barrier_passed_before_it_is_lifted_is_found():
    hist = Hist().row(10, 1, 'passed', round=3, code=OK)
    found(check.check_barrier(hist.row(20, 0, 'lift', round=3).sorted),
          'which stands')


def test_a_barrier_passed_while_it_is_lifted_is_fine():
    hist = Hist().row(10, 0, 'lift', round=3)
    hist.row(11, 1, 'passed', round=3, code=OK)
    nothing(check.check_barrier(
        hist.row(12, 2, 'passed', round=4, code=LATE).sorted))


def double(hist, count=3):
    return check.check_double(hist.sorted, count)


def together():
    return Hist().enter(10, 0, 33).enter(20, 1, 31).enter(30, 2, 32)


def test_all_in_and_all_out_is_fine():
    nothing(double(together().leave(40, 0, 45).leave(41, 1, 46)
                   .leave(42, 2, 45)))


def test_one_let_in_before_the_others_came_is_found():
    found(double(Hist().enter(10, 0, 25).enter(20, 1, 26).enter(30, 2, 32)),
          '2 of 3 had come')


def test_one_sent_away_when_all_were_in_is_found():
    found(double(Hist().enter(10, 0, 33).enter(20, 1, 31)
                 .enter(30, 2, 32, LATE)), '2 of 3 had come')


def test_one_who_died_at_the_door_counts():
    nothing(double(Hist().enter(10, 0, 33).enter(20, 1, 31).enter(30, 2)))


def test_all_sent_away_is_fine():
    nothing(double(Hist().enter(10, 0, 33, LATE).enter(20, 1, 31, LATE)))


def test_one_let_out_while_another_one_is_in_is_found():
    found(double(together().leave(40, 0, 45).leave(41, 1, 46)
                 .leave(50, 2, 51)), 'was let out')


def test_one_who_died_inside_is_not_waited_for():
    nothing(double(together().row(38, 2, 'x-kill').leave(40, 0, 45)
                   .leave(41, 1, 46)))


# ---- membership

def test_a_group_that_all_see_is_fine():
    hist = Hist()
    for worker in (0, 1):
        hist.row(1, worker, 'watching').saw(2, worker, 'joined', 'w0', 'x')
        hist.saw(3, worker, 'joined', 'w1', 'y').saw(4, worker, 'known')
        hist.saw(5, worker, 'left', 'w1').saw(6, worker, 'changed', 'w0', 'z')
    nothing(check.check_group(hist.sorted))
    assert check.group_differences(hist.sorted, [0, 1], {'w0': 'z'}) is None


def test_a_dead_member_in_the_tree_is_found():
    assert 'in the tree' in check.group_differences([], [0], {'w0': '',
                                                             'w2': ''})


def test_a_watcher_with_an_old_picture_is_found():
    hist = Hist().row(1, 0, 'watching').saw(2, 0, 'joined', 'w0', 'x')
    hist.saw(3, 0, 'joined', 'w2', 'y').saw(4, 0, 'known')
    assert 'worker 0 sees' in check.group_differences(
        hist.sorted, [0], {'w0': 'x'})


def test_a_watcher_with_old_data_is_found():
    hist = Hist().row(1, 0, 'watching').saw(2, 0, 'joined', 'w0', 'x')
    assert 'worker 0 sees' in check.group_differences(
        hist.saw(4, 0, 'known').sorted, [0], {'w0': 'z'})


def test_one_who_joins_twice_is_found():
    hist = Hist().row(1, 0, 'watching').saw(2, 0, 'joined', 'w0', 'x')
    found(check.check_group(hist.saw(3, 0, 'joined', 'w0', 'x').sorted),
          'was there')


def test_one_who_leaves_and_was_not_there_is_found():
    hist = Hist().row(1, 0, 'watching').saw(2, 0, 'left', 'w0')
    found(check.check_group(hist.sorted), 'was not there')


# ---- counter

def test_a_counter_with_all_additions_is_fine():
    hist = Hist().add(10, 0, 5, 5).add(20, 1, 3, 8).add(30, 2, 0, 8)
    nothing(check.check_counter(hist.sorted, 8))


def test_an_unknown_addition_may_count_or_not():
    hist = Hist().add(10, 0, 5, 5).add(20, 1, 3).add(
        25, 2, 7, code='CORRAL_CONNECTION_LOSS')
    for final in (5, 8, 12, 15):
        nothing(check.check_counter(hist.sorted, final))
    for final in (4, 6, 20):
        assert check.check_counter(hist.sorted, final), final


def test_an_addition_that_counted_twice_is_found():
    hist = Hist().add(10, 0, 5, 5).add(20, 1, 3, 11)
    found(check.check_counter(hist.sorted, 11), '3 more than is known')


def test_a_lost_addition_is_found():
    hist = Hist().add(10, 0, 5, 5).add(20, 1, 3, 3)
    found(check.check_counter(hist.sorted, 3), 'counted already')
    found(check.check_counter(hist.sorted, 3), 'and was at 5')


def test_a_counter_that_goes_back_in_time_is_found():
    hist = Hist().add(10, 0, 5, 8, took=1).add(20, 1, 3, 3)
    found(check.check_counter(hist.sorted, 8), 'had been told 8')


# ---- cache

def test_a_cache_that_lacks_has_more_or_is_old_is_found():
    tree = {'': ['', 0, 1, 1], '/a': ['x', 2, 3, 9]}
    assert check.cache_difference('w', dict(tree), tree) is None
    for wrong in ({'': ['', 0, 1, 1]}, dict(tree, **{'/b': ['', 0, 4, 4]}),
                  dict(tree, **{'/a': ['x', 1, 3, 8]})):
        assert 'w has' in check.cache_difference('w', wrong, tree)


# ---- the proxy and the schedule

class Echo:
    """A server that answers each byte with it, and keeps what it had."""

    def __init__(self):
        self.listener = socket.create_server(('127.0.0.1', 0))
        self.had = []
        threading.Thread(target=self.run, daemon=True).start()

    def run(self):
        while True:
            try:
                connection, _ = self.listener.accept()
            except OSError:
                return
            got = bytearray()
            self.had.append((got, threading.Event()))
            threading.Thread(target=self.serve, daemon=True,
                             args=(connection,) + self.had[-1]).start()

    @staticmethod
    def serve(connection, got, ended):
        try:
            while True:
                data = connection.recv(100)
                if not data:
                    break
                got += data
                connection.sendall(data)
        except OSError:
            pass
        connection.close()
        ended.set()


class Scene:
    def __enter__(self):
        self.echo = Echo()
        self.proxy = recipes_proxy.Proxy()
        self.door = self.proxy.door([self.echo.listener.getsockname()])
        return self

    def __exit__(self, *_):
        self.proxy.close()
        self.echo.listener.shutdown(socket.SHUT_RDWR)  # ends accept()
        self.echo.listener.close()

    def connect(self):
        port = int(self.door.hosts.rpartition(':')[2])
        client = socket.create_connection(('127.0.0.1', port), 5)
        client.settimeout(5)
        return client


def read_all(client):
    data = b''
    while True:
        part = client.recv(100)
        if not part:
            return data
        data += part


def test_a_cut_lets_so_many_bytes_up_and_no_more():
    with Scene() as scene:
        for count, after in enumerate((0, 1, 7, 19, 20), 1):
            scene.door.plan([recipes_proxy.Cut('up', after, 'fin')])
            client = scene.connect()
            client.sendall(b'x' * 20)
            read_all(client)
            client.close()
            got, ended = last_of(scene, count)
            assert ended.wait(5) and len(got) == after, (after, got)
        assert len(scene.door.done) == 5, scene.door.done


def test_a_cut_lets_so_many_bytes_down_and_no_more():
    with Scene() as scene:
        for after in (0, 1, 7, 20):
            scene.door.plan([recipes_proxy.Cut('down', after, 'fin')])
            client = scene.connect()
            client.sendall(b'x' * 20)
            assert read_all(client) == b'x' * after
            client.close()


def test_a_reset_is_told_to_both():
    with Scene() as scene:
        scene.door.plan([recipes_proxy.Cut('up', 3, 'rst')])
        client = scene.connect()
        try:
            client.sendall(b'x' * 20)
            read_all(client)
            raise AssertionError('no reset')
        except ConnectionError:
            assert last_of(scene, 1)[1].wait(5)


def last_of(scene, count):
    """What the server had on the last of so many connections."""
    wait_for(lambda: len(scene.echo.had) == count, 'a connection')
    return scene.echo.had[-1]


def silent(client):
    client.settimeout(0.1)
    try:
        return not client.recv(1) and False
    except socket.timeout:
        return True


def test_in_a_hole_nobody_hears_and_nobody_is_told():
    with Scene() as scene:
        client = scene.connect()
        client.sendall(b'x')
        assert client.recv(1) == b'x'
        scene.door.cut_now('hole')
        client.sendall(b'y')
        assert silent(client)
        got, ended = last_of(scene, 1)
        assert bytes(got) == b'x' and not ended.is_set()


def test_mute_is_only_one_direction():
    with Scene() as scene:
        client = scene.connect()
        client.sendall(b'x')
        assert client.recv(1) == b'x'
        scene.door.cut_now('mute')
        client.sendall(b'y')
        assert silent(client)
        wait_for(lambda: bytes(last_of(scene, 1)[0]) == b'xy', 'the byte')


def test_new_connections_are_refused_for_a_while():
    with Scene() as scene:
        scene.door.refuse('fin', 60)
        assert scene.connect().recv(1) == b''
        scene.door.mend()
        client = scene.connect()
        client.sendall(b'x')
        assert client.recv(1) == b'x'


def test_every_point_is_cut_at_in_turn():
    for recipe in faults.SPANS:
        every = faults.points(recipe)
        turns = -(-len(every) // (faults.WORKERS * faults.PLANNED_CUTS))
        reached = {(cut.direction, cut.after) for turn in range(7, 7 + turns)
                   for cuts in faults.planned_cuts(recipes_proxy.Cut, 1,
                                                   recipe, turn)
                   for cut in cuts}
        assert reached == set(every), recipe


def test_a_seed_draws_the_same_faults_again():
    assert faults.draw('1 2', 'corral', 2) == faults.draw('1 2', 'corral', 2)
    assert faults.draw('1 2', 'corral', 2) != faults.draw('1 3', 'corral', 2)


if __name__ == '__main__':
    named_tests.main(globals())
