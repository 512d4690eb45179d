"""Fails for a setting that should have an effect and that no code reads.

The values of the settings are fields of the structs in conf/conf.h. The compiler gets a copy of that
header in which every field is deprecated, and so reports each place that uses one. A search for the
names would not do: many structs have a field `mode`. A function of conf/ whose name begins with
check_ or conf_check_ only says what is wrong with a value, so it does not count as a reader. Keys
that conf/keys.h marks as not in effect are exempt; the sample says so, and why. So are those that the
command line looks up by their path.

Usage: keys.py OUT SOURCE... -- COMPILER FLAG...   after a build into OUT
"""
import concurrent.futures
import os
import pathlib
import re
import subprocess
import sys
import tempfile

HEADER = "conf/conf.h"
TABLE = "conf/table.c"  # It names every field and reads none.
BY_PATH = "cli/settings_sys.c"
NOT_IN_EFFECT = ("IGNORED", "REFUSED")
STRUCT = re.compile(r"^struct (\w+) {$")
FIELD = re.compile(r"^(    \w[\w *]*?\b(\w+)(?:\[\w+\])?);")
FUNCTION = re.compile(r"^(\S+): In function '(\w+)':$")
CHECK = re.compile(r"(conf_)?check_")
USE = re.compile(rf"^\S*{HEADER}:(\d+):\d+: note:")
LISTS = """
#include "conf/keys.h"
#define KEY(path, env, type, field, range, fallback, example, when, sentence) @ path @ field @ when
KEYS_LOCAL(KEY) KEYS_POSTGRESQL_LOCAL(KEY) KEYS_POSTGRESQL_BOTH(KEY) KEYS_DYNAMIC(KEY)
"""


def read_keys(compiler):
    """The path, the field and the kind of effect of every key."""
    text = subprocess.run([*compiler, "-I.", "-E", "-P", "-x", "c", "-"], input=LISTS, check=True,
                          capture_output=True, text=True).stdout
    words = [word.strip() for word in text.split("@")[1:]]
    return [(re.sub(r'"\s*"|"', "", path), field, when)
            for path, field, when in zip(words[::3], words[1::3], words[2::3])]


def deprecate(folder):
    """Writes the copy of the header; returns the fields as "struct.field" by their lines."""
    lines = pathlib.Path(HEADER).read_text().splitlines()
    fields = {}
    struct = ""
    for number, line in enumerate(lines, 1):
        if match := STRUCT.match(line):
            struct = match[1]
        elif match := FIELD.match(line):
            fields[number] = f"{struct}.{match[2]}"
            lines[number - 1] = match[1] + " __attribute__((deprecated));"
    copy = pathlib.Path(folder, HEADER)
    copy.parent.mkdir()
    copy.write_text("\n".join(lines) + "\n")
    return fields


def used_lines(compiler, folder, source):
    """The lines of the header whose fields a source uses."""
    result = subprocess.run([*compiler, "-I", folder, "-I.", "-fsyntax-only", source],
                            capture_output=True, text=True, check=False,
                            env={**os.environ, "LC_ALL": "C"})
    if result.returncode != 0:
        sys.exit(result.stderr)
    lines = set()
    only_checks = False
    for message in result.stderr.splitlines():
        if match := FUNCTION.match(message):
            only_checks = source.startswith("conf/") and CHECK.match(match[2]) is not None
        elif (match := USE.match(message)) and not only_checks:
            lines.add(int(match[1]))
    return lines


def is_exempt(field, keys, code):
    """`field` is "struct.field"; the struct of a section is called after it."""
    struct, name = field.split(".")
    for path, place, when in keys:
        *sections, last = place.split(".")
        for above, part in zip(["", *sections], [*sections, last]):
            if part == name and above in ("", struct.removeprefix("conf_")) and (
                    part is not last  # A section: its own fields are looked at.
                    or when in NOT_IN_EFFECT or f'"{path}"' in code):
                return True
    return False


def main():
    split = sys.argv.index("--")
    out, sources, compiler = sys.argv[1], sys.argv[2:split], sys.argv[split + 1:]
    keys = read_keys(compiler)
    code = pathlib.Path(BY_PATH).read_text()
    readers = [source for source in sources if source != TABLE and
               HEADER in pathlib.Path(out, source).with_suffix(".d").read_text()]
    pool = concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0)))
    with tempfile.TemporaryDirectory() as folder, pool:
        fields = deprecate(folder)
        used = set().union(*pool.map(lambda source: used_lines(compiler, folder, source), readers))
    unread = [field for line, field in fields.items()
              if line not in used and not is_exempt(field, keys, code)]
    for field in unread:
        print(f"{HEADER}: no code reads {field}: give it an effect, or mark its key as without one")
    if not used:
        sys.exit("nothing is used at all: the compiler did not report it")
    sys.exit(len(unread) != 0)


main()
