#!/usr/bin/env python3
"""Tests that the console copies, moves, deletes and imports subtrees
completely, or reports what it has omitted."""

import base64
import contextlib
import json
import tempfile
from pathlib import Path
from typing import Any, Dict, Iterator, List

from harness import named_tests
from harness.browser import Browser, console
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.proxy import CHECK_STAT, Pauser

server: CorralServer = named_tests.UNSET
web: Web = named_tests.UNSET
page: Browser = named_tests.UNSET
cli: Cli = named_tests.UNSET


def script_fixture() -> Iterator[None]:
    global server, web, page, cli
    with console() as (server, web, page):
        cli = Cli(server.hosts)
        yield


LATIN = base64.b64encode(b'M\xfcller:' + b'A' * 27 + b'=').decode()
ACL = [{'scheme': 'digest', 'id_base64': LATIN, 'perms': 'r'},
       {'scheme': 'world', 'id': 'anyone', 'perms': 'cdrwa'}]
LONG = 'ä"\x01' * 160000  # This value is three times as long in JSON.


# ---- access ----------------------------------------------------------------

def test_editing_an_acl_preserves_an_id_that_is_not_utf8() -> None:
    equal(web('POST', '/v1/node/latin').status, 201)
    equal(web('PUT', '/v1/acl/latin', json.dumps(ACL)).status, 200)
    page.open_node('/latin')
    page.click('.tabs button', 'ACL')
    # This checkbox is the read permission.
    page.click('.access tbody tr:first-child input[type=checkbox]')
    page.click('.access button', 'Save')
    page.see('ACL saved')
    equal(web('GET', '/v1/acl/latin').json['acl'],
          [dict(ACL[0], perms='-'), ACL[1]])
    page.click('.tabs button', 'Data')


# ---- copies ----------------------------------------------------------------

def fill(root: str, many: int) -> None:
    """Creates a subtree with every kind of znode, data and ACL."""
    for path in ('', '/queue', '/null', '/bytes', '/long', '/acl'):
        equal(web('POST', '/v1/node' + root + path).status, 201)
    for path in ('/box?container', '/box/a', '/ttl?ttl=3600000'):
        equal(web('POST', '/v1/node' + root + path).status, 201)
    cli('delete', root + '/null')
    web('POST', '/v1/multi', json.dumps(
        [{'op': 'create', 'path': root + '/null', 'data': None}]))
    web('PUT', '/v1/node%s/bytes' % root, bytes(range(256)))
    web('PUT', '/v1/node%s/long' % root, LONG.encode())
    web('PUT', '/v1/acl%s/acl' % root, json.dumps(ACL))
    for _ in range(5):
        web('POST', '/v1/node%s/queue/job-?sequential' % root, 'job')
    for n in (0, 1, 4):
        web('DELETE', '/v1/node%s/queue/job-%010d' % (root, n))
    if many > 0:
        equal(web('POST', '/v1/multi', json.dumps(
            [{'op': 'create', 'path': '%s/n%d' % (root, n)}
             for n in range(many)])).status, 200)


def nodes(root: str) -> List[Dict[str, Any]]:
    """Returns the exported znodes, with paths relative to root."""
    lines = web('GET', '/v1/export' + root).lines()
    assert 'nodes' in lines[-1], lines[-1]
    return [dict(line, path=line['path'][len(root):]) for line in lines[1:-1]]


def act(button: str, path: str, target: str) -> None:
    page.open_node(path)
    page.choose(button)
    page.type('dialog input[name=target]', target)
    page.click('dialog button.primary')


def test_copy_and_move_preserve_the_whole_subtree() -> None:
    # The small tree uses a multi, and the large tree uses /v1/tree.
    for i, many in enumerate((0, 450)):
        root = '/whole%d' % i
        fill(root, many)
        before = nodes(root)
        # The next sequence number also accounts for deleted children.
        equal([node.get('sequence') for node in before
               if node['path'] == '/queue'], [5])
        equal([(node['kind'], node.get('ttl_ms')) for node in before
               if 'kind' in node], [('container', None), ('ttl', 3600000)])
        act('Copy', root, root + '-copy')
        page.see('^%s-copy' % root[1:], '.node h1')
        equal(nodes(root + '-copy'), before)
        act('Move', root + '-copy', root + '-moved')
        page.see('^%s-moved' % root[1:], '.node h1')
        equal(nodes(root + '-moved'), before)
        equal(web('GET', '/v1/node%s-copy' % root).status, 404)


def test_a_move_handles_znodes_that_expire_between_batches() -> None:
    """The proxy delays the last batch, so that the emptied source expires."""
    lines = [{'path': '/held', 'data': '', 'sequence': 199},
             {'path': '/held/box', 'data': '', 'sequence': 1,
              'kind': 'container'},
             *({'path': '/held/n%03d' % n, 'data': ''} for n in range(198)),
             {'path': '/held/box/ttl', 'data': '', 'kind': 'ttl',
              'ttl_ms': 3600000, 'sequence': 200},
             *({'path': '/held/box/ttl/n%03d' % n, 'data': ''}
               for n in range(200))]
    cli('import', stdin='\n'.join(map(json.dumps, lines)).encode())
    before = nodes('/held')
    with contextlib.closing(Pauser(('127.0.0.1', server.port))) as proxy, \
            Web('--servers', proxy.hosts) as other:
        proxy.pause_at(CHECK_STAT + b'\0\0\0\x0d/held/box/ttl')
        with other.open('POST', '/v1/copy/held?move&to=/kept') as move:
            proxy.wait_for_pause()
            cli('delete', '/held/box/ttl')
            proxy.resume()
            equal(json.loads(move.readlines()[-1])['deleted'], len(lines))
    equal(nodes('/kept'), before)


def test_ephemeral_znodes_block_a_move_and_are_skipped_by_a_copy() -> None:
    session = web('POST', '/v1/session?raw').body.decode()
    equal(web('POST', '/v1/node/live').status, 201)
    equal(web('POST', '/v1/node/live/me?ephemeral',
              Corral_Session=session).status, 201)
    # The session does not expire while a watch stream is open.
    events = web.events('/v1/watch?path=/live', Corral_Session=session)
    next(events)
    act('Move', '/live', '/dead')
    page.see('cannot move /live/me', 'dialog .error')
    page.click('dialog button', 'Cancel')
    equal(web('GET', '/v1/node/dead').status, 404)
    act('Copy', '/live', '/dead')
    page.see('Skipped 1 ephemeral znode: /live/me')
    equal(web('GET', '/v1/children/dead').json['children'], [])
    events.close()


# The page names a znode that it may not read, and leaves no operation half
# done.
CLOSED = [{'scheme': 'digest', 'id': 'ann:' + 'A' * 27 + '=',
           'perms': 'cdrwa'}]


def test_subtree_operations_report_an_unreadable_znode() -> None:
    fill('/closed', 0)
    equal(web('POST', '/v1/node/closed/queue/secret', 'x').status, 201)
    equal(web('PUT', '/v1/acl/closed/queue/secret',
              json.dumps(CLOSED)).status, 200)
    for button in ('Copy', 'Move'):
        act(button, '/closed', '/opened')
        page.see('/closed/queue/secret', 'dialog .error')
        page.click('dialog button', 'Cancel')
        equal(web('GET', '/v1/node/opened').status, 404)
    page.choose('Export')
    page.click('dialog button.primary')
    page.see('/closed/queue/secret', 'dialog .error')
    page.click('dialog button', 'Cancel')
    page.choose('Delete')
    page.see('not be available: .*/closed/queue/secret', 'dialog .error')
    page.click('dialog button', 'Cancel')


# ---- deletions -------------------------------------------------------------

def test_a_deletion_can_be_undone() -> None:
    # The small tree is deleted atomically, and the large tree in batches.
    for i, many in enumerate((0, 450)):
        root = '/gone%d' % i
        fill(root, many)
        before = nodes(root)
        page.open_node(root)
        page.choose('Delete')
        page.see('deletes %d descendants' % (len(before) - 1), 'dialog')
        page.see('You can undo the deletion', 'dialog')
        if many > 0:
            page.type('dialog input', root[1:])
        page.click('dialog button.primary')
        page.find('.deleted button', 'Undo')
        equal(web('GET', '/v1/node' + root).status, 404)
        page.click('.deleted button', 'Undo')
        page.see('^' + root[1:], '.node h1')
        equal(nodes(root), before)


def test_undo_works_after_the_reply_to_a_deletion_is_lost() -> None:
    fill('/unsure', 450)
    before = nodes('/unsure')
    page.open_node('/unsure')
    page.driver.execute_script(r"""
        const real = window.fetch;
        window.fetch = async (url, options) => {
            const response = await real(url, options);
            if (options?.method !== "DELETE") {
                return response;
            }
            window.fetch = real;
            const [first] = (await response.text()).split("\n");
            return new Response(
                first + '\n{"error":"CONNECTION_LOSS","message":"lost"}\n');
        };""")
    page.choose('Delete')
    page.type('dialog input', 'unsure')
    page.click('dialog button.primary')
    page.see('May have deleted /unsure', '.deleted')
    page.click('dialog button', 'Cancel')
    equal(web('GET', '/v1/node/unsure').status, 404)
    page.click('.deleted button', 'Undo')
    page.until(lambda: 'May have' not in page.text(page.find('body')),
               'the end of the undo')
    equal(nodes('/unsure'), before)


def test_the_delete_dialog_lists_the_owners_of_ephemeral_znodes() -> None:
    session = web('POST', '/v1/session').json
    equal(web('POST', '/v1/node/locks').status, 201)
    equal(web('POST', '/v1/node/locks/held?ephemeral',
              Corral_Session=session['session']).status, 201)
    events = web.events('/v1/watch?path=/locks',
                        Corral_Session=session['session'])
    next(events)
    page.open_node('/locks')
    page.choose('Delete')
    page.see('1 ephemeral znode owned by 1 active session', 'dialog')
    page.see(r'/locks/held \(%s\)' % session['id'], 'dialog')
    page.click('dialog button.primary')
    page.click('.deleted button', 'Undo')
    page.see('^locks', '.node h1')
    equal(web('GET', '/v1/children/locks').json['children'], [])
    events.close()


# ---- files -----------------------------------------------------------------

FILE = ('{"corral_export":1,"root":"/a"}\n{"path":"/a","data":"é"}\n'
        '{"path":"/a/b","data":null}\n{"nodes":2}\n')
TAKEN = (FILE.encode(), FILE.replace('\n', '\r\n').encode() + b'\r\n',
         b'\xef\xbb\xbf' + FILE.encode(),
         FILE.replace('\n', '\r').encode(),
         b'\n'.join(FILE.encode().split(b'\n')[1:3]),
         FILE.replace('null', 'null,"stat":{"a\\\\":":\\":"}', 1).encode())
REFUSED = (
    (FILE.encode('latin-1'), 'line 2: invalid UTF-8'),
    *((FILE.encode(coding), 'iconv -f UTF-16')
      for coding in ('utf-16', 'utf-16-be', 'utf-16-le')),
    (FILE[:-12].encode(), 'the final line is missing'),
    (FILE.replace(':2}', ':3}').encode(), 'line 4: 3 znodes expected'),
    ((FILE + FILE).encode(), 'line 5: unexpected data'),
    (FILE.replace('"path":"/a/b"', '"path_base64":"/w=="').encode(),
     'line 3: "path" is not a valid znode path'),
    (FILE.replace('"data":"é"', '"dat":"é"').encode(),
     'line 2: unknown key "dat"'),
    (FILE.replace('null', 'null,"alc":[]').encode(),
     'line 3: unknown key "alc"'),
    (FILE.replace('null', 'null,"acl":[{"scheme":"ip","id":"::1","perm":"r"}]'
                  ).encode(), 'line 3: unknown key "perm"'),
    (FILE.replace('null', 'null,"acl":[{"scheme":"ip","id":"::1"}]').encode(),
     'line 3: missing required key "perms"'),
    (FILE.replace('null', 'null,"acl":null').encode(), 'line 3: invalid ACL'),
    (FILE.replace('null', '"x","data" : "\\\\\\":"').encode(),
     'line 3: duplicate key'),
    (FILE.replace('null', 'null,"sequence":"1"').encode(), 'line 3: "sequ'),
    (FILE.replace('"/a"}', '"/a","no":1}', 1).encode(),
     'line 1: unknown key "no"'),
    (FILE.replace(':1', ':2', 1).encode(), 'line 1: unsupported export'),
    (FILE.replace('/a/b', '/ab').encode(),
     'line 3: this path is outside the exported subtree'),
    (FILE.replace('/a/b', '/a//b').encode(), 'line 3: "path" is not a valid'),
    (FILE.replace('/a/b', '/a/').encode(), 'line 3: "path" is not a valid'),
    (FILE.replace('"nodes":2', '"error":"NO_AUTH","message":"why"').encode(),
     'line 4: the file is incomplete'),
    (b'{"path":', 'line 1: malformed JSON'),
    (b'', 'contains no znodes'),
)


def test_import_accepts_common_encodings_and_rejects_bad_files() -> None:
    """Sends the same request as the Import dialog."""
    equal(web('POST', '/v1/node/files').status, 201)
    for file in TAKEN:
        last = web('POST', '/v1/import?under=/files', file).lines()[-1]
        equal((file, last.get('message')), (file, None))
        equal([(node['path'], node['data']) for node in nodes('/files/a')],
              [('', 'é'), ('/b', None)])
        web('DELETE', '/v1/tree/files/a')
    for file, why in REFUSED:
        last = web('POST', '/v1/import?under=/files', file).lines()[-1]
        assert why in last['message'], (file, why, last)
    equal(cli('ls', '/files'), '')


def test_an_import_restores_the_whole_subtree() -> None:
    fill('/file', 0)
    before = nodes('/file')
    equal(web('POST', '/v1/node/into').status, 201)
    with tempfile.NamedTemporaryFile(suffix='.jsonl') as file:
        cli('export', '/file', file.name)
        lines = Path(file.name).read_text(encoding='utf-8')
        Path(file.name).write_text(lines, encoding='utf-8-sig')
        page.open_node('/into')
        page.choose('Import')
        page.find('dialog input[type=file]').send_keys(file.name)
        page.click('dialog button.primary')
        page.see('^file', '.node h1')
    equal(nodes('/into/file'), before)


def test_the_browser_logs_no_errors() -> None:
    equal(page.complaints(), [])


if __name__ == '__main__':
    named_tests.main(globals())
