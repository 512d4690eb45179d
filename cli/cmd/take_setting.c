#include "cli/cmd/take_setting.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistr.h>

#include "base/assert.h"
#include "base/name.h"
#include "cli/edit.h"
#include "cli/kit/await.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/own_cluster_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"
#include "cli/select.h"
#include "cli/told_findings.h"
#include "conf/hba_file.h"
#include "conf/pgparams.h"
#include "findings/alter_system.h"
#include "pgctl/sql/sql_pq.h"

#define HBA      "pg_hba"
#define SQL_SIZE 512
#define APPLY_MS 60000
#define POLL_MS  500

struct take {
    struct ctl *ctl;
    const struct node *cluster;
    const struct node *source;
    char name[ALTERED_NAME_SIZE]; /* It has only ALTERED_NAME_BYTES, so it is safe in SQL. */
};

static int parse(struct take *take, const char *word)
{
    const char *colon = strrchr(word, ':');
    const char *member;

    if (colon == NULL || colon[1] == '\0' || !text_copy(take->name, sizeof take->name, &colon[1])) {
        return ctl_error("--take \"%s\": specify MEMBER:PARAMETER or MEMBER:" HBA, word);
    }
    for (char *at = take->name; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    if (take->name[strspn(take->name, ALTERED_NAME_BYTES)] != '\0') {
        return ctl_error(
            "--take \"%s\": a name may contain only letters, digits, _ and dots", word);
    }
    member = tree_text_n(&take->ctl->tree, word, (size_t)(colon - word));
    if (member == NULL) {
        return ctl_error("out of memory");
    }
    take->source = member_find(take->cluster, member);
    if (take->source == NULL) {
        return select_unknown(tree_child(take->cluster, "members"), member);
    }
    return CTL_OK;
}

static enum status trust(
    struct ctl *ctl, const struct node *member, struct this_node *node, struct err *err)
{
    struct node *cluster = NULL;
    const struct node *known;

    if (own_cluster_ask(ctl, "--take", node, &cluster, err) != STATUS_OK) {
        return err->status;
    }
    known = member_find(cluster, member_field(member, "name"));
    if (member_field(known, "host")[0] == '\0' ||
        !text_equal(member_field(known, "host"), member_field(member, "host")) ||
        !text_equal(member_field(known, "port"), member_field(member, "port"))) {
        return ERR(
            err, REFUSED,
            "this node does not know the PostgreSQL address of %s; run --take on that node",
            member_field(member, "name"));
    }
    return STATUS_OK;
}

/* `value` gets the first cell, in the tree, or NULL if there is none. */
static int ask(struct ctl *ctl, const struct node *member, const char *sql, const char **value)
{
    struct server_login login = {
        .host = member_field(member, "host"),
        .port = member_field(member, "port"),
        .statement_timeout_ms = CTL_QUERY_MS,
    };
    struct query *query = NULL;
    struct this_node node;
    struct err err;
    int status = CTL_OK;

    *value = NULL;
    if (this_node_load(ctl->settings.path, &node, &err) != STATUS_OK ||
        trust(ctl, member, &node, &err) != STATUS_OK) {
        conf_unload(&node.file);
        return ctl_fail(&err);
    }
    login.user = &node.postgresql.superuser;
    login.database = node.postgresql.database;
    if (server_query(&login, sql, &query, &err) != STATUS_OK) {
        status = ctl_error(
            "PostgreSQL on %s: %s; fix that, and run this command again",
            member_field(member, "name"), err.text);
    } else if (query_row_count(query) > 0 && query_value(query, 0, 0) != NULL) {
        *value = tree_text(&ctl->tree, query_value(query, 0, 0));
    }
    query_close(query);
    conf_unload(&node.file);
    return tree_full(&ctl->tree) ? ctl_error("out of memory") : status;
}

static int put(struct ctl *ctl, struct node *config, const char *path, struct node *value)
{
    if (value == NULL || !edit_set(&ctl->tree, config, path, value) || tree_full(&ctl->tree)) {
        return ctl_error("%s cannot be added to the configuration", path);
    }
    return CTL_OK;
}

/* --- pg_hba.conf --- */

/* The server would refuse to send a text that is not in its encoding, so the file comes as hex. */
static const char *decode_file(struct tree *tree, const char *hex)
{
    const size_t length = strlen(hex) / 2;
    char *bytes = malloc(length + 1);
    const char *file;

    ASSERT(bytes != NULL);
    for (size_t i = 0; i < length; i++) {
        bytes[i] = (char)strtoul((const char[]){hex[2 * i], hex[2 * i + 1], '\0'}, NULL, 16);
    }
    file = tree_text_n(tree, bytes, length);
    free(bytes);
    return file;
}

static bool is_utf8(const char *bytes, size_t length)
{
    return u8_check((const uint8_t *)bytes, length) == NULL;
}

/* The configuration is UTF-8. A rule loses a comment in another encoding. */
static int add_rule(
    const struct take *take, const char *file, struct hba_file_rule rule, struct node *rules)
{
    struct hba_span span = {rule.bytes, rule.length, HBA_MAJOR_UNKNOWN};
    struct tree *tree = &take->ctl->tree;
    const char *line;

    if (memmem(span.text, span.length, HBA_BAN_MARK, strlen(HBA_BAN_MARK)) != NULL) {
        return CTL_OK; /* The cluster has it already. */
    }
    span = is_utf8(span.text, span.length) ? span : hba_without_comment(span);
    if (!is_utf8(span.text, span.length)) {
        unsigned number = 1;

        for (const char *at = file; at < span.text; at++) {
            number += *at == '\n';
        }
        return ctl_error(
            "pg_hba.conf on %s, line %u: this rule is not valid UTF-8; save the file as UTF-8",
            member_field(take->source, "name"), number);
    }
    line = tree_text_n(tree, span.text, span.length);
    if (line == NULL || rules == NULL) {
        return ctl_error("out of memory");
    }
    tree_append(rules, tree_string(tree, line));
    return CTL_OK;
}

static int read_rules(const struct take *take, struct node *config)
{
    static const char error_query[] =
        "SELECT concat('line ', line_number, ': ', error)"
        " FROM pg_hba_file_rules WHERE error NOT LIKE '%cannot match%'";
    static const char file_query[] =
        "SELECT encode(pg_read_binary_file(current_setting('hba_file')), 'hex')";
    const char *name = member_field(take->source, "name");
    struct tree *tree = &take->ctl->tree;
    struct node *rules = tree_list(tree);
    struct hba_file_rule rule;
    const char *file;
    const char *text;

    if (!told_has(take->cluster, take->source, FINDING_HBA_EDITED)) {
        return ctl_error(
            "%s reports no manual edit of pg_hba.conf; `" CTL_NAME
            " check` shows hba_edited a few seconds after an edit. If it shows hba_edit_set_aside, "
            "resolve that first",
            name);
    }
    if (ask(take->ctl, take->source, error_query, &text) != CTL_OK) {
        return CTL_FAILED;
    }
    if (text != NULL) {
        return ctl_error("pg_hba.conf on %s, %s; correct this line first", name, text);
    }
    if (ask(take->ctl, take->source, file_query, &text) != CTL_OK) {
        return CTL_FAILED;
    }
    file = decode_file(tree, text == NULL ? "" : text);
    if (file == NULL) {
        return ctl_error("out of memory");
    }
    for (text = file; hba_file_next(&text, &rule);) {
        if (add_rule(take, file, rule, rules) != CTL_OK) {
            return CTL_FAILED;
        }
    }
    if (rules != NULL && rules->count == 0) {
        return ctl_error("pg_hba.conf on %s has no rules, and would reject all clients", name);
    }
    return put(take->ctl, config, "postgresql." HBA, rules);
}

static int await_rules(const struct take *take)
{
    const char *name = member_field(take->source, "name");
    struct await await = await_begin(take->ctl, APPLY_MS, POLL_MS);

    do {
        struct node *cluster = NULL;
        struct err err;

        if (ctl_get(take->ctl, "/cluster", &cluster, NULL, &err) != STATUS_OK) {
            return ctl_fail(&err);
        }
        if (!told_has(cluster, member_find(cluster, name), FINDING_HBA_EDITED)) {
            return CTL_OK;
        }
    } while (await_more(&await));
    return ctl_error("%s has not written the new rules yet; see `" CTL_NAME " list`", name);
}

/* --- A parameter. --- */

/* The value of ALTER SYSTEM, or else the one that the other files give. */
static int ask_value(
    const struct take *take, const struct node *member, bool is_altered, const char **value)
{
    const char *column = "setting";
    char sql[SQL_SIZE];

    if (text_equal(take->name, "wal_keep_size")) { /* The daemon always writes it in MB. */
        column = "pg_size_bytes(regexp_replace(setting, '(?<=[0-9])$', 'MB')) / 1048576 || 'MB'";
    }
    sql_print(
        sql, sizeof sql,
        "SELECT %s FROM pg_file_settings WHERE lower(name) = '%s'"
        " AND sourcefile %s '%%/postgresql.auto.conf' ORDER BY seqno DESC LIMIT 1",
        column, take->name, is_altered ? "LIKE" : "NOT LIKE");
    return ask(take->ctl, member, sql, value);
}

/* A replica that never takes over may have its value on purpose. */
static bool is_reset(const struct take *take, const struct node *member)
{
    return member == take->source ||
           (edit_is_altered(member, take->name) &&
            (member_is_leader(member) || !member_flag(tree_child(member, "tags"), "nofailover")));
}

static const struct node *find_parameter(const struct node *config, const char *name)
{
    const struct node *parameters = tree_get(config, "postgresql.parameters");

    return parameters == NULL ? NULL : tree_child_nocase(parameters, name);
}

static int read_parameter(const struct take *take, struct node *config)
{
    const struct node *before = find_parameter(config, take->name);
    const char *value = NULL;
    char path[TREE_PATH_MAX];

    if (pgparams_is_shared(take->name) && !text_equal(take->name, "wal_keep_size")) {
        return ctl_error(
            "ALTER SYSTEM has no effect on %s, because all nodes need the same value; give it with "
            "-p %s=VALUE",
            take->name, take->name);
    }
    if (edit_is_altered(take->source, take->name) &&
        ask_value(take, take->source, true, &value) != CTL_OK) {
        return CTL_FAILED;
    }
    if (value == NULL) {
        return ctl_error(
            "%s does not report that ALTER SYSTEM set %s; specify the value with -p %s=VALUE",
            member_field(take->source, "name"), take->name, take->name);
    }
    for (const struct node *at = member_first(take->cluster, "members"); at != NULL;
         at = at->next) {
        if (is_reset(take, at)) {
            (void)printf(
                "ALTER SYSTEM RESET %s will follow on %s\n", take->name, member_field(at, "name"));
        }
    }
    text_print(
        path, sizeof path, "postgresql.parameters.%s", before != NULL ? before->key : take->name);
    return put(take->ctl, config, path, tree_string(&take->ctl->tree, value));
}

static int await_value(const struct take *take, const struct node *member, const char *wanted)
{
    const char *name = member_field(member, "name");
    struct await await = await_begin(take->ctl, APPLY_MS, POLL_MS);

    do {
        const char *value;

        if (ask_value(take, member, false, &value) != CTL_OK) {
            return CTL_FAILED;
        }
        if (value != NULL && text_equal(value, wanted)) {
            return CTL_OK;
        }
        await_tell(&await, "Waiting until %s has the new %s", name, take->name);
    } while (await_more(&await));
    return ctl_error(
        "%s has not applied the cluster's %s, so its ALTER SYSTEM value was kept; check whether "
        "its own settings file sets the parameter, or whether `" CTL_NAME " list` shows a cause",
        name, take->name);
}

static int reset(const struct take *take, const struct node *member, const char *wanted)
{
    const char *unused;
    char sql[SQL_SIZE];

    sql_print(sql, sizeof sql, "ALTER SYSTEM RESET \"%s\"", take->name);
    if (await_value(take, member, wanted) != CTL_OK ||
        ask(take->ctl, member, sql, &unused) != CTL_OK ||
        ask(take->ctl, member, "SELECT pg_reload_conf()", &unused) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf(
        "%s now gets %s from the cluster configuration\n", member_field(member, "name"),
        take->name);
    return CTL_OK;
}

/* The source comes last, so that the same command can finish after a failure. */
static int reset_all(const struct take *take, const struct node *config)
{
    const char *wanted = node_text(find_parameter(config, take->name));

    for (const struct node *at = member_first(take->cluster, "members"); at != NULL;
         at = at->next) {
        if (at != take->source && is_reset(take, at) && reset(take, at, wanted) != CTL_OK) {
            return CTL_FAILED;
        }
    }
    return reset(take, take->source, wanted);
}

/* --- All words. --- */

/* The words up to this one have been parsed. */
static bool is_repeated(const struct options_list *words, size_t index)
{
    for (size_t i = 0; i < index; i++) {
        if (text_equal_nocase(strrchr(words->values[i], ':'), strrchr(words->values[index], ':'))) {
            return true;
        }
    }
    return false;
}

int take_read(
    struct ctl *ctl, const struct node *cluster, const struct options_list *words,
    struct node *config)
{
    struct take take = {.ctl = ctl, .cluster = cluster};
    int status = CTL_OK;

    for (size_t i = 0; status == CTL_OK && i < words->count; i++) {
        if (parse(&take, words->values[i]) != CTL_OK) {
            return CTL_FAILED;
        }
        if (is_repeated(words, i)) {
            return ctl_error("--take specifies %s twice; choose one member", take.name);
        }
        status =
            text_equal(take.name, HBA) ? read_rules(&take, config) : read_parameter(&take, config);
    }
    return status;
}

int take_finish(
    struct ctl *ctl, const struct node *cluster, const struct options_list *words,
    const struct node *config)
{
    struct take take = {.ctl = ctl, .cluster = cluster};
    int status = CTL_OK;

    for (size_t i = 0; status == CTL_OK && i < words->count; i++) {
        if (parse(&take, words->values[i]) != CTL_OK) {
            return CTL_FAILED;
        }
        status = text_equal(take.name, HBA) ? await_rules(&take) : reset_all(&take, config);
    }
    return status;
}
