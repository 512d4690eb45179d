#include "cli/adopt/inherit.h"

#include "tests/lib/settings.h"

static void assert_tree(struct settings *settings, const struct node *root, const char *expected)
{
    assert_true(tree_equal(root, settings_parse(settings, expected)));
}

TEST(test_the_variables_of_the_service_come_along)
{
    static const char *const service[] = {
        "INVOCATION_ID=1",
        "HOME=/h",
        "LANG=C",
        "PATRONI_NAME=a",
        "PGPASSWORD=pass",
        "HOMES=2",
        "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
        "https_proxy=p",
        "WALG_KEY=a=b",
        "=odd",
        "odd",
        NULL};
    static const char *const shell[] = {"LANG=C", "https_proxy=p", NULL};
    static const char *const by_hand[] = {"PATH=/opt/bin", "https_proxy=p", "SSH_TTY=1", NULL};
    struct settings *settings = settings_new();
    struct node *root =
        settings_parse(settings, "postgresql: {authentication: {replication: {password: own}}}");

    inherit_variables(&settings->tree, root, service, shell);
    assert_tree(
        settings, root,
        "postgresql: {authentication: {replication: {password: own}, superuser: {password: pass}},"
        " environment: {HOMES: 2, https_proxy: p, WALG_KEY: a=b}}");
    root = settings_parse(settings, "{}");
    inherit_variables(&settings->tree, root, by_hand, shell);
    assert_tree(settings, root, "postgresql: {environment: {PATH: /opt/bin}}");
}

TEST(test_paths_begin_where_patroni_ran)
{
    struct settings *settings = settings_new();
    struct node *root = settings_parse(
        settings, "{restapi: {certfile: api.crt}, tags: {dir: a}, postgresql: {data_dir: data/0, "
                  "bin_dir: /bin,"
                  " callbacks: {on_start: ./up.sh x, on_stop: logger a/b, on_reload: A=b/c run},"
                  " parameters: {archive_command: bin/push}}}");

    inherit_directory(&settings->tree, root, "/srv");
    assert_tree(
        settings, root,
        "{restapi: {certfile: /srv/api.crt}, tags: {dir: a}, postgresql: {data_dir: /srv/data/0, "
        "bin_dir: /bin,"
        " callbacks: {on_start: /srv/up.sh x, on_stop: logger a/b, on_reload: A=b/c run},"
        " parameters: {archive_command: bin/push}}}");
}
