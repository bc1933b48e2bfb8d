"""Reads function calls and the rows of macro tables from C source files."""
import re
from dataclasses import dataclass
from pathlib import Path
from typing import Iterator, List, Tuple

STRING = r'"(?:\\.|[^"\\])*"'
LITERAL = STRING + r"|'(?:\\.|[^'\\])*'"
CONSTANTS = {'INT32_MIN': -2**31, 'INT32_MAX': 2**31 - 1,
             'INT64_MAX / 2': 2**62 - 1}


@dataclass
class Call:
    name: str
    arguments: List[str]


def code(path: Path) -> str:
    """Returns the text of a file without its comments."""
    return re.sub(r'(%s)|/\*.*?\*/' % LITERAL, r'\1', path.read_text('utf-8'),
                  flags=re.S)


def split_arguments(text: str, start: int) -> List[str]:
    """Splits the argument list that begins after the parenthesis at start."""
    arguments, depth, begin = [], 0, start + 1
    for token in re.compile(LITERAL + r'|[(){},]').finditer(text, start):
        depth += {'(': 1, '{': 1, ')': -1, '}': -1}.get(token[0], 0)
        if depth == 0 or (depth == 1 and token[0] == ','):
            arguments.append(text[begin:token.start()].strip())
            begin = token.end()
        if depth == 0:
            return arguments
    raise ValueError('unclosed parenthesis: %s' % text[start:start + 40])


def calls(path: Path, pattern: str) -> Iterator[Call]:
    """Yields the calls of the macros or functions that match the pattern."""
    text = code(path)
    for match in re.finditer(r'(?m)(%s)\(' % pattern, text):
        yield Call(match[1].strip(), split_arguments(text, match.end() - 1))


def unwrap(text: str) -> Tuple[str, List[str]]:
    """Splits NAME or NAME(ARGUMENTS) into the name and the arguments."""
    name, parenthesis, _ = text.partition('(')
    return name, split_arguments(text, len(name)) if parenthesis else []


def string(text: str) -> str:
    """Returns the value of adjacent string literals."""
    if not re.fullmatch(r'(?:%s\s*)+' % STRING, text):
        raise ValueError('not a string literal: %s' % text)
    return re.sub(r'\\(.)', r'\1', ''.join(
        literal[1:-1] for literal in re.findall(STRING, text)))


def integer(text: str) -> int:
    """Returns the value of a number, a known constant or a power of two."""
    if text.startswith('INT64_C(1) << '):
        return 1 << int(text.split()[-1])
    return CONSTANTS[text] if text in CONSTANTS else int(text)
