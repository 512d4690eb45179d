/*
 * The command support: one file with all that somebody needs who helps from afar. Things are
 * broken when it is used, so a part that fails says so in the file, and the others go on.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/name.h"
#include "base/revision.h"
#include "base/when.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/node_sys.h"
#include "cli/member.h"
#include "cli/output/listing.h"
#include "cli/output/visible.h"
#include "cli/support/machine_sys.h"
#include "cli/support/timeline.h"
#include "conf/load_sys.h"
#include "conf/secret_sys.h"
#include "conf/secrets.h"
#include "conf/tree_json.h"
#include "conf/tree_yaml.h"

#define FILE_BYTES ((size_t)32 << 20) /* More than all parts. It is touched only as it is used. */

#define WARNING_OF_LOGS                                                                            \
    "Statements, details and quoted values were removed from the logs; --full-logs keeps them. "   \
    "Names in double quotes remain, as in column \"x\", and so may secrets that pgbaton does not " \
    "know. Review the file before you send it."
#define WARNING_OF_FULL_LOGS                                                                      \
    "The logs may contain user data, such as statements and rows, and secrets that pgbaton does " \
    "not know. Review the file before you send it."
#define WARNING_OF_NAMES                                                                       \
    "The file contains no logs, but does contain the names of machines, databases and roles. " \
    "Review the file before you send it."

enum logs {
    LOGS_NONE,
    LOGS_WITHOUT_DATA,
    LOGS_FULL,
};

struct support {
    struct ctl *ctl;
    struct support_place place;
    struct secrets secrets;
    struct node *settings; /* Of this machine; NULL: `why_no_settings`. */
    struct err why_no_settings;
    struct node *events;
    struct node *answers; /* A map from the name of each node to what it has said. */
    struct text out;
};

static void begin_text(struct text *text)
{
    char *memory = malloc(FILE_BYTES);

    ASSERT(memory != NULL);
    text_init(text, memory, FILE_BYTES);
}

static void add_heading(struct support *support, const char *heading)
{
    text_addf(&support->out, "\n===== %s =====\n", heading);
}

static void add_failure(struct support *support, const struct err *err)
{
    text_addf(&support->out, "Not collected: %s\n", err->text);
}

static void add_tree(struct support *support, struct node *root, enum secrets_source source)
{
    struct err err;

    secrets_hide(&support->secrets, root, source);
    if (tree_yaml_print(root, &support->out, &err) != STATUS_OK) {
        add_failure(support, &err);
    }
}

/* --- This machine. --- */

/* They are not judged, because a mistake in them may be why somebody needs help. */
static void read_settings(struct support *support)
{
    struct tree *tree = &support->ctl->tree;
    struct support_place *place = &support->place;
    struct problems problems;
    const struct node *root;

    *place =
        (struct support_place){.ctl = support->ctl, .settings_path = support->ctl->settings.path};
    if (conf_gather(
            tree, place->settings_path, this_node_environment(), &support->settings,
            &support->why_no_settings) != STATUS_OK) {
        support->settings = NULL;
    } else {
        problems_init(&problems); /* `check` tells them. */
        secret_read_files(tree, support->settings, CONF_CHECK_CTL, &problems);
    }
    root = support->settings;
    place->data_dir = node_text(tree_get(root, "postgresql.data_dir"));
    place->store_dir = node_text(tree_get(root, "raft.data_dir"));
    place->log_dir = node_text(tree_get(root, "log.dir"));
    place->username = node_text(tree_get(root, "postgresql.authentication.superuser.username"));
    place->password = node_text(tree_get(root, "postgresql.authentication.superuser.password"));
    place->database = node_text(tree_get(root, "postgresql.database"));
    secrets_add(&support->secrets, getenv("PGPASSWORD"));
}

/* Its exit status says nothing that its output does not. */
static void print_check(const struct support_place *place)
{
    (void)check_report(place->ctl, NULL, ROWS_PRETTY, false, false);
}

static void print_list(const struct support_place *place)
{
    const struct listing view = {.form = ROWS_PRETTY, .extended = true};

    (void)listing_show(place->ctl, NULL, 0, &view);
}

/* `why_not` is the reason why this machine has no such part; NULL: it may have it. */
static void add_part(
    struct support *support, const char *heading, support_part *part, const char *why_not)
{
    add_heading(support, heading);
    if (why_not != NULL) {
        text_addf(&support->out, "Not collected: %s.\n", why_not);
    } else {
        support_capture(part, &support->place, &support->out);
    }
}

/* A daemon that is down has left them in its file. */
static void add_stored_events(struct support *support)
{
    struct node *answer = NULL;
    struct text text;
    struct err err;

    begin_text(&text);
    support_capture(support_print_events, &support->place, &text);
    if (tree_json_parse(&support->ctl->tree, text.data, text.length, &answer, &err) == STATUS_OK) {
        timeline_merge(&support->ctl->tree, support->events, answer);
        text_add(&support->out, "The events were read from this machine's event file.\n");
    } else {
        text_addf(&support->out, "Not collected: %s", text.data);
    }
    free(text.data);
}

/* --- The nodes. --- */

static void ask_node(struct support *support, const char *url)
{
    struct ctl *ctl = support->ctl;
    struct node *said = tree_map(&ctl->tree);
    struct node *answer = NULL;
    struct err err;

    if (said == NULL || ctl_get_at(ctl, url, "/state", &answer, NULL, &err) != STATUS_OK) {
        text_addf(&support->out, "Not collected: %s\n", said == NULL ? "out of memory" : err.text);
        return;
    }
    /* One node may have several addresses. */
    if (tree_child(support->answers, member_field(answer, "name")) != NULL) {
        return;
    }
    text_addf(&support->out, "%s responded at %s.\n", member_field(answer, "name"), url);
    tree_put(&ctl->tree, support->answers, member_field(answer, "name"), said);
    tree_put(&ctl->tree, said, "state", answer);
    if (ctl_get_at(ctl, url, "/cluster", &answer, NULL, &err) == STATUS_OK) {
        tree_put(&ctl->tree, said, "cluster", answer);
    } else {
        add_failure(support, &err);
    }
    if (ctl_get_at(ctl, url, "/events", &answer, NULL, &err) == STATUS_OK) {
        timeline_merge(&ctl->tree, support->events, answer);
    } else {
        add_failure(support, &err);
    }
}

static void add_events(struct support *support)
{
    struct ctl *ctl = support->ctl;
    struct node *cluster = NULL;
    struct err err;

    add_heading(support, "Events of all nodes");
    if (ctl->client != NULL && ctl_cluster(ctl, NULL, &cluster, &err) != STATUS_OK) {
        add_failure(support, &err);
    }
    for (uint32_t i = 0; ctl->client != NULL && i < ctl->nodes.count; i++) {
        ask_node(support, ctl->nodes.urls[i]);
    }
    if (support->place.store_dir != NULL &&
        tree_child(
            support->answers, ctl->settings.own_name == NULL ? "" : ctl->settings.own_name) ==
            NULL) {
        add_stored_events(support);
    }
    text_add(&support->out, "\n");
    timeline_add(&ctl->tree, support->events, &support->out);
}

static void add_settings(struct support *support)
{
    struct node *config = NULL;
    struct err err;

    add_heading(support, "Configuration of the cluster");
    if (support->answers->count == 0) {
        text_add(&support->out, "Not collected: no node is responding.\n");
    } else if (ctl_get(support->ctl, "/config", &config, NULL, &err) == STATUS_OK) {
        add_tree(support, config, SECRETS_IN_CONFIG);
    } else {
        add_failure(support, &err);
    }
    add_heading(support, "Settings of this machine");
    if (support->settings != NULL) {
        add_tree(support, support->settings, SECRETS_IN_SETTINGS);
    } else {
        add_failure(support, &support->why_no_settings);
    }
}

/* --- The file. --- */

/* The commands come first, because their processes must not inherit an open connection. */
static void collect(struct support *support, bool has_logs)
{
    const struct support_place *place = &support->place;
    const char *no_data =
        place->data_dir != NULL ? NULL : "the settings do not specify a data directory";

    add_part(support, "Findings: " CTL_NAME " check", print_check, NULL);
    add_part(
        support, "Members: " CTL_NAME " list", print_list,
        support->ctl->client != NULL ? NULL : "the settings cannot be used");
    add_events(support);
    add_part(support, "Sessions on this machine", support_print_sessions, no_data);
    add_settings(support);
    add_heading(support, "What each node reports: GET /state and GET /cluster");
    add_tree(support, support->answers, SECRETS_IN_ANSWER);
    if (has_logs) {
        add_part(
            support, "Log of the daemon", support_print_daemon_log,
            place->log_dir != NULL ? NULL
                                   : "without log.dir, the daemon logs to the service's output");
        add_part(support, "Log of PostgreSQL", support_print_postgres_log, no_data);
        add_part(support, "Journal", support_print_journal, NULL);
    }
}

/* `text` becomes the content of the file. */
static void finish(struct support *support, struct text *text)
{
    bool *marks = calloc(support->out.length + 1, sizeof *marks);
    struct text scrubbed;

    ASSERT(marks != NULL);
    begin_text(&scrubbed);
    if (tree_full(&support->ctl->tree)) {
        text_add(&scrubbed, "Nothing was collected: the responses do not fit in memory.\n");
    } else {
        secrets_scrub(&support->secrets, support->out.data, marks, &scrubbed);
    }
    visible_add_lines(text, scrubbed.data);
    if (text_overflowed(&support->out) || text_overflowed(&scrubbed) || text_overflowed(text)) {
        (void)fputs("The file was truncated at 32 MB.\n", stderr);
    }
    free(scrubbed.data);
    free(marks);
}

static int make_file(struct ctl *ctl, const char *path, enum logs logs)
{
    static const char *const warnings[] = {
        [LOGS_NONE] = WARNING_OF_NAMES,
        [LOGS_WITHOUT_DATA] = WARNING_OF_LOGS,
        [LOGS_FULL] = WARNING_OF_FULL_LOGS,
    };
    const char *warning = warnings[logs];
    struct support support = {
        .ctl = ctl, .events = tree_list(&ctl->tree), .answers = tree_map(&ctl->tree)};
    char now[WHEN_SIZE];
    struct text text;
    enum status status;
    struct err err;
    int fd;

    if (support_create(path, &fd, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    when_print(clock_wall_ms(), ' ', now);
    begin_text(&text);
    text_addf(
        &text,
        "%s\n" MASK_STARS " replaces a secret, a command, an unknown setting or user data.\n",
        warning);
    text_addf(&text, "Created at %s by " CTL_NAME " %s.\n", now, product_full_version());
    begin_text(&support.out);
    secrets_init(&support.secrets, &ctl->tree);
    read_settings(&support);
    support.place.has_full_logs = logs == LOGS_FULL;
    collect(&support, logs != LOGS_NONE);
    finish(&support, &text);
    status = support_write(path, fd, &text, &err);
    free(support.out.data);
    free(text.data);
    if (status != STATUS_OK) {
        return ctl_fail(&err);
    }
    text_addf(
        &ctl->text,
        "Wrote %s, with the responses of %u node%s.\n"
        "%s\n"
        "The sessions and logs come from this machine only, so run this command on the primary and "
        "on each node that has a problem.\n",
        path, support.answers->count, support.answers->count == 1 ? "" : "s", warning);
    return ctl_print(ctl);
}

int cmd_support(struct ctl *ctl, int argc, char **argv)
{
    const char *path = NULL;
    bool no_logs = false;
    bool full_logs = false;
    const struct options_spec specs[] = {
        OPTION_VALUE("output", 'o', &path, "FILE", "write to this new file"),
        OPTION_FLAG("no-logs", 0, &no_logs, "omit the logs"),
        OPTION_FLAG(
            "full-logs", 0, &full_logs, "keep the statements, details and values in the logs"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    char name[64];
    struct when when;

    if (!ctl_call_has(&call, 0, 0)) {
        return ctl_call_usage(&call, "support [OPTION]...");
    }
    if (no_logs && full_logs) {
        (void)ctl_error("--no-logs and --full-logs cannot be used together");
        return CTL_USAGE;
    }
    when_from_wall_ms(clock_wall_ms(), 0, &when);
    (void)snprintf(
        name, sizeof name, PRODUCT_NAME "-support-%04d%02d%02d-%02d%02d%02d.txt", when.year,
        when.month, when.day, when.hour, when.minute, when.second);
    return make_file(
        ctl, path != NULL ? path : name,
        no_logs     ? LOGS_NONE
        : full_logs ? LOGS_FULL
                    : LOGS_WITHOUT_DATA);
}
