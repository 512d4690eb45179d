#include "conf/sample_passwords.h"

#include "base/name.h"
#include "base/text.h"

#define ROLES "postgresql.authentication."

#define IS_KNOWN "is a publicly known sample password; "

bool sample_passwords_have(const char *password)
{
    static const char *const others[] = {
        "change me", "secret", "choose-a-long-one", "choose-your-own"};

    for (size_t i = 0; password != NULL && i < ARRAY_SIZE(others); i++) {
        if (text_equal(password, others[i])) {
            return true;
        }
    }
    return password != NULL && text_starts_with(password, "change-me");
}

static void check_password(
    const struct node *node, const char *password, bool is_refused, struct problems *problems)
{
    if (!sample_passwords_have(password)) {
        return;
    }
    if (is_refused) {
        problem_error(
            problems, node,
            IS_KNOWN
            "a new cluster needs a random one on every node, for example from \"openssl rand -hex "
            "16\"; a node that joins an existing cluster needs no bootstrap section");
    } else {
        problem_mistake(
            problems, node,
            IS_KNOWN "use a random one, for example from \"openssl rand -hex 16\"; to replace it "
                     "in a running cluster, run `" CTL_NAME " secrets rotate`");
    }
}

static void check_key(
    const struct conf *conf, const char *path, bool is_refused, struct problems *problems)
{
    const struct node *node = tree_get(conf->root, path);

    check_password(node, node_text(node), is_refused, problems);
}

static void check_api(const struct conf *conf, bool is_refused, struct problems *problems)
{
    const struct node *node = tree_get(conf->root, "restapi.authentication.password");

    check_password(
        node_text(node) != NULL ? node : tree_get(conf->root, "restapi.auth"),
        conf->restapi.authentication.password, is_refused, problems);
    check_key(conf, "restapi.authentication.next_password", is_refused, problems);
}

void sample_passwords_check(const struct conf *conf, bool may_begin, struct problems *problems)
{
    static const char *const roles[] = {
        ROLES "superuser.password", ROLES "replication.password", ROLES "rewind.password"};
    const bool begins = may_begin && conf->bootstrap.present && !conf->witness;
    /* A backup or another cluster brings its own roles. */
    const bool runs_initdb = begins && conf->bootstrap.custom == NULL &&
                             tree_get(conf->root, "bootstrap.dcs.standby_cluster") == NULL;
    const struct node *users = runs_initdb ? conf->bootstrap.users : NULL;

    check_api(conf, begins, problems);
    for (size_t i = 0; i < ARRAY_SIZE(roles); i++) {
        check_key(conf, roles[i], runs_initdb, problems);
    }
    for (const struct node *at = users == NULL ? NULL : users->first; at != NULL; at = at->next) {
        const struct node *password = at->kind == NODE_MAP ? tree_child(at, "password") : NULL;

        check_password(password, node_text(password), true, problems);
    }
}
