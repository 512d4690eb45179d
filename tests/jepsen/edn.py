"""Reads and writes the part of EDN that histories use.

Keywords and symbols become plain strings, vectors and lists become tuples, maps become dicts, and
sets become frozensets. Tags are skipped. When written, a string that is one word becomes a keyword
again.
"""

import fractions
import functools
import re

# A vector of numbers is one token, because histories are full of them. A lone " begins a string
# that goes on in the next line.
TOKEN = re.compile(
    r"""\[[\d ]*\]|"(?:[^"\\]|\\.)*"|"|;[^\n]*|\\\S\w*|#?\{|#_|[\[\]()}]|[^\s,\[\](){}";]+""", re.S)
ESCAPE = re.compile(r"\\(u[0-9a-fA-F]{4}|.)", re.S)
ESCAPED = {"n": "\n", "t": "\t", "r": "\r", "b": "\b", "f": "\f"}
CHARACTERS = {"newline": "\n", "tab": "\t", "return": "\r", "space": " "}
NAMED = {"nil": None, "true": True, "false": False,
         "##Inf": float("inf"), "##-Inf": float("-inf"), "##NaN": float("nan")}
NUMBERS = (
    (re.compile(r"([+-]?\d+)N?"), int),
    (re.compile(r"([+-]?0x[0-9a-fA-F]+)"), lambda digits: int(digits, 16)),
    (re.compile(r"([+-]?\d+/0*[1-9]\d*)"), fractions.Fraction),
    (re.compile(r"([+-]?\d+(?:\.\d*)?(?:[eE][+-]?\d+)?)M?"), float),
)
WORD = re.compile(r"[A-Za-z][\w-]*")


class Map(dict):
    """A map may be a key of another one, or a member of a set."""

    def __hash__(self):
        return hash(frozenset(self.items()))


def map_of(items):
    if len(items) % 2:
        raise ValueError(f"the key {items[-1]} of a map has no value")
    return Map(zip(items[::2], items[1::2]))


OPENERS = {"[": tuple, "(": tuple, "{": map_of, "#{": frozenset}
DISCARD = (None, None)  # Among the open forms, it takes the next value and ends.


def unescape(letters):
    return chr(int(letters[1:], 16)) if len(letters) > 1 else ESCAPED.get(letters, letters)


@functools.lru_cache(1 << 16)
def atom(token):
    """The value of a keyword, a string, a character, a number or a symbol."""
    if token[0] == ":":
        return token[1:]
    if token[0] == '"':
        return ESCAPE.sub(lambda escape: unescape(escape[1]), token[1:-1])
    if token[0] == "\\":
        return token[1] if len(token) == 2 else CHARACTERS.get(token[1:]) or unescape(token[1:])
    if token.isdecimal():
        return int(token)
    for pattern, make in NUMBERS:
        if number := pattern.fullmatch(token):
            return make(number[1])
    if token.lstrip("+-")[:1].isdigit():
        raise ValueError(f"{token} is no number")
    return NAMED.get(token, token)


def numbers(token):
    return tuple(map(int, token[1:-1].split()))


def tokens(lines):
    """The tokens of each line, or of several lines if a string runs through them."""
    begun = ""
    for line in lines:
        found = TOKEN.findall(begun + line)
        begun = begun + line if '"' in found else ""
        if not begun:
            yield from found
    if begun:
        raise ValueError("the last string has no end")


def maps(lines):
    """Each map at the top, or in the one vector around all of them, as soon as it is read."""
    open_forms = []  # Pairs: how the form is made, and its items up to now.
    for token in tokens(lines):
        if token in OPENERS:
            open_forms.append((OPENERS[token], []))
            continue
        if token in ("]", ")", "}"):
            if not open_forms or open_forms[-1] is DISCARD:
                raise ValueError(f"{token} closes nothing")
            make, items = open_forms.pop()
            value = make(items)
            if make is map_of and (not open_forms or is_outer(open_forms)):
                yield value
                continue
            if not open_forms:
                continue
        elif token[0] in ";#" and token not in NAMED and token[1:2] != "'":
            if token == "#_":
                open_forms.append(DISCARD)
            continue
        elif not open_forms:
            raise ValueError(f"{token} is in no map")
        else:
            value = numbers(token) if token[0] == "[" else atom(token)
        if open_forms[-1] is DISCARD:
            open_forms.pop()
        else:
            open_forms[-1][1].append(value)
    if open_forms:
        raise ValueError("the last form has no end")


def is_outer(open_forms):
    return len(open_forms) == 1 and open_forms[0][0] is tuple


def text(value):
    """The EDN of a value."""
    if value is None:
        return "nil"
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, str):
        if WORD.fullmatch(value):
            return ":" + value
        return '"' + re.sub(r'(["\\])', r"\\\1", value).replace("\n", r"\n") + '"'
    if isinstance(value, dict):
        return "{" + ", ".join(f"{text(key)} {text(item)}" for key, item in value.items()) + "}"
    if isinstance(value, (list, tuple)):
        return "[" + " ".join(map(text, value)) + "]"
    return str(value)
