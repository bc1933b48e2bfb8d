#!/usr/bin/env python3
"""Tests of long queues in the C client: the requests, notifications and bytes
that a take costs, and the order of the items when the consumer's sorted view
of the queue misses events. A consumer keeps such a view only if the server
cannot return the front of the queue, so the proxy hides those operations in
most cases.

A "take" is a call that waits for the next item and locks that item."""

import contextlib
import math
import time
from typing import Iterator, List, Tuple

from kazoo.security import make_acl, make_digest_acl

from harness import claim_servers, named_tests
from harness.checks import equal, wait_for
from harness.kazoo_client import Kazoo
from harness.queue_consumers import (ADD_WATCH, CHILDREN_PAGE,
                                     CHILDREN_SAMPLE, REMOVE_WATCHES,
                                     UNLOCKED_ENTRIES, Consumer, consumer,
                                     fill)
from harness.recipe_servers import (OK, TIMEOUT, Address, check, children,
                                    on_each)

LONG = 300  # enough items for a consumer to subscribe
GET_ACL = 6


def create_large_group(zk: Kazoo, path: str) -> None:
    """Creates enough members for a subscriber to use a recursive watch."""
    with zk.transaction() as transaction:
        transaction.create(path)
        for number in range(40):
            transaction.create('%s/%d' % (path, number))


def items(first: int, end: int) -> List[str]:
    return ['item%d' % number for number in range(first, end)]


@on_each
def test_put_and_take_cost_is_independent_of_queue_length(
        address: Address, zk: Kazoo, path: str) -> None:
    cycles = 20
    for length in LONG, 20 * LONG:
        queue = '%s/%d' % (path, length)
        fill(address, queue, length)
        with consumer(address, queue) as c:
            c.put('first')
            c.subscribe()
            before, acl_reads = c.traffic(), c.proxy.requests[GET_ACL]
            started = time.monotonic()
            for number in range(cycles):
                c.put('new', 50 + 100 * (number % 2))
                equal(c.consume(), ['item%d' % (2 + number // 2)]
                      if number % 2 else ['new'])
            cost = c.traffic() - before
            # On ZooKeeper, puts read the queue's ACL again once a second.
            cost['requests'] -= min(c.proxy.requests[GET_ACL] - acl_reads,
                                    math.ceil(time.monotonic() - started))
        # traffic() itself sends one request.
        check(cost['requests'] <= 7 * cycles + 1, str(cost))
        check(cost['notifications'] <= 3 * cycles, str(cost))
        check(cost['bytes'] <= 1200 * cycles, str(cost))


@on_each
def test_no_persistent_watch_is_added_for_a_single_take_or_a_short_queue(
        address: Address, zk: Kazoo, path: str) -> None:
    for length, takes in (LONG, 1), (20, 20):
        queue = '%s/%d' % (path, length)
        fill(address, queue, length)
        with consumer(address, queue) as c:
            equal(c.consume(takes), items(0, takes))
            equal(c.proxy.requests[ADD_WATCH], 0, 'addWatch requests')


@on_each
def test_consumer_in_a_chroot_sees_changes_by_kazoo(
        address: Address, zk: Kazoo, path: str) -> None:
    fill(address, path + '/queue', LONG)
    entries = path + '/queue/entries'
    theirs = zk.LockingQueue(path + '/queue')
    with consumer(address, '/queue', chroot=path) as c:
        c.subscribe()
        theirs.put(b'urgent', 1)
        equal(c.consume(), ['urgent'])
        equal(theirs.get(5), b'item2')
        equal(c.consume(), ['item3'])
        check(theirs.release(), 'kazoo could not release the item')
        equal(c.consume(), ['item2'])
        equal(theirs.get(5), b'item4')
        check(theirs.consume(), 'kazoo could not consume the item')
        zk.create(entries + '/a/entry-000-0000000000', makepath=True)
        zk.set(entries + '/a', b'not an item')
        equal(c.consume(2), items(5, 7))
        equal(c.proxy.requests[ADD_WATCH], 1, 'addWatch requests')


@on_each
def test_an_urgent_item_added_during_a_disconnection_is_taken_first(
        address: Address, zk: Kazoo, path: str) -> None:
    fill(address, path, LONG)
    with consumer(address, path) as c:
        c.subscribe()
        c.proxy.refuse()
        c.client.wait_for(lambda: 'connecting' in c.client.states,
                          'a lost connection')
        zk.LockingQueue(path).put(b'urgent', 1)
        c.proxy.allow()
        equal(c.consume(4), ['urgent'] + items(2, 5))
        equal(c.proxy.requests[ADD_WATCH], 2, 'addWatch requests')


@on_each
def test_consumer_detects_missed_watch_events(
        address: Address, zk: Kazoo, path: str) -> None:
    """One creation and one deletion leave the number of entries unchanged."""
    fill(address, path, LONG)
    with consumer(address, path) as c:
        c.subscribe()
        c.traffic()
        c.proxy.drops_notifications = True
        zk.LockingQueue(path).put(b'urgent', 1)
        zk.delete(path + '/entries/' + children(zk, path + '/entries')[-1])
        c.traffic()
        c.proxy.drops_notifications = False
        equal(c.consume(2), ['urgent', 'item2'])


@on_each
def test_watching_consumer_respects_acl_changes(
        address: Address, zk: Kazoo, path: str) -> None:
    fill(address, path, LONG)
    everyone = [make_acl('world', 'anyone', all=True)]
    unreadable = [make_acl('world', 'anyone', admin=True),
                  make_digest_acl('other', 'secret', all=True)]
    with consumer(address, path) as c:
        c.subscribe()
        hidden = zk.create(path + '/entries/entry-001-', b'hidden',
                           acl=unreadable, sequence=True)
        zk.set_acls(hidden, everyone)
        equal(c.consume(2), ['hidden', 'item2'])
        zk.set_acls(path + '/entries', unreadable)
        equal(c.client.call('take', c.queue, 0)[0], 'CORRAL_NO_AUTH')
        zk.set_acls(path + '/entries', everyone)
        equal(c.consume(), ['item3'])


@on_each
def test_consumer_detects_a_recreated_queue(
        address: Address, zk: Kazoo, path: str) -> None:
    """The new znode reaches the cversion that the consumer expects."""
    def delete_entries() -> None:
        with zk.transaction() as transaction:
            for name in children(zk, path + '/entries'):
                transaction.delete(path + '/entries/' + name)
            transaction.delete(path + '/entries')

    fill(address, path, LONG)
    with consumer(address, path) as c:
        c.subscribe()
        c.traffic()
        c.proxy.drops_notifications = True
        cversion = zk.exists(path + '/entries').cversion
        delete_entries()
        fill(address, path, cversion, 'new')
        c.traffic()
        c.proxy.drops_notifications = False
        equal(c.consume(2), ['new0', 'new1'])
        delete_entries()
        equal(c.client.call('take', c.queue, 0)[0], TIMEOUT)
        c.put('last')
        equal(c.consume(), ['last'])


@on_each
def test_a_consumer_removes_its_watch_when_it_stops_taking_items(
        address: Address, zk: Kazoo, path: str) -> None:
    fill(address, path, LONG)
    with consumer(address, path) as c:
        c.subscribe()
        fill(address, path, LONG)
        wait_for(lambda: c.proxy.requests[REMOVE_WATCHES], 'removeWatches')
        c.check_not_notified(lambda: fill(address, path, LONG))
        equal(c.consume(3), items(2, 5))
        c.client.ok('drop', c.queue)
        c.queue = c.client.make('queue', path)
        c.check_not_notified(lambda: fill(address, path, 10))


@on_each
def test_take_ignores_a_listing_sent_before_the_call(
        address: Address, zk: Kazoo, path: str) -> None:
    fill(address, path, 2)
    with consumer(address, path) as c:
        c.proxy.pass_listings.clear()
        first = c.client.make('start-take', c.queue, 20000)
        check(c.proxy.saw_listing.wait(30), 'the consumer did not list')
        zk.LockingQueue(path).put(b'urgent', 1)
        second = c.client.make('start-take', c.queue, 20000)
        c.proxy.pass_listings.set()
        for take, data in (first, 'item0'), (second, 'urgent'):
            c.client.wait_for(lambda: c.client.told(take), 'an item')
            equal(c.client.told(take), [[OK, data]])


@on_each
def test_a_consumer_does_not_replace_the_applications_own_watches(
        address: Address, zk: Kazoo, path: str) -> None:
    """Before ZooKeeper 3.9, a recursive watch replaces the session's other
    watches on the same path."""
    for kind, earlier_takes in ('once', 1), ('persistent', 1), \
            ('persistent', 2):
        queue = '%s/%s%d' % (path, kind, earlier_takes)
        fill(address, path + queue, LONG)
        with consumer(address, queue, chroot=path) as c:
            c.consume(earlier_takes)
            watch = c.client.make('watch-children', queue + '/entries', kind)
            for count in range(1, 2 if kind == 'once' else 4):
                equal(c.consume(), ['item%d' % (earlier_takes + count - 1)])
                c.traffic()
                equal(len(c.client.told(watch)), count, queue)


@on_each
def test_watching_a_large_group_does_not_replace_the_applications_watch(
        address: Address, zk: Kazoo, path: str) -> None:
    create_large_group(zk, path)
    with consumer(address, path) as c:
        watch = c.client.make('watch-children', path, 'once')
        group = c.client.make('group', path)
        c.client.wait_for(lambda: ['known', '-'] in c.client.told(group),
                          'the members')
        c.traffic()
        zk.create(path + '/new')
        c.client.wait_for(lambda: c.client.told(watch), 'the watch to fire')


@on_each
def test_cache_and_consumer_share_a_watch(
        address: Address, zk: Kazoo, path: str) -> None:
    fill(address, path, LONG)
    with consumer(address, path) as c:
        c.subscribe()
        cache = c.client.make('cache', path + '/entries')
        c.client.ok('cache-wait', cache, 20000)
        c.client.ok('drop', c.queue)
        c.queue = c.client.make('queue', path)
        c.traffic()
        c.traffic()
        last = zk.create(path + '/entries/entry-200-', b'last', sequence=True)
        c.client.wait_for(
            lambda: ['added', last, 'last'] in c.client.told(cache), last)
        c.subscribe()
        c.client.ok('drop', cache)
        equal(c.consume(3), items(4, 7))
        equal(c.proxy.requests[ADD_WATCH], 3, 'addWatch requests')
        c.client.ok('drop', c.queue)
        c.queue = c.client.make('queue', path)
        c.check_not_notified(lambda: zk.delete(last))


@on_each
def test_other_recipes_remove_their_recursive_watches(
        address: Address, zk: Kazoo, path: str) -> None:
    create_large_group(zk, path)
    for recipe in 'cache', 'group':
        with consumer(address, path) as c:
            handle = c.client.make(recipe, path)
            wait_for(lambda: c.proxy.requests[ADD_WATCH], 'addWatch')
            c.traffic()
            c.client.ok('drop', handle)
            c.check_not_notified(lambda: zk.create(path + '/' + recipe))


@on_each
def test_idle_consumers_are_not_all_notified(
        address: Address, zk: Kazoo, path: str) -> None:
    """Every consumer is subscribed until it finds all items locked."""
    count, new_items = 10, 3
    fill(address, path, LONG)
    with contextlib.ExitStack() as stack:
        consumers = [stack.enter_context(consumer(address, path))
                     for _ in range(count)]
        for c in consumers:
            c.subscribe()
        with zk.transaction() as transaction:
            for name in children(zk, path + '/entries'):
                transaction.create(path + '/taken/' + name, ephemeral=True)
        takes = [c.client.start('take', c.queue, -1) for c in consumers]
        wait_for(lambda: len(children(zk, path + '/waiting')) == count,
                 'all consumers to wait')
        before = sum(c.traffic()['notifications'] for c in consumers)
        for number in range(1, new_items + 1):
            zk.LockingQueue(path).put(b'new')
            wait_for(lambda: sum(not take.pending() for take in takes)
                     == number, 'a take to complete')
        after = sum(c.traffic()['notifications'] for c in consumers)
        check(after - before <= 4 * new_items, str(after - before))
        for c in consumers:
            c.client.kill()


@on_each
def test_queue_works_without_persistent_watches(
        address: Address, zk: Kazoo, path: str) -> None:
    fill(address, path, LONG)
    with consumer(address, path) as c:
        c.proxy.hidden_opcodes.add(ADD_WATCH)
        equal(c.consume(20), items(0, 20))
        # The attempts back off if the rejection is lost with the connection.
        check(1 <= c.proxy.requests[ADD_WATCH] <= 3, str(c.proxy.requests))


@contextlib.contextmanager
def front_consumer(length: int) -> Iterator[Tuple[Consumer, Kazoo, str]]:
    """Yields a consumer that can use unlockedEntries, and the queue's path."""
    server = claim_servers.servers('corral')
    path = server.path()
    fill(server.address, path, length)
    with consumer(server.address, path) as c:
        c.proxy.hidden_opcodes.clear()
        yield c, server.zk, path


def test_a_take_reads_only_the_front_of_the_queue() -> None:
    cycles = 20
    with front_consumer(20 * LONG) as (c, zk, path):
        before = c.traffic()
        for number in range(cycles):
            zk.LockingQueue(path).put(b'new', 50 + 100 * (number % 2))
            equal(c.consume(), ['item%d' % (number // 2)]
                  if number % 2 else ['new'])
        cost = c.traffic() - before
        equal(c.proxy.requests[UNLOCKED_ENTRIES], cycles, 'unlockedEntries')
    check(cost['notifications'] <= cycles, str(cost))
    check(cost['bytes'] <= 1200 * cycles, str(cost))


def test_a_take_looks_past_locked_items_and_other_znodes() -> None:
    with front_consumer(1500) as (c, zk, path):
        names = children(zk, path + '/entries')
        for number in range(40):
            zk.create('%s/entries/another-%d' % (path, number))
        for first, end in (0, 100), (101, 1400):
            lock_all(zk, path, names[first:end])
            call = c.client.start('take', c.queue, 0)
            equal(call.result()[1][0].partition('=')[2], 'item%d' % end)
            c.client.ok('finish', call.name)
        zk.delete(path + '/taken/' + names[7])
        equal(c.consume(), ['item7'])


def lock_all(zk: Kazoo, path: str, names: List[str]) -> None:
    with zk.transaction() as transaction:
        for name in names:
            transaction.create(path + '/taken/' + name, ephemeral=True)


def test_a_take_reads_the_front_without_unlocked_entries() -> None:
    """Imitates a server that a rolling upgrade has not reached yet."""
    with front_consumer(3000) as (c, zk, path):
        c.proxy.hidden_opcodes.update((UNLOCKED_ENTRIES, CHILDREN_SAMPLE))
        names = children(zk, path + '/entries')
        lock_all(zk, path, names[:20])
        before = c.traffic()
        equal(c.consume(3), items(20, 23))
        zk.delete(path + '/taken/' + names[7])
        equal(c.consume(), ['item7'])
        cost = c.traffic() - before
        equal(c.proxy.requests[UNLOCKED_ENTRIES], 1, 'unlockedEntries')
        lock_all(zk, path, names[23:1400])
        equal(c.consume(3), items(1400, 1403))
    check(cost['bytes'] <= 15000, str(cost))


def test_take_cost_is_independent_of_running_jobs() -> None:
    """More items are locked than the server's cache could hold."""
    running, cycles = 5000, 20
    with front_consumer(running + cycles) as (c, zk, path):
        names = children(zk, path + '/entries')
        lock_all(zk, path, names[:running])
        before = c.traffic()
        equal(c.consume(cycles), items(running, running + cycles))
        zk.delete(path + '/taken/' + names[2500])
        zk.LockingQueue(path).put(b'urgent', 1)
        equal(c.consume(2), ['urgent', 'item2500'])
        cost = c.traffic() - before
    check(cost['requests'] <= 6 * cycles, str(cost))
    check(cost['bytes'] <= 1200 * cycles, str(cost))


def test_waiting_cost_is_independent_of_running_jobs() -> None:
    """The waiting consumer also notices the death of a lock's owner."""
    running = 2000
    with front_consumer(running) as (c, zk, path):
        names = children(zk, path + '/entries')
        lock_all(zk, path, names)
        before = c.traffic()
        for data, change in (
                ('new', lambda: zk.LockingQueue(path).put(b'new')),
                ('item7', lambda: zk.delete(path + '/taken/' + names[7]))):
            samples = c.proxy.requests[CHILDREN_SAMPLE]
            call = c.client.start('take', c.queue, -1)
            # One request reads the tickets, and two set the watches.
            wait_for(lambda: c.proxy.requests[CHILDREN_SAMPLE] >= samples + 3,
                     'the consumer to wait')
            change()
            equal(call.result()[1][0].partition('=')[2], data)
            c.client.ok('finish', call.name)
        cost = c.traffic() - before
    check(cost['bytes'] <= 8000, str(cost))


def add_tickets(zk: Kazoo, path: str, count: int) -> List[str]:
    """Imitates idle consumers, and returns the paths of their tickets."""
    zk.ensure_path(path + '/waiting')
    transaction = zk.transaction()
    for number in range(count):
        transaction.create('%s/waiting/take-%016x-' % (path, number),
                           ephemeral=True, sequence=True)
    return list(transaction.commit())


def test_take_cost_is_independent_of_idle_consumers() -> None:
    """The consumer's ticket is in the middle of a long line, and moves up."""
    with front_consumer(1) as (c, zk, path):
        c.consume()
        ahead = add_tickets(zk, path, 1000)
        before = c.traffic()
        call = c.client.start('take', c.queue, -1)
        wait_for(lambda: zk.exists(path + '/waiting').numChildren == 1001,
                 'a ticket')
        add_tickets(zk, path, 1000)
        for leaving in ahead[-1:], ahead[:-1]:
            samples = c.proxy.requests[CHILDREN_SAMPLE]
            with zk.transaction() as transaction:
                for ticket in leaving:
                    transaction.delete(ticket)
            wait_for(lambda: c.proxy.requests[CHILDREN_SAMPLE] > samples,
                     'the consumer to read the tickets')
        zk.LockingQueue(path).put(b'new')
        equal(call.result()[1][0].partition('=')[2], 'new')
        cost = c.traffic() - before
    check(cost['bytes'] <= 15000, str(cost))


def test_a_backlog_is_divided_among_many_waiting_consumers() -> None:
    """The first 100 items are reserved for the owners of the tickets."""
    with front_consumer(1) as (c, zk, path):
        c.consume()
        add_tickets(zk, path, 100)
        call = c.client.start('take', c.queue, -1)
        wait_for(lambda: zk.exists(path + '/waiting').numChildren == 101,
                 'a ticket')
        with zk.transaction() as transaction:
            for data in items(0, 200):
                transaction.create(path + '/entries/entry-100-',
                                   data.encode(), sequence=True)
        equal(call.result()[1][0].partition('=')[2], 'item100')


def test_a_sequence_number_with_eleven_digits_comes_last() -> None:
    with front_consumer(0) as (c, zk, path):
        for number in range(10 ** 10 - 1, 10 ** 10 + 20):
            zk.create('%s/entries/entry-100-%d' % (path, number),
                      b'%d' % number, makepath=True)
        equal(c.consume(2), ['9999999999', '10000000000'])


def test_a_consumer_uses_pagination_if_the_listing_exceeds_the_reply_limit(
) -> None:
    length, path = 6000, '/queue'
    with claim_servers.Server('corral', ['replySizeMax=65536',
                                         'jute.maxbuffer=32768']) as server:
        fill(server.address, path, length)
        with consumer(server.address, path) as c:
            c.put('urgent', 1)
            equal(c.consume(2), ['urgent', 'item0'])
            pages = c.proxy.requests[CHILDREN_PAGE]
            check(pages >= 6, str(pages))
            c.put('urgent', 1)
            equal(c.consume(3), ['urgent'] + items(1, 3))
            equal(c.proxy.requests[CHILDREN_PAGE], pages, 'pages')
            c.client.ok('drop', c.queue)
            # The locked items fill the first page, but fit into one listing.
            c.queue = c.client.make('queue', path)
            for first in range(3, 2723, 160):
                with server.zk.transaction() as transaction:
                    for number in range(first, first + 160):
                        transaction.create('%s/taken/entry-100-%010d' %
                                           (path, number), ephemeral=True)
            equal(c.consume(), ['item2723'])


if __name__ == '__main__':
    named_tests.main(globals())
