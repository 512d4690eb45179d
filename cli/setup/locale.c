#include "cli/setup/locale.h"

#include <stdio.h>
#include <string.h>

#include "base/layout.h"
#include "cli/kit/unit_sys.h"
#include "cli/member.h"
#include "cli/setup/from_server.h"
#include "pgctl/os/programs_sys.h"

/* A map of the service's variables; NULL if systemd does not tell them. */
static const struct node *read_variables(struct ctl *ctl)
{
    struct node *variables = tree_map(&ctl->tree);
    struct text words = ctl->text;

    if (!unit_add_variables(&words)) {
        return NULL;
    }
    for (char *rest = words.data; rest != NULL;) {
        char *value = strsep(&rest, " \n");
        const char *name = strsep(&value, "=");

        if (value != NULL) {
            ctl_put_text(ctl, variables, name, value);
        }
    }
    return variables;
}

/* An installer often adds the country's LC_TIME or LC_MONETARY, which other machines lack. So a
 * variable for one category counts only if none names the locale as a whole. */
static const char *find_name(const struct node *variables)
{
    static const char *const order[] = {"LC_ALL", "LANG", "LC_COLLATE", "LC_CTYPE"};

    for (size_t i = 0; i < ARRAY_SIZE(order); i++) {
        const char *name = member_field(variables, order[i]);

        if (name[0] != '\0') {
            return name;
        }
    }
    return "C";
}

void locale_choose(struct ctl *ctl, struct node *root)
{
    /* locale_check() looks at these options, and not at --locale. */
    static const char *const options[] = {"lc-collate",  "lc-ctype",   "lc-messages",
                                          "lc-monetary", "lc-numeric", "lc-time"};
    const struct node *variables = read_variables(ctl);
    struct node *initdb = tree_child_mutable(tree_child_mutable(root, "bootstrap"), "initdb");
    const char *name;

    if (variables == NULL) {
        return;
    }
    name = find_name(variables);
    if (!programs_know_locale(name)) {
        (void)printf(
            "This machine is configured for the locale %s, which is not installed.\n", name);
        name = "C";
    }
    (void)printf("The database will use the locale %s.\n", name);
    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        struct node *option = tree_map(&ctl->tree);

        ctl_put_text(ctl, option, options[i], name);
        tree_append(initdb, option);
    }
}

int locale_check(const struct node *root)
{
    SERVER_EACH (root, "bootstrap.initdb") {
        const char *name = at->kind == NODE_MAP ? node_text(at->first) : NULL;

        if (name != NULL && text_starts_with(at->first->key, "lc-") &&
            !programs_know_locale(name)) {
            return ctl_error(
                "the database will use the first node's locale, %s; add it with " LAYOUT_ADD_LOCALE,
                name);
        }
    }
    return CTL_OK;
}
