# Completes the commands of pgbatonctl, their options, and the values of these. What exists is taken
# from `--help`, and the names of the members from the cluster.
#
# shellcheck shell=bash disable=SC2207 # The words have no spaces.
_pgbatonctl()
{
    local program=${COMP_WORDS[0]} current=${COMP_WORDS[COMP_CWORD]}
    local previous=${COMP_WORDS[COMP_CWORD - 1]} command='' value='' words='' help i

    # Bash takes --format=json for three words.
    [ "$previous" != = ] || previous=${COMP_WORDS[COMP_CWORD - 2]}
    [ "$current" != = ] || { previous=${COMP_WORDS[COMP_CWORD - 1]} && current=; }

    help=$("$program" --help 2>/dev/null)
    for ((i = 1; i < COMP_CWORD; i++)); do
        if [[ ${COMP_WORDS[i]} == [a-z]* ]] && grep -q "^  ${COMP_WORDS[i]}  " <<<"$help"; then
            command=${COMP_WORDS[i]}
            help=$("$program" "$command" --help 2>/dev/null)
            break
        fi
    done

    if [[ $previous == -* ]]; then # "ROLE" of "  -r, --role ROLE  only members with this role"
        value=$(sed -nE "/^  (-., )?${previous}[ ,]/s/^  (-., )?--[a-z0-9-]+ ([^ ]+)  .*/\2/p" <<<"$help")
    fi
    if [[ $value == FILE ]]; then
        compopt -o filenames 2>/dev/null
        COMPREPLY=($(compgen -f -- "$current"))
        return
    elif [[ $value == *'|'* ]]; then
        words=${value//|/ }
    elif [[ -z $value && $current == -* ]]; then
        words="$(grep -oE -- '^  -[^ ]+( --[^ ]+)?' <<<"$help" | tr -d ,) --help"
    elif [[ -z $value && (-z $command || $command == help) ]]; then
        words=$("$program" --help 2>/dev/null | sed -nE 's/^  ([a-z][a-z-]*)  .*/\1/p')
    elif [[ -z $value || $value == MEMBER ]]; then
        words=$(timeout 2 "${COMP_WORDS[@]:0:i}" list -f tsv 2>/dev/null | tail -n +2 | cut -f 1,2)
    fi
    COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -F _pgbatonctl pgbatonctl
