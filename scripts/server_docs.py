#!/usr/bin/env python3
"""Generates the references of settings, admin commands, metrics and messages.

Usage: server_docs.py [--check] [SOURCE_DIR]

With --check, the script writes nothing and fails if a page is out of date. It
always fails if a definition has no description or appears on no page.

Each page has a template, which PAGES lists. A template is Markdown with two
kinds of directives, each of which is a paragraph:

    @# TEXT           a comment
    @KIND PATTERN...  inserts the entries of that kind whose names match the
                      shell patterns and that have not been inserted yet"""
import argparse
import fnmatch
import re
import sys
import textwrap
from pathlib import Path
from typing import Callable, Dict, Iterator, List, Tuple

sys.dont_write_bytecode = True  # the sources may be read-only
from c_source import Call, calls, code, integer, string, unwrap  # noqa: E402
from generated_files import update  # noqa: E402

# Maps the name of each definition to its Markdown.
Entries = Dict[str, str]

UNITS = {'INT': 'Integer', 'LIMIT': 'Integer', 'MS': 'Milliseconds',
         'TICKS': 'Ticks', 'SECONDS': 'Seconds', 'DAYS': 'Days', 'KIB': 'KiB',
         'SIZE': 'Size'}
TYPES = {'BOOL': 'Boolean', 'YES_NO': '`yes` or `no`', 'PORT': 'Port',
         'PATH': 'Path', 'HOST': 'Address', 'TEXT': 'Text', 'LINES': 'Text',
         'PASSWORD': 'Text', 'DIGEST': 'Text', 'PROVIDER': 'Text',
         'SERVER_LINE': 'Text', 'SOURCE': 'Text', 'VOTES': 'Text',
         'WORDS': 'List', 'IDS': 'List', 'FEATURES': 'List'}
MODIFIERS = 'CORRAL', 'SECRET', 'CLAMPED', 'OPTIONAL', 'OR_ZERO'


def described(name: str, text: str) -> str:
    if not text.strip():
        raise ValueError('%s has no description' % name)
    return text


def fill(text: str, indent: str = '') -> str:
    """Wraps a paragraph without breaking code spans and links."""
    text = re.sub(r'\[[^]]*\]\(|`[^`]*`',
                  lambda match: match[0].replace(' ', '\0'), text)
    return textwrap.fill(text, 100, subsequent_indent=indent,
                         break_long_words=False,
                         break_on_hyphens=False).replace('\0', ' ')


def item(text: str) -> str:
    return fill('- ' + text, '  ')


# ---- Configuration keys ----

def size(value: int) -> str:
    for shift, suffix in (30, 'G'), (20, 'M'), (10, 'k'):
        if value > 0 and value % (1 << shift) == 0:
            return '%d%s' % (value >> shift, suffix)
    return str(value)


def value_type(kind: str, arguments: List[str]) -> str:
    if kind == 'CHOICE':
        *others, last = ('`%s`' % string(choice) for choice in arguments)
        return '%s or %s' % (', '.join(others), last)
    if kind not in UNITS:
        return TYPES[kind]
    least, most = [0, *map(integer, arguments)][-2:]
    low, high = (size(limit) if kind == 'SIZE' else str(limit)
                 for limit in (least, most))
    if most != integer('INT32_MAX'):
        return '%s, %s to %s' % (UNITS[kind], low, high)
    return UNITS[kind] + (', at least %s' % low if least > 0 else '')


def default(column: str) -> str:
    if not column.startswith('UNSET('):
        return 'Default: `%s`' % string(column)
    text = string(unwrap(column)[1][0])
    return text if text == '' or text.startswith('Required') else \
        'Default: ' + text


def key_entry(name: str, row: Call) -> str:
    _, _, _, column, initial, description = row.arguments
    kind, arguments = unwrap(column)
    modifiers = []
    while kind in MODIFIERS:
        modifiers.append(kind)
        kind, arguments = unwrap(arguments[0])
    facts = [value_type(kind, arguments), default(initial)]
    if 'SECRET' in modifiers or kind == 'PASSWORD':
        facts.append('Secret')
    if 'CORRAL' in modifiers:
        facts.append('Corral only')
    return '### %s\n\n%s\n\n%s\n' % (
        name, fill('. '.join(filter(None, facts)) + '.'),
        fill(described(name, string(description))))


def key_name(row: Call) -> str:
    prefix = 'ssl.' if row.name.startswith('TLS_') else ''
    return prefix + string(row.arguments[0])


def keys(root: Path) -> Entries:
    return {key_name(row): key_entry(key_name(row), row) for row in
            calls(root / 'proto/config_keys.def', r'^(?:TLS_)?KEY')}


def unsupported_keys(root: Path) -> Entries:
    """Returns a table row for each group of keys. The name of the entry starts
    with the class of the keys, such as IGNORED."""
    groups: Dict[Tuple[str, str], List[str]] = {}
    reason = ''
    for row in calls(root / 'server/config/unsupported_keys.def', r'^[A-Z_]+'):
        if row.name == 'GROUP':
            reason = string(row.arguments[0])
            continue
        kind = re.findall('IGNORED|NOT_YET|REFUSED', row.name)[0]
        text = '`%s`' % key_name(row)
        if kind != 'IGNORED' and row.arguments[2] != 'NULL':
            text += ' (%s)' % string(row.arguments[2]).replace(' ', ', ')
        groups.setdefault((kind, described(text, reason)), []).append(text)
    return {kind + ' ' + reason: '| %s | %s |' % (', '.join(names), reason)
            for (kind, reason), names in groups.items()}


# ---- Metrics ----

def metric_entry(names: List[str], kind: str, help_text: str) -> str:
    """Formats the keys and other identifiers in the help text as code."""
    text = re.sub(r'\b[a-z]+(?:[A-Z_][a-z]+)+\b|(?<=\(label )\w+|srst',
                  r'`\g<0>`', described(names[0], help_text))
    return item('%s (%s): %s.' % (
        ', '.join('`%s`' % name for name in names), kind, text))


def mntr_name(name: str, kind: str) -> str:
    if kind == 'SUMMARY':
        name = re.sub(r'^(corral_)?', r'\1*_', name)
    return 'zk_' + name.replace('corral_peer_', 'corral_peer_ID_')


def metrics(root: Path) -> Entries:
    directory = root / 'server/admin'
    prometheus_only = re.findall(r'METRIC_(\w+)', code(directory / 'scrape.c'))
    for path in directory.glob('*.c'):
        prometheus_only += re.findall(r'metric_labelled\(\w+,\s*METRIC_(\w+)',
                                      code(path))
    entries = {}
    for row in calls(directory / 'metrics.def', r'^[A-Z_]+'):
        name, *columns, help_text = row.arguments
        kind = columns[0 if row.name == 'METRIC' else 1]
        scraped = string(columns[0]) if 'RENAMED' in row.name else name
        names = [] if name in prometheus_only else [mntr_name(name, kind)]
        if kind != 'MNTR_ONLY' and names != ['zk_' + scraped]:
            names.append(scraped)
        entries[name] = metric_entry(
            names, '`mntr` only' if kind == 'MNTR_ONLY' else kind.lower(),
            string(help_text))
    return entries


def proxy_metrics(root: Path) -> Entries:
    rows = [[string(column) for column in row.arguments[1:4]] for row in
            calls(root / 'tools/corral/recipes/proxy.c', r'^ +add_metric')]
    return {name: metric_entry([name], kind, text)
            for name, kind, text in rows}


# ---- Messages ----

def wait_reasons(root: Path) -> Entries:
    entries = {}
    for row in calls(root / 'proto/wait_reasons.def', r'^WAIT'):
        name, message, advice = map(string, row.arguments[1:])
        entries[name] = '### %s\n\n    %s\n\n%s\n' % (
            name, fill(message, '    '), fill(described(name, advice)))
    return entries


def events(root: Path) -> Entries:
    """The name of an entry starts with the event's group, such as CLIENT."""
    entries, group = {}, ''
    for row in calls(root / 'server/log/events.def', r'^GROUP|^EVENT'):
        name, *columns = row.arguments
        if row.name == 'GROUP':
            group = name
        else:
            levels, text = map(string, columns)
            entries[group + ' ' + name] = item(
                '`%s` (%s): %s' % (name, levels, described(name, text)))
    return entries


def alerts(root: Path) -> Entries:
    text = (root / 'contrib/prometheus/alerts.yml').read_text('utf-8')
    entries = {}
    for rule in text.split('- alert: ')[1:]:
        name = rule.split()[0]
        comment = ''.join(re.findall(r'# Advice:(.*\n(?: *#.*\n)*)', rule))
        advice = ' '.join(re.sub(r'\n *#', ' ', comment).split())
        entries[name] = item('`%s` (%s): %s' % (
            name, ''.join(re.findall(r'severity: (\w+)', rule)),
            described(name, advice)))
    return entries


def client_errors(root: Path) -> Entries:
    entries = {}
    for row in calls(root / 'proto/client_codes.def', r'^EXPLAINED'):
        name, value, _, exception, text = row.arguments
        entries[name] = item('`%s` (%s): %s' % (
            string(exception), value, described(name, string(text))))
    return entries


# ---- The health report ----

def health_fields(root: Path) -> Entries:
    notes = {'TRUSTED': ' Restricted.',
             'WAITING': ' Restricted while the server is serving clients.'}
    entries = {}
    for row in calls(root / 'proto/health.def', r'^[A-Z]+'):
        name, *_, visibility, text = row.arguments
        entries[name] = '| `%s` | %s%s |' % (
            name, described(name, string(text)), notes.get(visibility, ''))
    return entries


# ---- Pages ----

PAGES: Dict[str, Tuple[str, List[Callable[[Path], Entries]]]] = {
    'admin-commands.md': ('server/admin/admin-commands.md.in',
                          [health_fields]),
    'configuration.md': ('server/config/configuration.md.in',
                         [keys, unsupported_keys]),
    'metrics.md': ('server/admin/metrics.md.in', [metrics, proxy_metrics]),
    'messages.md': ('server/log/messages.md.in',
                    [wait_reasons, events, alerts, client_errors]),
}


def select(entries: Entries, patterns: List[str]) -> Iterator[str]:
    """Yields the entries that match the patterns, and removes them."""
    for pattern in patterns:
        names = fnmatch.filter(entries, pattern)
        if not names:
            raise ValueError('no definition matches %s' % pattern)
        yield from map(entries.pop, names)


def page(root: Path, name: str) -> str:
    template, readers = PAGES[name]
    entries = {reader.__name__: reader(root) for reader in readers}

    def expand(match: 're.Match[str]') -> str:
        kind, *patterns = match[1].split()
        return '\n'.join(select(entries[kind], patterns)).rstrip('\n') + '\n'

    text = re.sub(r'(?m)^@#.*\n+', '', (root / template).read_text('utf-8'))
    text = re.sub(r'(?m)^@((?:.+\n)+)', expand, text)
    for kind, unused in entries.items():
        if unused:
            raise ValueError('add %s to one of the @%s lists in %s' %
                             (', '.join(unused), kind, template))
    return '<!-- Generated by scripts/server_docs.py from %s. -->\n\n%s' % (
        template, text)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument('--check', action='store_true')
    parser.add_argument('source_dir', nargs='?', type=Path,
                        default=Path(__file__).parent.parent)
    options = parser.parse_args()
    root = options.source_dir
    return update(
        root,
        lambda: {'docs/reference/' + name: page(root, name) for name in PAGES},
        options.check, 'scripts/server_docs.py')


if __name__ == '__main__':
    sys.exit(main())
