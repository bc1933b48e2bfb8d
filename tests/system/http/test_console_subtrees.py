#!/usr/bin/env python3
"""Tests that the console's Copy, Move, Import, Undo and Restore do what they
say, and report what they have done if they fail."""

import contextlib
import json
import tempfile
import time
from typing import Any, Dict, Iterator, List, Set, Tuple

from harness import named_tests
from harness.browser import Browser, console
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.corral_server import ADMIN, CorralServer
from harness.corral_web import Web
from harness.ensemble import NO_RESTART_WAIT, Ensemble
from harness.fenced import SHOP, SHOP_ACL, SUPER, SUPER_CONFIG
from harness.proxy import CHECK_STAT, Pauser

server: CorralServer = named_tests.UNSET
web: Web = named_tests.UNSET
page: Browser = named_tests.UNSET
root: Cli = named_tests.UNSET


def script_fixture() -> Iterator[None]:
    global server, web, page, root
    config = SUPER_CONFIG + 'administrators=ip:127.0.0.1\n'
    with console(config) as (server, web, page):
        root = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        yield


def open_to_all(perms: str) -> List[Dict[str, str]]:
    return [{'scheme': 'world', 'id': 'anyone', 'perms': perms}]


def fill(cli: Cli, path: str, children: int, **fields: Any) -> str:
    """Creates a parent with fields and children, and returns its export."""
    lines = [dict(fields, path=path, data='top')] + [
        {'path': '%s/n%04d' % (path, i), 'data': 'x'} for i in range(children)]
    cli('import', stdin='\n'.join(map(json.dumps, lines)).encode())
    return cli('export', path)


def act(verb: str, path: str, target: str) -> None:
    page.open_node(path)
    page.choose(verb)
    page.type('dialog input[name=target]', target)
    page.click('dialog button.primary')


def see_error(pattern: str) -> None:
    page.see(pattern, 'dialog .status .error')
    page.click('dialog button', 'Cancel')


def import_file(parent: str, text: str) -> None:
    with tempfile.NamedTemporaryFile('w', suffix='.jsonl') as file:
        file.write(text)
        file.flush()
        page.open_node(parent)
        page.choose('Import')
        page.find('dialog input[type=file]').send_keys(file.name)
        page.click('dialog button.primary')
        page.until(lambda: page.driver.execute_script(
            'return document.querySelector("dialog.busy") === null'), 'an end')


def delete(path: str) -> None:
    page.open_node(path)
    page.choose('Delete')
    page.see('You can undo', 'dialog')
    page.click('dialog button.primary')
    page.see('Deleted ' + path, '.deleted')


def undo() -> None:
    page.click('.deleted button', 'Undo')
    page.until(lambda: page.driver.execute_script(
        'return !document.querySelector(".deleted").hasChildNodes()'), 'Undo')


@contextlib.contextmanager
def paused_console(port: int) -> Iterator[Tuple[Pauser, Web]]:
    """Opens a console that reaches the server through a proxy."""
    with contextlib.closing(Pauser(('127.0.0.1', port))) as proxy, \
            Web('--servers', proxy.hosts) as other:
        page.driver.get(other.url)
        try:
            yield proxy, other
        finally:
            proxy.resume()
            page.driver.get(web.url)
    page.complaints()  # Requests fail when the tests cut the connections.


def http_clients(gateway: Web) -> Set[str]:
    """Returns the addresses of the connections that a gateway still holds."""
    with open('/proc/%d/net/tcp' % gateway.process.pid) as table:
        return {row[2] for row in map(str.split, table)
                if row[1].endswith(':%04X' % gateway.port) and row[9] != '0'}


# ---- copies and moves ------------------------------------------------------

def test_errors_name_the_path() -> None:
    export = fill(root, '/many', 500)
    act('Move', '/many', '/missing/many')
    see_error('the parent /missing does not exist; no znodes were moved')
    fill(root, '/shut', 0, acl=open_to_all('r'))
    act('Copy', '/many', '/shut/many')
    see_error(': /shut/many; no znodes were copied')
    fill(root, '/parent', 0)
    root('create', '/parent/many')
    import_file('/parent', export)
    see_error('/parent/many already exists; no znodes were imported')
    equal((root('export', '/many'), root('count', '/parent')), (export, '1\n'))


def test_a_failed_import_shows_its_warnings() -> None:
    root('create', '-p', '/warned/taken')
    import_file('/warned', '{"path":"/","data":"x"}\n'
                '{"path":"/taken","data":""}')
    page.see('skipping the data and ACL of /', '#toasts')
    see_error('/warned/taken already exists')


def test_a_parent_without_create_permission_returns_with_its_counter() -> None:
    export = fill(root, '/queue', 3, acl=open_to_all('drw'), sequence=1500000)
    delete('/queue')
    undo()
    equal(root('export', '/queue'), export)
    root('create', '/into')
    import_file('/into', export)
    equal(root('export', '/into/queue').replace('/into', ''), export)
    act('Copy', '/queue', '/other')
    page.see('^other$', '.node h1')
    equal(root('export', '/other').replace('/other', '/queue'), export)


def test_a_failed_move_reports_what_was_copied_and_deleted() -> None:
    fill(root, '/stuck', 501)
    root('create', '/stuck/n0000/last')
    root('setacl', '/stuck', 'world:anyone:cdrw')
    root('setacl', '/stuck/n0000', 'world:anyone:r')
    act('Move', '/stuck', '/free')
    see_error(': /stuck/n0000/last; all 503 znodes were copied to /free, and '
              '0 of them were deleted from /stuck')


def test_an_interrupted_move_reports_its_progress_and_stops() -> None:
    with paused_console(server.port) as (proxy, other):
        for path, cause in ('/stop', 'Canceled'), ('/cut', 'cannot reach'):
            export = fill(root, path, 700)
            proxy.pause_at(CHECK_STAT + (len(path) + 6).to_bytes(4, 'big') +
                           path.encode() + b'/n0499')
            act('Move', path, path + '2')
            page.see('deleted 200 of 701 znodes', 'dialog .status')
            if cause == 'Canceled':
                clients = http_clients(other)
                page.click('dialog button', 'Cancel')
                # The console reports the cancellation without waiting.
                wait_for(lambda: clients - http_clients(other),
                         'the gateway to notice the disconnection')
            else:
                other.process.kill()
            see_error(cause + '.*Copied all znodes, and deleted 200 of 701')
            # Only the batch that was already sent is still applied.
            proxy.resume()
            wait_for(lambda: root('count', path) == '300\n', 'the batch')
            equal(root('export', path + '2').replace(path + '2', path), export)
        equal(root('count', '/stop'), '300\n')


def test_a_move_survives_a_leader_change() -> None:
    with Ensemble(config=NO_RESTART_WAIT).running() as ensemble:
        leader, follower = ensemble.leader(), ensemble.followers()[0]
        cli = Cli(follower.hosts)
        export = fill(cli, '/from', 700)
        with paused_console(follower.port) as (proxy, _):
            proxy.pause_at(b'/to/n0300')
            act('Move', '/from', '/to')
            proxy.wait_for_pause()
            leader.kill()
            proxy.resume()
            page.see('^to$', '.node h1')
        equal(cli('export', '/to').replace('"/to', '"/from'), export)
        cli('get', '/from', status=3)


# ---- deletions -------------------------------------------------------------

def test_2000_selected_children_are_deleted_with_one_undo() -> None:
    fill(root, '/wide', 2000)
    children = root('export', '/wide').splitlines()[2:]
    page.go('/wide?tab=children')
    page.see('0000', '.child-list')
    page.click('.child-list .head input[type=checkbox]')
    page.click('.child-list .bar button', 'Delete')
    page.until(lambda: 'You can undo' in page.text(
        page.find('dialog .chosen + div')), 'the preview', 180)
    page.type('dialog input', '2000')
    page.click('dialog button.primary')
    page.see('^Deleted 2,000 znodes under /wide', '.deleted')
    equal(root('count', '/wide'), '0\n')
    undo()
    equal(root('export', '/wide').splitlines()[2:], children)


def test_undo_keeps_the_znodes_that_exist_again() -> None:
    fill(root, '/again', 3)
    delete('/again')
    root('create', '/again', 'theirs')
    undo()
    page.see('existed again', '#toasts')
    equal((root('get', '/again'), root('count', '/again')), ('theirs', '3\n'))


def test_undo_does_not_take_a_timestamp_for_a_sequence_number() -> None:
    root('create', '-p', '/backups/at-1700000000')
    delete('/backups/at-1700000000')
    undo()
    equal(web('POST', '/v1/node/backups/n?sequential').json['path'],
          '/backups/n0000000002')


def test_undo_is_not_offered_above_the_upload_limit() -> None:
    with CorralServer(ADMIN + 'httpMemoryMax=6000000\n') as small:
        Cli(small.hosts)('import', stdin='\n'.join(
            json.dumps({'path': '/big/%d' % i, 'data': 'x' * 100000})
            for i in range(21)).encode())
        page.driver.get('http://127.0.0.1:%d/' % small.http_port())
        try:
            page.open_node('/big')
            page.choose('Delete')
            page.see('Undo will not be available: .* too large', 'dialog')
        finally:
            page.driver.get(web.url)


def test_logging_out_discards_the_undo_bar() -> None:
    root('create', '/vault', '', SHOP_ACL)
    root('create', '/vault/secret-name')
    page.log_in(SHOP)
    delete('/vault/secret-name')
    page.click('#login')
    page.see('Log in', '#login')
    page.see('You do not have permission', '.node')
    assert 'secret-name' not in page.text()


def restore_row(path: str, row: str, plan: str) -> None:
    page.go('deleted=' + path)
    page.see(row, '.deletions')
    equal(len(page.driver.find_elements('css selector',
                                        '.deletions tbody tr')), 1)
    page.click('.deletions button', 'Restore')
    page.see(plan, 'dialog .plan')
    page.click('dialog button.primary')
    page.see('^%s$' % path[1:], '.node h1')


def test_one_action_restores_a_subtree_whose_root_was_recreated() -> None:
    fill(root, '/app', 3)
    root('create', '/app/n0002/deep')
    root('deleteall', '/app')
    root('create', '-p', '/app/n0002')
    restore_row('/app', r'/app\s+exists again, but lacks 3 descendants',
                'create 3 znodes')
    equal(root('count', '/app'), '4\n')


def test_the_deleted_page_announces_newer_deletions() -> None:
    root('create', '-p', '/news/late')
    page.go('deleted=/news')
    page.see('No deleted znodes', '[aria-label="Deleted znodes"]')
    root('delete', '/news/late')
    page.see('There are newer changes', '[aria-label="Deleted znodes"]')
    page.click('[aria-label="Deleted znodes"] .notice button', 'Refresh')
    page.see('/news/late', '.deletions')


def test_a_row_of_slow_deletions_is_restored_completely() -> None:
    fill(root, '/slow', 3)
    web('DELETE', '/v1/node/slow/n0000')
    time.sleep(5.2)  # This pause is longer than a plan accepts by default.
    for path in '/slow/n0001', '/slow/n0002', '/slow':
        web('DELETE', '/v1/node' + path)
    restore_row('/slow', 'and 3 descendants', 'create 4 znodes')
    equal(root('count', '/slow'), '3\n')


# ---- restoring a value -----------------------------------------------------

def test_restoring_a_value_keeps_the_acl_unless_the_user_chooses() -> None:
    root('create', '/conf', 'old')
    root('setacl', '/conf', 'ip:127.0.0.1:cdrwa')
    page.go('/conf?tab=history')
    for with_acl, acl in (False, 'ip:127.0.0.1'), (True, 'world:anyone'):
        root('set', '/conf', 'new')
        page.driver.refresh()
        page.click('.is-created button', 'Restore')
        page.see('will have the current ACL', 'dialog .plan')
        if with_acl:
            page.click('dialog input[name=acl]')
            page.see('change the ACL of 1 znode', 'dialog .plan')
        page.click('dialog button.primary')
        page.see('Applied', '#toasts')
        equal((root('get', '/conf'), root('getacl', '/conf')),
              ('old', acl + ':cdrwa\n'))


def test_restore_previews_an_edited_time_before_it_applies_it() -> None:
    root('create', '/edited', 'first')
    second = web('PUT', '/v1/node/edited', 'second').json['stat']['mzxid']
    root('set', '/edited', 'third')
    page.go('/edited?tab=history')
    page.click('.is-created button', 'Restore')
    page.see('first', 'dialog .plan')
    page.type('dialog input[name=at]', hex(second))
    page.click('dialog button.primary')
    page.see('second', 'dialog .plan')
    page.see('Review the preview', 'dialog .status')
    equal(root('get', '/edited'), 'third')
    page.click('dialog button.primary')
    wait_for(lambda: root('get', '/edited') == 'second', 'the restore')


if __name__ == '__main__':
    named_tests.main(globals())
