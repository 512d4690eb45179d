/*
 * The configuration of the cluster. The command compares the text that it read with the text that
 * the user wants, and sends only the difference. It also sends the version that it read. So if two
 * users edit at the same time, one of them is told.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/number.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/cmd/config.h"
#include "cli/cmd/take_setting.h"
#include "cli/edit.h"
#include "cli/editor_sys.h"
#include "cli/hba_order_sys.h"
#include "cli/kit/cluster.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/output/colour.h"
#include "cli/output/colour_sys.h"
#include "cli/output/diff_sys.h"
#include "cli/pgbouncer/hba_effects_sys.h"
#include "cli/prompt_sys.h"
#include "cli/restarts.h"
#include "conf/conf.h"
#include "conf/hba.h"
#include "conf/misspelt.h"
#include "conf/secrets.h"
#include "conf/tree_yaml.h"
#include "conf/value.h"

#define YAML_BYTES       ((size_t)1 << 20)
#define DIFFERENCE_BYTES (3 * YAML_BYTES) /* Both texts, and a mark before each line. */
#define WRONG_SIZE       4096
#define TTL_LEAST_MS     1000 /* The cluster refuses less. */
#define PARAMETERS       "postgresql.parameters."
#define TRIES_MAX        5
#define COMMENT          "#!" /* What our own comments in an edited text begin with. */

struct change {
    bool quiet;
    bool force;
    struct options_list settings;   /* -s */
    struct options_list parameters; /* -p */
    struct options_list taken;      /* --take */
    const char *apply;
    const char *replace;
    struct node *wanted; /* The whole configuration; NULL: the others say what is wanted. */
};

/* A parameter is one text. YAML counts only if it has removed quotes or changed nothing, so that
 * neither "%m [%p] " nor "a #b" loses a character. A list stays one, and is refused with advice. */
static struct node *read_parameter(struct tree *tree, const char *typed)
{
    const char *first = &typed[strspn(typed, " ")];
    struct node *value = NULL;
    struct err no_yaml;

    if (tree_yaml_parse(tree, typed, strlen(typed), NULL, &value, &no_yaml) == STATUS_OK &&
        value->kind != NODE_MAP &&
        (value->kind != NODE_STRING || *first == '"' || *first == '\'' ||
         text_equal(value->text, first))) {
        return value;
    }
    return tree_string(tree, typed);
}

/* "a.b.c=VALUE" or, behind `prefix`, "work_mem=VALUE"; VALUE is YAML. */
static int apply_setting(
    struct ctl *ctl, struct node *config, const char *prefix, const char *setting)
{
    const char *equals = strchr(setting, '=');
    struct node *value = NULL;
    char path[TREE_PATH_MAX];
    struct text text;
    struct err err;

    if (equals == NULL) {
        return ctl_error("\"%s\" is not in the form KEY=VALUE", setting);
    }
    text_init(&text, path, sizeof path);
    text_add(&text, prefix);
    text_add_bytes(&text, setting, (size_t)(equals - setting));
    /* A document without a value would be taken for an empty map. */
    if (tree_plain_kind(equals + 1) == NODE_NULL) {
        value = tree_scalar(&ctl->tree, NODE_NULL, "");
    } else if (text_starts_with(path, PARAMETERS)) {
        value = read_parameter(&ctl->tree, equals + 1);
    } else if (
        tree_yaml_parse(&ctl->tree, equals + 1, strlen(equals + 1), NULL, &value, &err) !=
        STATUS_OK) {
        return ctl_error("\"%s\": %s", setting, err.text);
    }
    if (text_overflowed(&text) || value == NULL || !edit_set(&ctl->tree, config, path, value)) {
        return ctl_error("\"%s\" is not a valid setting name", setting);
    }
    return CTL_OK;
}

static int apply_settings(struct ctl *ctl, const struct change *change, struct node *config)
{
    int status = CTL_OK;

    for (size_t i = 0; status == CTL_OK && i < change->settings.count; i++) {
        status = apply_setting(ctl, config, "", change->settings.values[i]);
    }
    for (size_t i = 0; status == CTL_OK && i < change->parameters.count; i++) {
        status = apply_setting(ctl, config, PARAMETERS, change->parameters.values[i]);
    }
    return status;
}

static enum status parse_map(
    struct ctl *ctl, const char *data, size_t length, const char *file, struct node **root,
    struct err *err)
{
    const enum status status = tree_yaml_parse(&ctl->tree, data, length, file, root, err);

    return status != STATUS_OK || (*root)->kind == NODE_MAP
               ? status
               : ERR(err, INVALID, "%s: expected a YAML map of settings", file);
}

static int read_file(struct ctl *ctl, const char *path, struct node **root)
{
    char *data = NULL;
    size_t length = 0;
    enum status status;
    struct err err;

    if (editor_read(path, &data, &length, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    status = parse_map(ctl, data, length, path, root, &err);
    free(data);
    return status != STATUS_OK ? ctl_fail(&err) : CTL_OK;
}

/* The configuration as the options want it, made from a copy of what there is. */
static int make_wanted(struct ctl *ctl, const struct change *change, struct node **config)
{
    const struct node *stored = *config;
    struct node *patch = NULL;
    int status = CTL_OK;

    if (change->wanted != NULL) {
        *config = change->wanted;
    } else if (change->replace != NULL) {
        status = read_file(ctl, change->replace, config);
        if (status == CTL_OK &&
            (*config)->count == 0) { /* Most often a command before it failed. */
            return ctl_error(
                "%s contains no settings, and would remove all of them; include at least one, such "
                "as ttl",
                change->replace);
        }
    } else if (change->apply != NULL) {
        status = read_file(ctl, change->apply, &patch);
        if (status == CTL_OK) {
            hba_keep_bans(&ctl->tree, patch, stored);
            (void)tree_merge(&ctl->tree, *config, patch);
        }
    }
    if (status != CTL_OK) {
        return status;
    }
    /* The dump of a cluster brings its bans to one that has never had any. */
    if (change->replace != NULL ||
        (change->wanted != NULL && tree_child(stored, "manual_rejects") != NULL)) {
        hba_keep_bans(&ctl->tree, *config, stored);
    }
    return apply_settings(ctl, change, *config);
}

static enum colour colour_of(char mark)
{
    switch (mark) {
    case '+':
        return COLOUR_GOOD;
    case '-':
        return COLOUR_WRONG;
    case '@':
        return COLOUR_PLACE;
    default:
        return COLOUR_NONE;
    }
}

static void add_difference(const char *difference, struct text *out)
{
    const bool coloured = colour_is_wanted();

    while (*difference != '\0') {
        const size_t length = strcspn(difference, "\n");

        colour_add(out, coloured ? colour_of(difference[0]) : COLOUR_NONE, difference, length);
        text_add(out, "\n");
        difference += length;
        difference += *difference == '\n';
    }
}

static int show_difference(struct ctl *ctl, const char *before, const struct node *wanted)
{
    char *after = malloc(YAML_BYTES);
    char *lines = malloc(DIFFERENCE_BYTES);
    struct text text;
    struct err err;
    int status = CTL_OK;

    if (after == NULL || lines == NULL) {
        status = ctl_error("out of memory");
        goto out;
    }
    text_init(&text, after, YAML_BYTES);
    if (tree_yaml_print(wanted, &text, &err) != STATUS_OK) {
        status = ctl_fail(&err);
        goto out;
    }
    text_init(&text, lines, DIFFERENCE_BYTES);
    if (diff_unified(before, after, &text, &err) != STATUS_OK) {
        status = ctl_error("could not show the diff: %s; use --quiet to skip it", err.text);
        goto out;
    }
    add_difference(lines, &ctl->text);
    status = text_overflowed(&text) ? ctl_error("the diff is too long to show; use --quiet")
                                    : ctl_print(ctl);

out:
    free(lines);
    free(after);
    return status;
}

/* What became of a configuration that somebody wants. */
enum outcome {
    OUTCOME_DONE,
    OUTCOME_WRONG, /* It can be corrected, and a text says what is wrong. */
    OUTCOME_ENDED, /* It failed for another reason, which was printed. */
};

static enum outcome report(struct client_answer *answer, struct text *wrong)
{
    const char *body = ctl_answer_text(answer);

    switch (answer->code) {
    case 200:
        (void)printf("Configuration changed\n");
        if (answer->kept[0] != '\0') {
            (void)printf("These masked keys keep their stored values: %s\n", answer->kept);
        }
        return OUTCOME_DONE;
    case 400:
    case 422:
        text_addf(wrong, "the configuration was rejected: %s", body);
        return OUTCOME_WRONG;
    case 409:
    case 412:
        (void)ctl_error("the configuration was changed concurrently; run edit-config again");
        return OUTCOME_ENDED;
    default:
        (void)ctl_error("the configuration was not changed: %ld, %s", answer->code, body);
        return OUTCOME_ENDED;
    }
}

/* A configuration that is being edited. */
struct edited {
    const struct node *config; /* What there is ... */
    const char *before;        /* ... and the same as text. */
    const char *etag;
    const struct node *cluster; /* The answer to GET /cluster. */
};

static int64_t ttl_of(const struct node *config)
{
    const char *text = node_text(tree_child(config, "ttl"));
    int64_t ttl_ms = 0;

    if (text == NULL) {
        return 2000; /* The default. */
    }
    if (!value_seconds(text, &ttl_ms)) {
        return 0; /* The daemon will reject it. */
    }
    return ttl_ms < CONF_TTL_MAX_MS ? ttl_ms : CONF_TTL_MAX_MS;
}

/* A step that is under way ends first. Each further one at most doubles the ttl, and takes as long
 * as the longer of its two values (keep_ttl() in ha/leader/upkeep.c). */
static void tell_ttl(const struct edited *edited, const struct node *wanted)
{
    const struct node *step = tree_child(edited->cluster, "ttl_change");
    const uint64_t old_ms = (uint64_t)ttl_of(edited->config);
    const uint64_t new_ms = (uint64_t)ttl_of(wanted);
    uint64_t ttl_ms = u64_max(step == NULL ? old_ms : member_number(step, "to_ms"), TTL_LEAST_MS);
    uint64_t wait_ms = member_number(step, "within_ms");
    const bool takes_steps = new_ms > 2 * ttl_ms;

    if (old_ms == new_ms || new_ms < TTL_LEAST_MS) {
        return;
    }
    while (ttl_ms != new_ms) {
        const uint64_t next_ms = u64_min(new_ms, 2 * ttl_ms);

        wait_ms += u64_max(ttl_ms, next_ms) * 101 / 100;
        ttl_ms = next_ms;
    }
    (void)printf(
        "The new ttl takes effect %s%" PRIu64 " s after the change. %s\n",
        step == NULL ? "" : "at most ", (wait_ms + 999) / 1000,
        takes_steps ? "Until then, ttl rises in steps that at most double it, so a mistake has "
                      "little effect if you correct it soon"
                    : "Until then, the leader lease may last for the longer of the old and the new "
                      "ttl, so a failover may take that long. A failover restarts the wait for the "
                      "new ttl. Any further change of ttl waits for this one");
}

/* Somebody else was faster. True if that changed other settings, so that the same difference is
 * still what the user wants; `etag` is then that of the newest version. Whoever replaces the whole
 * configuration wants nothing else in it. */
static bool is_compatible(
    struct ctl *ctl, const struct change *change, const struct edited *edited,
    const struct node *difference, char *etag)
{
    struct node *newest = NULL;
    struct err err;

    return change->replace == NULL && change->wanted == NULL &&
           ctl_get(ctl, "/config", &newest, etag, &err) == STATUS_OK && newest->kind == NODE_MAP &&
           edit_is_compatible(&ctl->tree, edited->config, newest, difference);
}

static enum outcome send_difference(
    struct ctl *ctl, const struct change *change, const struct edited *edited,
    const struct node *wanted, struct text *wrong)
{
    const struct node *difference = edit_difference(&ctl->tree, edited->config, wanted);
    char etag[CLIENT_ETAG_SIZE] = "";
    const struct ctl_request request = cluster_patch_request(difference, etag);
    enum outcome outcome = OUTCOME_ENDED;
    struct client_answer answer;
    bool again = true;
    struct err err;

    text_copy_cut(etag, sizeof etag, edited->etag);
    for (int tries = 1; again; tries++) {
        if (tree_full(&ctl->tree)) {
            (void)ctl_error("out of memory");
            return OUTCOME_ENDED;
        }
        if (ctl_send(ctl, &request, &answer, &err) != STATUS_OK) {
            (void)ctl_fail(&err);
            again = false;
        } else {
            again = (answer.code == 409 || answer.code == 412) && tries < TRIES_MAX &&
                    is_compatible(ctl, change, edited, difference, etag);
            outcome = again ? OUTCOME_ENDED : report(&answer, wrong);
        }
        client_answer_deinit(&answer);
    }
    return outcome;
}

static bool is_stdin(const char *path)
{
    return path != NULL && text_equal(path, "-");
}

static void tell_effects(
    struct ctl *ctl, const struct change *change, const struct edited *edited,
    const struct node *wanted)
{
    const struct node *difference = edit_difference(&ctl->tree, edited->config, wanted);

    tell_ttl(edited, wanted);
    restarts_tell(edited->config, wanted, edited->cluster, &ctl->text);
    edit_tell_overruled(difference, ctl->settings.postgresql, &ctl->text);
    if (change->taken.count == 0) {
        edit_tell_altered(difference, edited->cluster, &ctl->text);
        edit_tell_edited_hba(edited->cluster, &ctl->text);
    }
    hba_order_tell(&ctl->tree, edited->cluster, edited->config, wanted, &ctl->text);
    pooling_tell_hba_effects(edited->config, wanted, ctl->settings.postgresql, &ctl->text);
    edit_tell_warnings(&ctl->tree, edited->config, wanted, &ctl->text);
}

/* Shows the difference, asks whether it is meant, and sends it. */
static enum outcome change_to(
    struct ctl *ctl, const struct change *change, const struct edited *edited, struct node *wanted,
    struct text *wrong)
{
    edit_drop_nulls(wanted);
    edit_sort(wanted);
    if (tree_equal(edited->config, wanted)) {
        (void)printf("Not changed\n");
        return OUTCOME_DONE;
    }
    if (!change->quiet) {
        /* The masks are still sent, because only the daemon can check their tags. */
        const struct node *shown = secrets_guess_unmasked(&ctl->tree, wanted, edited->config);

        if (shown == NULL) {
            (void)ctl_error("out of memory");
            return OUTCOME_ENDED;
        }
        if (show_difference(ctl, edited->before, shown) != CTL_OK) {
            return OUTCOME_ENDED;
        }
        if (tree_equal(edited->config, shown)) {
            text_add(&ctl->text, "Only masks differ, and they stand for the stored values.\n");
        }
        tell_effects(ctl, change, edited, shown);
        if (ctl_print(ctl) != CTL_OK) {
            return OUTCOME_ENDED;
        }
    }
    if (!change->force && (is_stdin(change->apply) || is_stdin(change->replace))) {
        (void)printf("Use --force option to apply changes\n"); /* Nobody can be asked. */
        return OUTCOME_DONE;
    }
    if (!change->force && !prompt_confirm("Apply these changes?")) {
        return OUTCOME_ENDED;
    }
    return send_difference(ctl, change, edited, wanted, wrong);
}

/* Some settings of the cluster, such as synchronous_mode, only look like parameters. */
static void advise_parameters(
    struct ctl *ctl, const struct options_list *settings, struct text *out)
{
    for (size_t i = 0; i < settings->count; i++) {
        const char *setting = settings->values[i];
        const char *key = tree_text_n(&ctl->tree, setting, strcspn(setting, ".="));
        int length = 0;

        if (key != NULL && misspelt_is_parameter(key) &&
            misspelt_key(conf_table(CONF_TABLE_DYNAMIC), key, &length) == NULL) {
            text_addf(
                out,
                "\n"
                "For a PostgreSQL parameter, use: -p %s",
                setting);
        }
    }
}

/* The opposite mistake, as in `-p ttl=5`. */
static void advise_settings(
    struct ctl *ctl, const struct options_list *parameters, struct text *out)
{
    for (size_t i = 0; i < parameters->count; i++) {
        const char *parameter = parameters->values[i];
        const char *key = tree_text_n(&ctl->tree, parameter, strcspn(parameter, "="));

        if (key != NULL && conf_table_find(conf_table(CONF_TABLE_DYNAMIC), key) != NULL) {
            text_addf(
                out, "\n%s is a cluster setting, not a PostgreSQL parameter; use: -s %s", key,
                parameter);
        }
    }
}

static int edit_by_options(
    struct ctl *ctl, const struct change *change, const struct edited *edited)
{
    struct node *wanted = tree_copy(&ctl->tree, edited->config);
    char why[WRONG_SIZE];
    struct text wrong;
    enum outcome outcome;

    text_init(&wrong, why, sizeof why);
    if (wanted == NULL) {
        return ctl_error("out of memory");
    }
    if (make_wanted(ctl, change, &wanted) != CTL_OK ||
        take_read(ctl, edited->cluster, &change->taken, wanted) != CTL_OK) {
        return CTL_FAILED;
    }
    outcome = change_to(ctl, change, edited, wanted, &wrong);
    if (outcome == OUTCOME_WRONG) {
        advise_parameters(ctl, &change->settings, &wrong);
        advise_settings(ctl, &change->parameters, &wrong);
        return ctl_error("%s", why);
    }
    if (outcome != OUTCOME_DONE) {
        return CTL_FAILED;
    }
    /* Without a difference nobody was asked yet. */
    if (change->taken.count > 0 && !change->force && tree_equal(edited->config, wanted) &&
        !prompt_confirm("Continue?")) {
        return CTL_FAILED;
    }
    return take_finish(ctl, edited->cluster, &change->taken, wanted);
}

/* The text without our own comment on top of it. */
static const char *skip_comment(const char *text)
{
    while (text_starts_with(text, COMMENT)) {
        text += strcspn(text, "\n");
        text += *text == '\n';
    }
    return text;
}

/* The text with the reason why it was not accepted on top, for the editor. */
static enum status add_comment(const char *why, const char *typed, char **text, struct err *err)
{
    const size_t size = strlen(why) + strlen(typed) + 256;
    struct text out;

    *text = malloc(size);
    if (*text == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    text_init(&out, *text, size);
    text_add(&out, COMMENT " This was not accepted:\n" COMMENT "   ");
    for (; *why != '\0'; why++) {
        text_addf(&out, "%c", *why == '\n' ? ' ' : *why);
    }
    text_addf(
        &out,
        "\n" COMMENT " Correct it, or save it unchanged to cancel.\n"
        "%s",
        typed);
    return STATUS_OK;
}

/* The lines are counted as they are below our comment, which has three. */
static enum outcome change_to_text(
    struct ctl *ctl, const struct change *change, const struct edited *edited, const char *typed,
    struct text *wrong)
{
    const size_t size = strlen(typed) + 4;
    char *copy = malloc(size);
    struct node *wanted = NULL;
    struct text text;
    struct err err;
    enum status status;

    if (copy == NULL) {
        (void)ctl_error("out of memory");
        return OUTCOME_ENDED;
    }
    text_init(&text, copy, size);
    text_addf(&text, "\n\n\n%s", typed);
    status = parse_map(ctl, copy, text.length, "the edited configuration", &wanted, &err);
    free(copy);
    if (status != STATUS_OK) {
        text_add(wrong, err.text);
        return OUTCOME_WRONG;
    }
    return change_to(ctl, change, edited, wanted, wrong);
}

/* Nothing that somebody typed is lost. */
static int keep_text(const char *path, const char *before)
{
    char *data = NULL;
    size_t length = 0;
    struct err err;

    if (editor_read(path, &data, &length, &err) == STATUS_OK && text_equal(data, before)) {
        editor_remove(path);
    } else {
        (void)ctl_error(
            "your edits were saved in a file; to apply them, use: edit-config --replace %s", path);
    }
    free(data);
    return CTL_FAILED;
}

/* The editor opens again until the text is accepted or the user gives up. */
static int edit_by_hand(struct ctl *ctl, const struct change *change, const struct edited *edited)
{
    const char *shown = edited->before;
    char path[EDITOR_PATH_SIZE];
    char why[WRONG_SIZE];
    struct text wrong;
    struct err err;

    if (editor_create(member_field(edited->cluster, "scope"), path, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    for (;;) {
        enum outcome outcome;
        char *typed = NULL;
        char *next = NULL;
        size_t length = 0;

        if (editor_run(path, shown, &typed, &length, &err) != STATUS_OK) {
            (void)ctl_fail(&err);
            return keep_text(path, edited->before);
        }
        if (shown != edited->before && text_equal(skip_comment(typed), skip_comment(shown))) {
            return keep_text(path, edited->before);
        }
        text_init(&wrong, why, sizeof why);
        outcome = change_to_text(ctl, change, edited, skip_comment(typed), &wrong);
        if (outcome == OUTCOME_DONE) {
            editor_remove(path);
            return CTL_OK;
        }
        if (outcome == OUTCOME_ENDED) {
            return keep_text(path, edited->before);
        }
        (void)ctl_error("%s", why);
        if (add_comment(why, skip_comment(typed), &next, &err) != STATUS_OK) {
            (void)ctl_fail(&err);
            return keep_text(path, edited->before);
        }
        shown = next;
    }
}

static int edit(struct ctl *ctl, const struct change *change, const struct node *cluster)
{
    const bool by_hand = change->wanted == NULL && change->apply == NULL &&
                         change->replace == NULL && change->settings.count == 0 &&
                         change->parameters.count == 0 && change->taken.count == 0;
    char *before = malloc(YAML_BYTES);
    struct node *config = NULL;
    char etag[CLIENT_ETAG_SIZE];
    struct edited edited = {.before = before, .etag = etag, .cluster = cluster};
    struct text text;
    struct err err;
    int status;

    if (before == NULL) {
        return ctl_error("out of memory");
    }
    text_init(&text, before, YAML_BYTES);
    if (ctl_get(ctl, "/config", &config, etag, &err) != STATUS_OK) {
        status = ctl_fail(&err);
        goto out;
    }
    if (config->kind != NODE_MAP) {
        status = ctl_error("the node sent a configuration that is not a map");
        goto out;
    }
    edit_drop_nulls(config);
    edit_sort(config);
    edited.config = config;
    if (tree_yaml_print(config, &text, &err) != STATUS_OK) {
        status = ctl_fail(&err);
    } else {
        status =
            by_hand ? edit_by_hand(ctl, change, &edited) : edit_by_options(ctl, change, &edited);
    }

out:
    free(before);
    return status;
}

int config_replace(struct ctl *ctl, const struct node *cluster, struct node *wanted, bool force)
{
    const struct change change = {.wanted = wanted, .force = force};

    return edit(ctl, &change, cluster);
}

int cmd_edit_config(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "edit-config [OPTION]... [CLUSTER]";
    struct change change = {.quiet = false};
    const struct options_spec specs[] = {
        OPTION_FLAG("quiet", 'q', &change.quiet, "do not show the diff"),
        OPTION_LIST(
            "set", 's', &change.settings, "KEY=VALUE",
            "change this setting; the value null removes it"),
        OPTION_LIST(
            "pg", 'p', &change.parameters, "NAME=VALUE", "change this PostgreSQL parameter"),
        OPTION_VALUE(
            "apply", 0, &change.apply, "FILE",
            "apply the settings in this file; - is standard input"),
        OPTION_VALUE(
            "replace", 0, &change.replace, "FILE",
            "replace the whole configuration with this file"),
        OPTION_LIST(
            "take", 0, &change.taken, "MEMBER:NAME",
            "import an ALTER SYSTEM parameter, or the edited pg_hba, from this member"),
        OPTION_FLAG("force", 0, &change.force, "do not ask for confirmation"),
    };
    struct node *cluster = NULL;
    struct err err;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (call.count > 1) {
        return ctl_call_refuse(
            &call, usage,
            "specify each setting as -s KEY=VALUE, and quote it if it contains spaces");
    }
    if (!call.ok || (change.apply != NULL && change.replace != NULL)) {
        return ctl_call_refuse(&call, usage, "--apply and --replace cannot be used together");
    }
    if (change.taken.count > 0 && (change.apply != NULL || change.replace != NULL ||
                                   change.settings.count > 0 || change.parameters.count > 0)) {
        (void)ctl_error("--take cannot be combined with other changes; make them separately");
        return CTL_USAGE;
    }
    if (ctl_cluster(ctl, call.words[0], &cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return edit(ctl, &change, cluster);
}
