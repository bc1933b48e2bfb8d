#!/usr/bin/env python3
"""Tests that the console's editor changes only the bytes that the user edited,
and never loses typed text. LONG=yes edits about a thousand random values."""

import base64
import json
import random
import tempfile
from typing import Callable, Iterator, List

from harness import named_tests
from harness.browser import Browser, console
from harness.checks import equal
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.seeds import SEED, repetitions
from selenium.webdriver.common.keys import Keys

AT_ONCE = 24
VALUES = repetitions(1, 42) * AT_ONCE
server: CorralServer = named_tests.UNSET
web: Web = named_tests.UNSET
page: Browser = named_tests.UNSET


def script_fixture() -> Iterator[None]:
    global server, web, page
    with console() as (server, web, page):
        yield


def data(path: str) -> bytes:
    return web('GET', '/v1/node%s?raw' % path).body


def make(path: str, value: bytes) -> None:
    equal(web('POST', '/v1/node' + path, value).status, 201)


def edit(path: str) -> None:
    page.open_node(path)
    page.click('#edit')
    page.find('.data textarea')


def save() -> None:
    page.click('#save')
    page.find('#edit')


# ---- one character ---------------------------------------------------------

# Replaces the single "@" in each value with "P" by simulating typing.
EDIT = """const [edits, done] = arguments;
const until = (look) => new Promise((resolve) => {
    const again = () => look() ? resolve(look()) : setTimeout(again, 5);
    again();
});
const type = function () { %s };
(async () => {
    for (const [path, at, text] of edits) {
        location.hash = path;
        await until(() => path === "/" +
            document.querySelector(".node > :not([inert]) h1")?.textContent);
        (await until(() => document.querySelector("#edit"))).click();
        type(at, text);
        document.querySelector("#save").click();
        await until(() => document.querySelector("#edit"));
    }
    done();
})();"""
TYPE = """const [at, text] = arguments;
const area = document.querySelector(".data textarea");
area.focus();
area.setSelectionRange(at < 0 ? area.value.indexOf("@") : at,
    at < 0 ? area.value.indexOf("@") + 1 : at + 1);
document.execCommand("insertText", false, text);"""
ENDS = ['\n', '\r\n', '\r', '\n\n', '\r\n\r\n', '\n\r']
LETTERS = ['a', 'B', ' ', '  ', '\t', 'é', 'ß', '😀', '\ufeff', '\u2028', 'م',
           '\u202e', '\u00a0', 'e\u0301', '<b>', '&amp;', '"', "'", '\\', '0',
           '\u200b', '\x7f', '\ufffd', '\U0010ffff']
NUMBERS = ['9007199254740993', '1.0', '1E400', '-0', '1.10', '0.1e-7',
           '123456789012345678901234567890', 'true', 'null', '"\\u00e4\\/"',
           '""', '" a\\"b\\\\"', '"ü😀"', '{}', '[]', '[ ]']


def draw_text(rnd: random.Random) -> bytes:
    ends = rnd.sample(ENDS, rnd.randint(1, 3))
    parts = [rnd.choice(rnd.choice([LETTERS, LETTERS, ends]))
             for _ in range(rnd.randint(0, 60))]
    parts.insert(rnd.randint(0, len(parts)), '@')
    return ''.join(parts).encode()


def draw_json(rnd: random.Random) -> bytes:
    blanks = rnd.choice([[''], [' '], ['', ' ', '\n', '\r\n\t', '  ']])

    def gap() -> str:
        return rnd.choice(blanks)

    def value(depth: int) -> str:
        if depth > 3 or rnd.random() < 0.4:
            return rnd.choice(NUMBERS)
        items = [value(depth + 1) for _ in range(rnd.randint(1, 4))]
        if rnd.random() < 0.3:
            return '[%s%s]' % ((gap() + ',' + gap()).join(items), gap())
        return '{%s%s}' % ((gap() + ',').join(
            '%s"%s"%s:%s%s' % (gap(), rnd.choice('abc'), gap(), gap(), item)
            for item in items), gap())

    place = rnd.choice(['{"%s":%s,"x@y":1}', '{"%s":%s,"x":"@"}',
                        '["@","%s",%s]'])
    return (gap() + place % ('k', value(0)) + gap()).encode()


def draw_bytes(rnd: random.Random) -> bytes:
    some = rnd.choice([bytes(range(256)), b'\0a', 'é'.encode('latin-1') + b'b',
                       b'\x1b[1mx\r\n'])
    before = bytes(rnd.choice(some) for _ in range(rnd.randint(1, 80)))
    at = rnd.randint(0, len(before))
    before = before.replace(b'@', b'')
    return before[:at] + b'@\0' + before[at:]


def test_editing_one_character_preserves_all_other_bytes() -> None:
    """Uses a narrow window, which hides the tree, because rendering the tree
    would take most of the time."""
    rnd = random.Random(SEED)
    kinds: List[Callable[[random.Random], bytes]] = [
        draw_text, draw_json, draw_bytes]
    paths = ['/one%d' % i for i in range(AT_ONCE)]
    wide = page.driver.get_window_size()
    page.driver.set_window_size(600, 500)
    page.driver.set_script_timeout(300)
    for path in paths:
        make(path, b'')
    for first in range(0, VALUES, AT_ONCE):
        values = [kinds[i % 3](rnd) for i in range(AT_ONCE)]
        equal(web('POST', '/v1/multi', json.dumps([
            {'op': 'set', 'path': path,
             'data_base64': base64.b64encode(value).decode()}
            for path, value in zip(paths, values)])).status, 200)
        page.driver.execute_async_script(EDIT % TYPE, [
            # In the hex view, 40 becomes 50.
            (path, value.index(b'@') * 3, '5')
            if kinds[i % 3] == draw_bytes else (path, -1, 'P')
            for i, (path, value) in enumerate(zip(paths, values))])
        for path, value in zip(paths, values):
            after = data(path)
            assert after == value.replace(b'@', b'P'), (
                'seed %d' % SEED, first, path, value, after)
    page.driver.set_window_size(wide['width'], wide['height'])


def test_editing_preserves_crlf_line_endings() -> None:
    make('/ends', b'one\r\ntwo\r\nthree')
    edit('/ends')
    page.driver.execute_script(TYPE, 5, 'W\n')
    save()
    equal(data('/ends'), b'one\r\ntW\r\no\r\nthree')
    edit('/ends')
    page.driver.execute_script(TYPE, 3, '')  # Delete a line ending.
    page.driver.execute_script('document.execCommand("delete")')
    save()
    equal(data('/ends'), b'ontW\r\no\r\nthree')


def test_undo_restores_the_original_line_endings() -> None:
    before = b'a\r\nb\nc\r@'
    make('/undone', before)
    edit('/undone')
    page.press(Keys.CONTROL, 'a')
    page.press(Keys.DELETE)
    page.driver.execute_script('document.execCommand("undo")')
    page.driver.execute_script(TYPE, -1, 'P')
    save()
    equal(data('/undone'), before.replace(b'@', b'P'))


# ---- JSON ------------------------------------------------------------------

JSON = (b'{"id":9007199254740993,"rate":1.0,"a":1,"a":2,"x":"\\u00e4\\/",'
        b'"n":"a"}')


def test_formatting_json_preserves_its_literals() -> None:
    make('/json', JSON)
    page.open_node('/json')
    lines = page.see(r'\{\n[^}]*\}', '.data pre').split('\n')
    equal([line.strip(' ,') for line in lines], [
        '{', '"id": 9007199254740993', '"rate": 1.0', '"a": 1', '"a": 2',
        '"x": "\\u00e4\\/"', '"n": "a"', '}'])
    page.click('#edit')
    page.click('.data button', 'Format…')
    page.see(r'\+ *"id": 9007199254740993', 'dialog .difference')
    page.click('dialog button.primary')
    equal(data('/json'), JSON)  # The formatted text is not saved yet.
    save()
    equal(data('/json').decode(), '\n'.join(lines))


def test_the_editor_shows_the_position_of_a_json_error() -> None:
    make('/error', b'{\n  "a": 1,\n  "b": [1, 2]\n}\n')
    edit('/error')
    page.driver.execute_script(TYPE, 10, ' ')  # Replace the comma after the 1.
    page.see('Line 3, column 3: Expected a comma or }', '.place')
    equal(page.driver.execute_script(
        'return document.querySelector(".data .wrong").dataset.line'), '3')
    page.click('#save')
    page.see('no longer valid JSON', 'dialog')
    page.click('dialog button', 'Cancel')
    equal(data('/error')[10:11], b',')
    page.driver.execute_script(TYPE, 10, ',')
    page.click('#save')
    page.find('#edit')


# ---- unsaved text ----------------------------------------------------------

LEAVE = """const event = new Event("beforeunload", { cancelable: true });
window.dispatchEvent(event);
return event.defaultPrevented;"""


def asks_before_it_leaves() -> bool:
    asks: bool = page.driver.execute_script(LEAVE)
    return asks


def typed() -> str:
    text: str = page.driver.execute_script(
        'return document.querySelector(".data textarea").value')
    return text


def test_unsaved_text_survives_navigation_and_remote_changes() -> None:
    make('/left', b'before')
    make('/other', b'other')
    edit('/left')
    assert not asks_before_it_leaves()
    page.type('.data textarea', 'typed')
    assert asks_before_it_leaves()
    page.open_node('/other')
    page.see('other', '.data pre')
    page.go('ensemble')
    page.find('.summary')
    page.click('.unsaved', '1 unsaved')
    page.see('^left$', '.node h1')
    equal(typed(), 'typed')
    # Another client modifies the znode, and then deletes it.
    equal(web('PUT', '/v1/node/left', 'theirs').status, 200)
    page.see('Another client modified', '.data .notice')
    equal(typed(), 'typed')
    equal(web('DELETE', '/v1/node/left').status, 204)
    page.see(r'does not exist(?s:.*)Deleted(?s:.*)is withheld', '.node')
    equal(typed(), 'typed')
    page.click('#save')
    page.click('dialog button', 'Recreate')
    page.find('#edit')
    equal(data('/left'), b'typed')
    assert not asks_before_it_leaves()


def test_discarding_an_edit_requires_confirmation() -> None:
    make('/up', b'before')
    edit('/up')
    page.type('.data textarea', 'typed')
    page.click('.data button', 'Cancel')
    page.see('before', 'dialog .difference .old')
    page.click('dialog button', 'Cancel')
    equal(typed(), 'typed')
    page.click('.data button', 'Cancel')
    page.click('dialog button', 'Discard')
    page.see('before', '.data pre')
    assert not asks_before_it_leaves()


def test_an_unsaved_acl_survives_navigation() -> None:
    make('/acl', b'')
    make('/elsewhere', b'')
    page.open_node('/acl')
    page.click('.tabs button', 'ACL')
    page.click('.access button', 'Add')
    page.type('.access tr:nth-child(2) td:nth-child(2) input', 'ann:x')
    page.open_node('/elsewhere')
    assert asks_before_it_leaves()
    page.open_node('/acl')
    field = page.find('.access tr:nth-child(2) td:nth-child(2) input')
    equal(field.get_attribute('value'), 'ann:x')
    page.click('.access button', 'Cancel')
    page.until(lambda: not asks_before_it_leaves(), 'nothing unsaved')
    page.click('.tabs button', 'Data')


def test_an_upload_shows_a_diff_before_it_is_saved() -> None:
    make('/file', b'one\ntwo\nthree\n')
    page.open_node('/file')
    # The file input is not attached to the page, so intercept its click() and
    # attach it.
    page.driver.execute_script("""HTMLInputElement.prototype.click =
        function () { this.id = "file"; document.body.append(this); };""")
    for answer, wanted in (('Cancel', b'one\ntwo\nthree\n'),
                           ('Replace', b'one\n2\nthree\n')):
        with tempfile.NamedTemporaryFile() as file:
            file.write(b'one\n2\nthree\n')
            file.flush()
            page.choose('Upload data', '.data')
            page.find('#file').send_keys(file.name)
            page.see('two', 'dialog .old')
            page.click('dialog button', answer)
        page.until(lambda: data('/file') == wanted, str(wanted))
        page.driver.execute_script('document.querySelector("#file").remove()')
    page.driver.refresh()


def test_keyboard_shortcuts_apply_only_in_their_context() -> None:
    make('/keys', b'x')
    page.open_node('/keys')
    page.go('ensemble')
    page.find('.summary')
    for key in (Keys.DELETE, 'e', 'n'):
        page.press(key)
    equal(page.driver.execute_script(
        'return document.querySelectorAll("dialog, textarea").length'), 0)
    page.open_node('/keys')
    page.click('.data pre')
    # Here, the key refers to the text and not to the znode.
    page.press(Keys.DELETE)
    equal(page.driver.execute_script(
        'return document.querySelectorAll("dialog").length'), 0)
    page.click('.tree .row', 'keys')
    page.press(Keys.DELETE)
    page.see('Delete /keys', 'dialog')
    page.click('dialog button', 'Cancel')


def test_saving_detects_a_recreated_znode() -> None:
    make('/anew', b'one')
    edit('/anew')
    page.type('.data textarea', 'mine')
    equal(web('DELETE', '/v1/node/anew').status, 204)
    make('/anew', b'theirs')
    page.click('#save')
    page.see('theirs', 'dialog .old')
    equal(data('/anew'), b'theirs')
    page.click('dialog button', 'Cancel')
    page.click('.data button', 'Cancel')
    page.click('dialog button', 'Discard')


# ---- concurrent changes ----------------------------------------------------

def test_a_conflict_notice_survives_a_reload_of_the_znode() -> None:
    make('/twice', b'before')
    edit('/twice')
    page.type('.data textarea', 'typed')
    equal(web('PUT', '/v1/node/twice', 'theirs').status, 200)
    notice = page.find('.data .notice', 'Another client modified')
    # A new child makes the console read the same version of the data again.
    make('/twice/child', b'')
    page.find('.tabs button', 'Children 1')
    displayed = notice.is_displayed()
    page.click('#save')
    page.see('theirs', 'dialog .old')
    equal(data('/twice'), b'theirs')
    page.click('dialog button', 'Overwrite')
    page.until(lambda: not asks_before_it_leaves(), 'nothing unsaved')
    equal(data('/twice'), b'typed')
    assert displayed, 'the conflict notice disappeared'


def test_a_late_response_does_not_replace_newer_data() -> None:
    make('/late', b'before')
    with page.delayed('response', 'v1/node/late?', lambda: page.go('/late')):
        equal(web('PUT', '/v1/node/late', 'theirs').status, 200)
        page.click('.tree .selected', 'late')  # This reloads the znode.
        page.see('theirs', '.data pre')
    equal(page.text(page.find('.data pre')).strip(), 'theirs')


def test_a_late_response_does_not_replace_an_edited_acl() -> None:
    make('/slow', b'x')
    page.open_node('/slow')
    with page.delayed('response', 'v1/acl/slow?',
                      lambda: page.click('#side-acl')):
        page.click('#side-data')
        page.click('#side-acl')
        page.click('.access button', 'Add')
    rows = page.driver.execute_script(
        'return document.querySelectorAll(".access tbody tr").length')
    page.click('#side-data')
    page.click('#side-acl')
    page.click('.access button', 'Cancel')
    page.click('#side-data')
    equal(rows, 2)


def test_a_late_response_does_not_remove_a_child_from_the_tree() -> None:
    make('/branch', b'')
    make('/branch/older', b'')
    page.go('/branch?tab=data')
    page.find('.tree .selected', 'branch')
    with page.delayed('response', 'v1/children/branch?',
                      lambda: page.find('.tree').send_keys(Keys.RIGHT)):
        make('/branch/newer', b'')
        page.find('.tree .row', 'newer')
    assert 'newer' in page.text(page.find('.tree'))


def make_children(parent: str, count: int) -> None:
    """Creates a znode with the children n000, n001 and so on."""
    paths = [parent] + ['%s/n%03d' % (parent, i) for i in range(count)]
    equal(web('POST', '/v1/multi', json.dumps(
        [{'op': 'create', 'path': path} for path in paths])).status, 200)


# Returns true if the selected row has this path and is scrolled into view.
IN_VIEW = """const row = document.querySelector(".tree .selected");
const box = row?.getBoundingClientRect();
return row?.title === arguments[0] && row.contains(
    document.elementFromPoint(box.x + box.width / 2, box.y + 5));"""


def see_selected(path: str) -> None:
    page.until(lambda: page.driver.execute_script(IN_VIEW, path),
               path + ' in the visible part of the tree')


def test_the_tree_scrolls_to_a_znode_that_it_has_not_listed_yet() -> None:
    make_children('/tall', 80)
    page.go('/tall/n079?tab=data')
    see_selected('/tall/n079')
    with page.delayed('response', 'v1/children/tall?',
                      lambda: make('/tall/first', b'')):
        page.go('/tall/first?tab=data')
        see_selected('/tall/first')
    see_selected('/tall/first')


def test_a_late_response_does_not_scroll_to_an_earlier_selection() -> None:
    make_children('/earlier', 80)
    with page.delayed('response', 'v1/children/earlier?',
                      lambda: page.go('/earlier/n079?tab=data')):
        page.go('/earlier?tab=data')
        see_selected('/earlier')
    see_selected('/earlier')


def test_the_tree_counts_a_child_that_is_created_before_the_watch() -> None:
    make('/leaf', b'')
    with page.delayed('request', 'v1/watch?path=%2Fleaf',
                      lambda: page.go('/leaf?tab=data')):
        see_selected('/leaf')
        make('/leaf/child', b'')
    page.see('^1$', '.tree .selected .count')


def test_a_link_to_a_distant_child_hides_no_other_children() -> None:
    make_children('/wide', 310)  # The tree loads 300 children at a time.
    page.go('/wide/n309?tab=data')
    page.find('.tree .selected', 'n309')
    page.driver.execute_script(
        'document.querySelector(".tree").scrollBy(0, 100)')
    page.see(r'n299\s+n300', '.tree')


def test_a_znode_that_is_created_before_its_watch_appears() -> None:
    with page.delayed('request', 'v1/watch?path=%2Fearly',
                      lambda: page.go('/early?tab=data')):
        page.see('does not exist', '.node')
        make('/early', b'theirs')
    page.see('theirs', '.data pre')


def test_a_child_that_is_created_during_a_reload_is_listed() -> None:
    make('/list', b'')
    make('/list/first', b'')
    with page.delayed('response', 'v1/children/list?stat=&limit=10000',
                      lambda: page.go('/list?tab=children')):
        make('/list/second', b'')
        page.find('.tabs button', 'Children 2')
    page.see('second', '.child-list')


def test_the_browser_logs_no_errors() -> None:
    equal(page.complaints(), [])
    json.loads(web('GET', '/v1').body)


if __name__ == '__main__':
    named_tests.main(globals())
