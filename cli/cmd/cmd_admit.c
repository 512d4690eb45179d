/*
 * The command admit: adds a rule to the cluster's pg_hba, or removes one.
 */
#include <ctype.h>
#include <stdio.h>

#include "backup/pgbackrest/shell.h"
#include "base/name.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/cmd/admit_members_sys.h"
#include "cli/cmd/admit_names_sys.h"
#include "cli/cmd/admit_sites_sys.h"
#include "cli/edit.h"
#include "cli/kit/cluster.h"
#include "cli/kit/samenet_sys.h"
#include "cli/output/visible.h"
#include "cli/prompt_sys.h"
#include "conf/hba.h"
#include "conf/limits.h"
#include "conf/tree_json.h"

#define KEYWORD_SIZE 16
#define KEY          "postgresql.pg_hba"
#define USAGE        "admit [OPTION]... NET..."
#define NOTES_MAX    10
#define COMPARED_MAX 64 /* The notes are for this many changed rules, of perhaps thousands. */

struct admission {
    const char *role; /* These two as they were typed; NULL: all. */
    const char *database;
    bool rejects;
    bool removes;
    bool checks;
    bool force;
    bool stays_here;

    struct admit_logins logins; /* Without the address. */
    struct node *addresses;
    struct this_node node; /* Its settings file may have a pg_hba that wins. */
    struct node *cluster;
    struct node *config;
    char etag[CLIENT_ETAG_SIZE];
    struct admit_rules rules;
    struct hba_order bans;    /* manual_rejects, which each node puts above these rules. */
    struct admit_sites sites; /* Only a reject has any. */
};

static bool is_for_all(const struct admission *job)
{
    return job->role == NULL && job->database == NULL;
}

static bool copies_samenet(const struct admission *job)
{
    return is_for_all(job) && !job->rejects && !job->removes;
}

/* --- What the user has typed --- */

/* Returns the keyword of pg_hba that was typed in any case, or HBA_ORIGIN_NONE. */
static enum hba_origin read_keyword(const char *typed, char word[KEYWORD_SIZE])
{
    struct hba_address address;
    struct hba_span rest;

    if (!text_copy(word, KEYWORD_SIZE, typed)) {
        return HBA_ORIGIN_NONE;
    }
    for (char *at = word; *at != '\0'; at++) {
        if (!isalpha((unsigned char)*at)) {
            return HBA_ORIGIN_NONE;
        }
        *at = (char)tolower((unsigned char)*at);
    }
    rest = hba_first_line(word, HBA_MAJOR_UNKNOWN).span;
    return hba_take_address(&rest, &address) == HBA_FAULT_NONE ? address.origin : HBA_ORIGIN_NONE;
}

/* No typing mistake may open the database to all addresses. */
static enum status read_address(
    struct tree *tree, struct admission *job, const char *typed, struct err *err)
{
    char word[KEYWORD_SIZE];
    const enum hba_origin origin = read_keyword(typed, word);
    struct node *unused;

    if ((origin == HBA_ORIGIN_ALL && (job->rejects || job->removes)) ||
        (origin == HBA_ORIGIN_SAMENET && !copies_samenet(job))) {
        typed = word;
    } else if ((job->rejects || job->removes) && samenet_is_every_address(typed)) {
        return ERR(
            err, INVALID,
            "\"%s\" matches every address of its IP version. To reject a role or database from all "
            "addresses, or to undo that, omit the network. For other rules use `" CTL_NAME
            " edit-config`",
            typed);
    } else if (samenet_read_networks(tree, &typed, 1, &unused, err) != STATUS_OK) {
        return err->status;
    }
    tree_append(job->addresses, tree_string(tree, typed));
    return STATUS_OK;
}

static enum status read_request(
    struct tree *tree, struct admission *job, const struct ctl_call *call, struct err *err)
{
    enum status status = admit_spell_name(tree, "--role", job->role, &job->logins.role, err);

    if (status == STATUS_OK) {
        status = admit_spell_name(tree, "--database", job->database, &job->logins.database, err);
    }
    if (status == STATUS_OK && !job->removes &&
        (admit_check_name("--role", job->role, err) != STATUS_OK ||
         admit_check_name("--database", job->database, err) != STATUS_OK)) {
        return err->status;
    }
    job->addresses = tree_list(tree);
    for (int i = 0; i < call->count && status == STATUS_OK; i++) {
        status = read_address(tree, job, call->words[i], err);
    }
    return status == STATUS_OK && call->count == 0 ? read_address(tree, job, "all", err) : status;
}

static bool take_one(const char *option, const struct options_list *typed, const char **name)
{
    if (typed->count > 1) {
        (void)ctl_error(
            "%s was specified more than once. Run the command once for each name", option);
        return false;
    }
    *name = typed->count == 1 ? typed->values[0] : NULL;
    return true;
}

/* Why a call without a network is incomplete; NULL: it is not. */
static const char *find_missing(const struct admission *job)
{
    if (job->rejects) {
        return is_for_all(job) ? "with --reject, specify a network, --role or --database" : NULL;
    }
    return job->removes ? "specify the network of the rule to remove. If the rule is a reject, add "
                          "--reject"
                        : "specify the network to allow, such as 10.1.0.0/24";
}

/* --- The new list --- */

/* In pg_hba, the database `all` does not match physical replication, which can copy all data. So
 * such a reject has two rules. A removal succeeds if it finds either. */
static enum status change_whole_reject(
    struct admission *job, struct admit_logins logins, struct err *err)
{
    const struct admit_logins physical = {"replication", logins.role, logins.address};
    struct err no_physical;
    enum status status;

    if (!job->removes) {
        admit_reject(&job->rules, logins);
        admit_reject(&job->rules, physical);
        return STATUS_OK;
    }
    status = admit_remove(&job->rules, logins, ADMIT_REMOVE_REJECT, err);
    return admit_remove(&job->rules, physical, ADMIT_REMOVE_REJECT, &no_physical) == STATUS_OK
               ? STATUS_OK
               : status;
}

static enum status change_one(struct admission *job, struct admit_logins logins, struct err *err)
{
    if (job->rejects && job->database == NULL) {
        return change_whole_reject(job, logins, err);
    }
    if (job->removes) {
        return admit_remove(
            &job->rules, logins,
            job->rejects      ? ADMIT_REMOVE_REJECT
            : is_for_all(job) ? ADMIT_REMOVE_COPIES
                              : ADMIT_REMOVE_ALLOW,
            err);
    }
    if (job->rejects) {
        admit_reject(&job->rules, logins);
        return STATUS_OK;
    }
    return admit_allow(&job->rules, logins, err);
}

/* This command changes no manual reject, so it cannot let in the logins that one covers. */
static enum status check_bans(
    const struct admission *job, struct admit_logins logins, struct err *err)
{
    const struct hba_entry asked = admit_make_rule(job->rules.tree, logins, "reject");
    const size_t at = hba_order_find_cover(&job->bans, &asked, job->rules.samenet);
    char quoted[256];
    struct text text;

    if (at == job->bans.count) {
        return STATUS_OK;
    }
    text_init(&text, quoted, sizeof quoted);
    hba_order_quote(&job->bans.entries[at], &text);
    return ERR(
        err, REFUSED,
        "the manual rule %s rejects these logins, so nothing was changed. First delete that line "
        "from pg_hba.conf on the primary, and reload",
        quoted);
}

static enum status change_rules(struct tree *tree, struct admission *job, struct err *err)
{
    const struct node *old = hba_lines(&job->node.postgresql);
    const struct admit_members members = {&job->node, job->cluster, job->config};
    struct admit_logins logins = job->logins;

    if (copies_samenet(job) && !samenet_is_used(old)) {
        return ERR(
            err, REFUSED,
            KEY " has no client rule for samenet to copy. Specify --role or --database; `all` "
                "matches any");
    }
    if (old == NULL) {
        return ERR(
            err, REFUSED,
            "the configuration has no " KEY
            ", so each node keeps its own pg_hba.conf. Edit those files, or first move all of "
            "their rules into that key with `" CTL_NAME " edit-config`");
    }
    job->rules = (struct admit_rules){
        .tree = tree,
        .samenet = hba_order_find_samenet(tree, job->cluster),
        .order = hba_order_read(tree, old),
    };
    job->bans = hba_order_read(tree, job->node.dynamic.manual_rejects);
    for (const struct node *at = job->addresses->first; at != NULL && job->rejects == job->removes;
         at = at->next) {
        const size_t present = job->rules.present.count;

        logins.address = at->text;
        if (!job->removes) {
            admit_note_present(&job->rules, logins);
        }
        /* A rule that is there already may be an exception from the ban. */
        if (job->rules.present.count == present && check_bans(job, logins, err) != STATUS_OK) {
            return err->status;
        }
    }
    if (copies_samenet(job)) {
        return admit_like_samenet(&job->rules, job->addresses, err);
    }
    for (const struct node *at = job->addresses->first; at != NULL; at = at->next) {
        logins.address = at->text;
        if (change_one(job, logins, err) != STATUS_OK) {
            return err->status;
        }
    }
    return admit_spare_members(&job->rules, job->removes, &members, err);
}

/* The nodes would refuse it too, but only after the user has seen and confirmed all lines. */
static bool fits(struct tree *tree, const struct node *config, const struct node *patch)
{
    static char bytes[LIMITS_CONFIG_BYTES + 1];
    struct node *wanted = tree_copy(tree, config);
    struct text text;
    struct err err;

    text_init(&text, bytes, sizeof bytes);
    /* The patch alone may be too large to copy. */
    if (tree_full(tree) || tree_json_print(patch, 0, &text, &err) != STATUS_OK) {
        return false;
    }
    (void)tree_merge(tree, wanted, patch);
    text_init(&text, bytes, sizeof bytes);
    return !tree_full(tree) && tree_json_print(wanted, 0, &text, &err) == STATUS_OK;
}

static int refuse_size(const struct admission *job)
{
    if (!copies_samenet(job)) {
        return ctl_error(
            "the configuration would exceed its limit of %u bytes. Remove or combine rules with "
            "`" CTL_NAME " edit-config`",
            (unsigned)LIMITS_CONFIG_BYTES);
    }
    return ctl_error(
        "each rule for samenet needs a copy for each of the %u networks, and the configuration "
        "would then exceed its limit of %u bytes. Specify fewer, larger networks, or combine rules "
        "with `" CTL_NAME " edit-config`",
        (unsigned)job->addresses->count, (unsigned)LIMITS_CONFIG_BYTES);
}

/* --- What the user sees --- */

/* Whether `other` works against the wish of the user for some logins of a rule in `asked`. */
static bool is_contrary(
    const struct admission *job, const struct hba_order *asked, const struct hba_entry *other)
{
    const struct admit_rules *rules = &job->rules;

    if (hba_rule_rejects(&other->rule) != (job->rejects == job->removes)) {
        return false;
    }
    for (size_t i = 0; i < asked->count && i < COMPARED_MAX; i++) {
        const struct hba_entry *one = &asked->entries[i];

        if (hba_rule_rejects(&one->rule) == job->rejects &&
            hba_order_may_overlap(other, one, rules->samenet) &&
            (job->removes || !hba_order_covers(other, one, rules->samenet))) {
            return true;
        }
    }
    return false;
}

static void add_contrary_of(
    const struct admission *job, const struct hba_order *order, const char *what, struct text *out)
{
    uint32_t count = 0;

    for (size_t i = 0; i < order->count && count <= NOTES_MAX; i++) {
        if (!is_contrary(job, &job->rules.changed, &order->entries[i]) &&
            !is_contrary(job, &job->rules.present, &order->entries[i])) {
            continue;
        }
        if (count++ == 0) {
            text_addf(
                out, "These %s stay, and can still %s some of the same logins:\n", what,
                job->rejects == job->removes ? "reject" : "allow");
        }
        text_add(out, "    ");
        visible_add(out, count > NOTES_MAX ? "..." : order->entries[i].text);
        text_add(out, "\n");
    }
}

static void add_contrary(const struct admission *job, struct text *out)
{
    add_contrary_of(job, &job->rules.order, "rules", out);
    add_contrary_of(job, &job->bans, "manual rejects of the primary's pg_hba.conf", out);
}

/* What the rules will not do, although the user may expect it. */
static void add_gaps(const struct admission *job, struct text *out)
{
    if (job->removes) {
        return;
    }
    admit_tell_unknown_names(&job->node, job->role, job->database, out);
    if (job->rejects && job->database != NULL && text_equal(job->database, "all")) {
        text_add(
            out, "Note: --database all does not reject physical replication. To reject that too, "
                 "omit --database.\n");
    }
}

static int show(struct ctl *ctl, const struct admission *job, const struct node *patch)
{
    (void)printf(
        job->removes   ? "These rules will be removed from pg_hba:\n"
        : job->rejects ? "These rules will be put at the top of pg_hba:\n"
                       : "These rules will be added to pg_hba:\n");
    for (size_t i = 0; i < job->rules.changed.count; i++) {
        text_add(&ctl->text, "    ");
        visible_add_lines(&ctl->text, job->rules.changed.entries[i].text);
        text_add(&ctl->text, "\n");
        if (ctl_print(ctl) != CTL_OK) {
            return CTL_FAILED;
        }
    }
    if (job->rejects && !job->removes) {
        hba_order_tell(&ctl->tree, job->cluster, job->config, patch, &ctl->text);
    } else {
        add_contrary(job, &ctl->text);
    }
    add_gaps(job, &ctl->text);
    return ctl_print(ctl);
}

/* --- The change --- */

static bool is_local(const struct admission *job)
{
    return tree_get(job->node.file.conf.root, KEY) != NULL ||
           job->node.postgresql.pg_hba_primary != NULL;
}

/* A client that is to be kept out must not get in at a replica. */
static int check_other_lists(const struct admission *job)
{
    const struct conf_postgresql *postgresql = &job->node.postgresql;
    const char *key =
        postgresql->pg_hba_replica != NULL ? "pg_hba_replica" : "pg_hba_standby_leader";

    if (postgresql->pg_hba_replica == NULL && postgresql->pg_hba_standby_leader == NULL) {
        return CTL_OK;
    }
    if (job->rejects != job->removes) {
        return ctl_error(
            "nodes that use %s would still allow these logins, so nothing was changed. Edit both "
            "lists with `" CTL_NAME " edit-config`",
            key);
    }
    (void)printf("Warning: this does not change the nodes that use %s.\n", key);
    return CTL_OK;
}

/* A reject that is removed stays at the other sites, which may have their own reason for it. */
static void find_sites(struct ctl *ctl, struct admission *job)
{
    job->sites = (struct admit_sites){ctl, &job->node, job->cluster, .count = 0};
    if (job->rejects && !job->stays_here) {
        admit_find_sites(&job->sites);
    }
    for (size_t i = 0; i < job->sites.count; i++) {
        (void)printf(
            job->removes ? "Note: this does not change %s. Run the same command there.\n"
                         : "The reject is also for %s.\n",
            job->sites.sites[i].name);
    }
}

static void add_word(struct text *words, const char *option, const char *value)
{
    if (value != NULL) {
        text_addf(words, " %s", option);
        backup_add_quoted(words, value);
    }
}

/* At another site the word samenet would mean the networks of that site. */
static enum status add_own_networks(struct tree *tree, struct text *words, struct err *err)
{
    struct node *own = NULL;

    if (samenet_own_networks(tree, &own, err) != STATUS_OK) {
        return err->status;
    }
    for (const struct node *at = own->first; at != NULL; at = at->next) {
        (void)printf("For other sites, samenet is replaced with %s.\n", at->text);
        add_word(words, "", at->text);
    }
    return own->count > 0 ? STATUS_OK : ERR(err, NOT_FOUND, "this machine is in no network");
}

static int tell_sites(struct ctl *ctl, const struct admission *job)
{
    struct text words = ctl->text;
    struct err err;

    if (job->removes || job->checks || job->sites.count == 0) {
        return CTL_OK;
    }
    text_add(&words, "--reject");
    add_word(&words, "--role=", job->role);
    add_word(&words, "--database=", job->database);
    for (const struct node *at = job->addresses->first; at != NULL; at = at->next) {
        if (!text_equal(at->text, "samenet")) {
            add_word(&words, "", at->text);
        } else if (add_own_networks(&ctl->tree, &words, &err) != STATUS_OK) {
            return ctl_error(
                "the reject applies only in this cluster, because %s. Repeat the command with the "
                "networks in place of samenet",
                err.text);
        }
    }
    return text_overflowed(&words) ? refuse_size(job) : admit_tell_sites(&job->sites, words.data);
}

/* An earlier run may have reached only this site. */
static int tell_sites_again(struct ctl *ctl, struct admission *job)
{
    find_sites(ctl, job);
    if (job->sites.count > 0 && !job->checks && !job->force &&
        !prompt_confirm("Add the rules there too?")) {
        return CTL_FAILED;
    }
    return tell_sites(ctl, job);
}

static int admit(struct ctl *ctl, struct admission *job)
{
    struct node *patch = tree_map(&ctl->tree);
    struct err err;

    if (change_rules(&ctl->tree, job, &err) != STATUS_OK) {
        return tree_full(&ctl->tree) || err.status == STATUS_FULL ? refuse_size(job)
                                                                  : ctl_fail(&err);
    }
    tree_put_path(&ctl->tree, patch, KEY, hba_order_write(&ctl->tree, &job->rules.order));
    if (tree_full(&ctl->tree) ||
        (!is_local(job) && job->rules.changed.count > 0 && !fits(&ctl->tree, job->config, patch))) {
        return refuse_size(job);
    }
    if (job->rules.changed.count == 0) {
        (void)printf("pg_hba already has these rules.\n");
        add_gaps(job, &ctl->text);
        add_contrary(job, &ctl->text);
        return ctl_print(ctl) == CTL_OK ? tell_sites_again(ctl, job) : CTL_FAILED;
    }
    if (show(ctl, job, patch) != CTL_OK) {
        return CTL_FAILED;
    }
    if (is_local(job)) {
        return ctl_error("pg_hba comes from the settings files, or from pg_hba_primary, so nothing "
                         "was changed. Make this change where pg_hba is set on each node, and "
                         "reload. With Ansible, use pgbaton_pg_hba");
    }
    if (check_other_lists(job) != CTL_OK) {
        return CTL_FAILED;
    }
    find_sites(ctl, job);
    if (job->checks) {
        return CTL_OK;
    }
    if (!job->force &&
        !prompt_confirm(job->removes ? "Remove them from pg_hba?" : "Add them to pg_hba?")) {
        return CTL_FAILED;
    }
    if (cluster_patch(ctl, patch, job->etag, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    (void)printf(
        "Success: the configuration was changed, and the nodes are reloading it.\n"
        "%s",
        job->rejects == job->removes ? ""
                                     : "Existing sessions stay connected. To disconnect them, use "
                                       "pg_terminate_backend().\n");
    return tell_sites(ctl, job);
}

int cmd_admit(struct ctl *ctl, int argc, char **argv)
{
    static struct admission job;
    struct options_list roles = {.count = 0};
    struct options_list databases = {.count = 0};
    const struct options_spec specs[] = {
        OPTION_LIST("role", 0, &roles, "ROLE", "only for this database role"),
        OPTION_LIST(
            "database", 0, &databases, "NAME", "only for this database, or for replication"),
        OPTION_FLAG("reject", 0, &job.rejects, "reject these logins"),
        OPTION_FLAG("remove", 0, &job.removes, "remove the rule that the other options describe"),
        OPTION_FLAG("this-site", 0, &job.stays_here, "do not take a reject to the other site"),
        OPTION_FLAG("check", 0, &job.checks, "only show the rules"),
        OPTION_FLAG("force", 0, &job.force, "do not ask for confirmation"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    struct err err;

    if (!call.ok) {
        return ctl_call_usage(&call, USAGE);
    }
    if (!take_one("--role", &roles, &job.role) ||
        !take_one("--database", &databases, &job.database)) {
        return CTL_USAGE;
    }
    if (call.count == 0 && find_missing(&job) != NULL) {
        return ctl_call_refuse(&call, USAGE, find_missing(&job));
    }
    if (read_request(&ctl->tree, &job, &call, &err) != STATUS_OK ||
        this_node_load(ctl->settings.path, &job.node, &err) != STATUS_OK ||
        admit_check_relayed(&job.node, &err) != STATUS_OK ||
        ctl_cluster(ctl, NULL, &job.cluster, &err) != STATUS_OK ||
        ctl_get(ctl, "/config", &job.config, job.etag, &err) != STATUS_OK ||
        cluster_check_free(job.config, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (job.node.file.conf.witness) {
        return ctl_error("this node is a witness; run the command on a node that has PostgreSQL");
    }
    edit_tell_edited_hba(job.cluster, &ctl->text);
    if (ctl_print(ctl) != CTL_OK) {
        return CTL_FAILED;
    }
    this_node_apply(&job.node, job.config);
    return admit(ctl, &job);
}
