#include "cli/setup/locale.h"

#include <string.h>

#include "cli/kit/run_sys.h"
#include "cli/setup/server.h"
#include "pgctl/os/programs_sys.h"

void locale_choose(struct ctl *ctl, struct node *root)
{
    /* `locale` applies the order of the variables, and puts quotes around what it has derived. */
    static const char script[] =
        "v=$(systemctl show-environment); [ -n \"$v\" ]; set -f;"
        "[ -z \"$(systemctl show -p EnvironmentFiles --value $0)\" ];"
        "env -i $(printf '%s\\n' $v $(systemctl show -p Environment --value $0) |"
        " grep -E '^(LANG|LC_[A-Z]+)=') locale 2>/dev/null | tr -d '\"' |"
        " sed -nE 's/^LC_(COLLATE|CTYPE|MESSAGES|MONETARY|NUMERIC|TIME)=/lc-\\L\\1 /p'";
    const char *const argv[] = {"/bin/sh", "-ec", script, PRODUCT_NAME, NULL};
    char output[1024];
    char *rest = output;
    const bool is_told = run_program(argv, output, sizeof output) == 0;

    while (is_told && rest != NULL && text_starts_with(rest, "lc-")) {
        const char *key = strtok_r(rest, " ", &rest);
        const char *name = strtok_r(NULL, "\n", &rest);
        struct node *option = tree_map(&ctl->tree);

        ctl_put_text(ctl, option, key, name != NULL && programs_know_locale(name) ? name : "C");
        tree_append(tree_child_mutable(tree_child_mutable(root, "bootstrap"), "initdb"), option);
    }
}

int locale_check(const struct node *root)
{
    SERVER_EACH (root, "bootstrap.initdb") {
        const char *name = at->kind == NODE_MAP ? node_text(at->first) : NULL;

        if (name != NULL && text_starts_with(at->first->key, "lc-") &&
            !programs_know_locale(name)) {
            return ctl_error(
                "the database gets the locale %s of the first node; add it with `dpkg-reconfigure "
                "locales`",
                name);
        }
    }
    return CTL_OK;
}
