#!/usr/bin/env python3
"""Checks that docs/reference/openapi.json describes the same operations and
inputs as the route table in http/gateway/gateway.c.
Usage: openapi.py SOURCE_DIR"""
import json
import os
import re
import sys
from typing import Any, Dict, Set

SPEC = 'docs/reference/openapi.json'
ROUTES = 'http/gateway/gateway.c'

# Maps an operation such as "GET /v1/node" to descriptions of its inputs.
Operations = Dict[str, Set[str]]


def words_of(source: str, array: str) -> Set[str]:
    """Returns the words of a string constant in C source."""
    found = re.search(r'char %s\[\] =\s*"([^"]*)"' % array, source)
    assert found, '%s: cannot find %s[]' % (ROUTES, array)
    return set(found[1].split())


def read_routes(source: str) -> Operations:
    source = re.sub(r' "\s+"', ' ', source)  # Join adjacent string literals.
    kinds = {**dict.fromkeys(words_of(source, 'flags'), 'flag'),
             **dict.fromkeys(words_of(source, 'lists'), 'list')}
    table = source.partition('} routes[] = {')[2].partition('\n};')[0]
    rows = re.findall(
        r'\{"(\w*)",\s*HTTP_(\w+),\s*([^,]+),\s*\w+,\s*"([^"]*)"\}', table)
    assert rows and len(rows) == table.count('HTTP_'), (
        '%s: cannot parse routes[]' % ROUTES)
    operations = {}
    for name, method, accepts, parameters in rows:
        inputs = {'query %s %s' % (kinds.get(word, 'parameter'), word)
                  for word in parameters.split()}
        if 'PATH' in accepts:
            inputs.add('path')
        if 'BODY' in accepts:
            inputs.add('request body')
        if 'CONDITIONS' in accepts:
            inputs |= {'If-Match', 'If-None-Match'}
        operations[('%s /v1/%s' % (method, name)).rstrip('/')] = inputs
    return operations


def resolve(spec: Any, value: Any) -> Any:
    """Follows a reference, if the value is one."""
    if '$ref' not in value:
        return value
    for name in value['$ref'].split('/')[1:]:
        spec = spec[name]
    return spec


def read_inputs(spec: Any, item: Any, method: str) -> Set[str]:
    operation = item[method]
    inputs = {'request body'} if 'requestBody' in operation else set()
    for entry in item.get('parameters', []) + operation.get('parameters', []):
        parameter = resolve(spec, entry)
        name, place = parameter['name'], parameter['in']
        if place == 'path':
            inputs.add('path')
        elif name in ('If-Match', 'If-None-Match'):
            inputs.add(name)
        elif place == 'query' and name != 'ensemble':  # Valid on all routes.
            kind = {'boolean': 'flag', 'array': 'list'}.get(
                resolve(spec, parameter['schema'])['type'], 'parameter')
            inputs.add('query %s %s' % (kind, name))
    return inputs


def read_spec(spec: Any) -> Operations:
    return {'%s %s' % (method.upper(), url.partition('/{')[0]):
            read_inputs(spec, item, method)
            for url, item in spec['paths'].items()
            for method in item if method != 'parameters'}


def flatten(operations: Operations) -> Set[str]:
    return {*operations, *('%s: %s' % (name, one)
                           for name, inputs in operations.items()
                           for one in inputs)}


def main(root: str) -> int:
    with open(os.path.join(root, ROUTES), encoding='utf-8') as file:
        routes = flatten(read_routes(file.read()))
    with open(os.path.join(root, SPEC), encoding='utf-8') as file:
        described = flatten(read_spec(json.load(file)))
    for name in sorted(routes - described):
        print('%s: missing %s' % (SPEC, name))
    for name in sorted(described - routes):
        print('%s: not in %s: %s' % (SPEC, ROUTES, name))
    if routes != described:
        return 1
    print('openapi: ok')
    return 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1] if len(sys.argv) > 1 else '.'))
