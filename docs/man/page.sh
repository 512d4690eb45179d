#!/bin/sh
# Usage: page.sh PAGE PROGRAM >MAN-PAGE
#
# Prints the man page. Two lines of PAGE stand for what the program itself says:
#   @options@   its options, as --help has them
#   @commands@  its commands, each with its options
#   @version@   the version, anywhere in a line
set -eu
page=$1
program=$2

# Reads the output of --help. A hyphen that users type is \- in a man page.
options() {
    awk '
        function text(string) { gsub(/\\/, "\\e", string); gsub(/-/, "\\-", string); return string }
        /^  -/ {
            end = match($0, /[^ ]  +/)
            if (end == 0) next # Without a purpose there is nothing to say.
            print ".TP\n\\fB" text(substr($0, 3, end - 2)) "\\fR"
            print "\\&" text(substr($0, end + RLENGTH))
        }'
}

# Reads paragraphs of --help. An example keeps its own line.
prose() {
    echo .P
    sed -E '/^$/d; s/\\/\\e/g; s/-/\\-/g; s/^ *(sudo .*)/.br\n\1/; t; s/^Danger:$/.P\n&/; t; s/^ */\\\&/'
}

commands() {
    "$program" --help | sed -nE 's/^  ([a-z][a-z-]*)  +/\1 /p' | while read -r name purpose; do
        help=$("$program" "$name" --help)
        usage=$(echo "$help" | sed -n 's/^Usage: [^ ]* //p')
        printf '.SS "%s"\n\\&%s\n' "$usage" "$purpose" | sed 's/-/\\-/g'
        echo "$help" | sed -n '3,/^$/p' | prose
        echo "$help" | options
        echo "$help" | sed -n '/^Examples*:$/,$p' | prose
    done
}

version=$("$program" --version 2>/dev/null || "$program" version)
while IFS= read -r line; do
    case $line in
    @options@) "$program" --help | options ;;
    @commands@) commands ;;
    *) printf '%s\n' "$line" | sed "s/@version@/${version##* }/" ;;
    esac
done <"$page"
