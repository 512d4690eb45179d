#!/bin/sh
# Prints the revision of this tree: "1a2b3c4", or "1a2b3c4.modified" if tracked files differ from
# it. Prints nothing if it is unknown.
#
# A tree without git has it in revision.txt, where `git archive` and the builds of packages put it.
set -eu
cd "$(dirname "$0")/.."

# A tree that was unpacked inside of another clone must not take the revision of that one.
if [ -e .git ] && commit=$(git rev-parse --quiet --verify HEAD 2>/dev/null); then
    changes=$(git --no-optional-locks status --porcelain --untracked-files=no)
    printf '%.7s%s\n' "$commit" "${changes:+.modified}"
else
    sed -n 's/^\([0-9a-f]\{7\}\)[0-9a-f]*\(\(\.modified\)\{0,1\}\)$/\1\2/p' base/revision.txt
fi
