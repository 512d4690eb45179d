#!/bin/sh
# Fails if git tracks a file of more than 1 MB in the tree of the current folder. Every clone would
# carry such a file for ever.
set -eu
limit=1000000

if [ ! -e .git ]; then
    echo 'skipped: this tree is no git clone, so no file is tracked'
    echo '0 passed, 0 failed, 1 skipped'
    exit 0
fi

# Both count: what git has, and what the next commit would take from the work tree.
entries=$(git -c core.quotePath=false ls-files --stage)
# shellcheck disable=SC2016 # For the inner shell.
large=$({
    echo "$entries" | sed 's/^[0-7]* \([0-9a-f]*\) ./\1/' |
        git cat-file --batch-check='%(objectsize) %(rest)'
    git ls-files -z --modified | xargs -0 -r sh -c \
        'for file; do [ ! -f "$file" ] || stat -c "%s %n" -- "$file"; done' sh
} | awk -v limit=$limit '$1 + 0 > limit && !seen[$0]++')

if [ -n "$large" ]; then
    echo "$large" | while read -r size file; do
        echo "$file has $size bytes, and a tracked file may have $limit: make it smaller," \
            'or take it out with "git rm --cached"'
    done
    echo '0 passed, 1 failed, 0 skipped'
    exit 1
fi
echo '1 passed, 0 failed, 0 skipped'
