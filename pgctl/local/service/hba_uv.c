#include "pgctl/local/service/hba_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/act.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/hosts_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "conf/hba.h"
#include "conf/value.h"
#include "pgctl/datadir/hba_bans_sys.h"
#include "pgctl/datadir/hba_names_sys.h"
#include "pgctl/format/quote.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/service/conf_uv.h"

#define LOGINS_BYTES ((size_t)256 * 1024)
#define SUMS_BYTES   ((size_t)512 * 1024)
#define LINES_BYTES  ((size_t)1 << 20)
#define ROLES_BYTES  16384

#define REST_MS     2000
#define PATIENCE_MS 15000 /* A file that never rests is merged after this time. */

struct hba_state {
    struct members members;
    uint32_t logins_sum; /* Of the last write. */
    bool suspects_edit;
    uint32_t refused_sum;
    uint32_t bans_sum; /* Of the last write. */
    bool has_led;      /* This node was the primary at that write. */
    bool is_own;       /* The file was the user's own at that write. */
    uint32_t why_sum;  /* Of the reason why that write has left out a ban. */
    uint32_t kept_sum; /* See hba_has_kept(); 0: none. */
    bool is_as_set;
    uint64_t seen;
    uint64_t deferred_ms;  /* Since when a write is due; 0: none is. */
    char sums[SUMS_BYTES]; /* The end of the last generated text; "": not known. */
};
LOCAL_STATE(hba_state);

/* --- The logins of the members. The daemon's own login has let_in_uv.c. --- */

/* The method only makes the line whole. NULL stands for the database of replication. */
static void add_login(struct text *out, const char *database, const char *role, const char *from)
{
    if (role == NULL) {
        return;
    }
    text_add(out, database == NULL ? "host replication" : "host ");
    if (database != NULL) {
        quote_access(out, database);
    }
    text_add(out, " ");
    quote_access(out, role);
    text_addf(out, " %s reject\n", from);
}

static void add_logins(const struct local *local, const char *from, struct text *out)
{
    add_login(out, NULL, local->pg.replication.username, from);
    add_login(out, local_database(local), local->pg.superuser.username, from);
    add_login(out, local_database(local), action_rewind_user(local)->username, from);
}

static void add_host(const struct local *local, const char *host, struct text *out)
{
    char address[HBA_ADDRESS_SIZE];
    struct hosts_found found;

    hosts_peek(host, &found);
    for (uint32_t i = 0; i < found.count; i++) {
        add_logins(local, hba_address(found.addresses[i], address), out);
    }
}

/* The result is for free(). The settings name the members until Raft has told them. */
static char *print_logins(const struct local *local)
{
    const struct members *members = &local->hba_state->members;
    const struct conf *conf = local->conf;
    char *logins = malloc(LOGINS_BYTES);
    struct conf_address address;
    struct text out;

    ASSERT(logins != NULL);
    text_init(&out, logins, LOGINS_BYTES);
    for (uint32_t i = 0; i < members->count; i++) {
        if (value_address(members->addresses[i], 1, &address)) {
            add_host(local, address.host, &out);
        }
    }
    for (uint32_t i = 0; members->count == 0 && i < conf->raft.partner_addrs.count; i++) {
        add_host(local, conf->raft.partner_addrs.items[i].host, &out);
    }
    add_host(local, conf->postgresql.connect_address.host, &out);
    /* If Raft has a network of its own, its addresses do not tell where replicas come from. */
    if (!text_equal(conf->postgresql.connect_address.host, conf->raft.self_addr.host)) {
        add_login(&out, NULL, local->pg.replication.username, "all");
    }
    return logins;
}

void hba_set_members(struct local *local, const struct members *members)
{
    local->hba_state->members = *members;
}

bool hba_has_old_members(struct local *local)
{
    char *logins = print_logins(local);
    const uint32_t sum = crc32c(0, logins, strlen(logins));

    free(logins);
    return sum != local->hba_state->logins_sum;
}

/* --- The bans. --- */

static struct text new_text(size_t size)
{
    char *bytes = malloc(size);
    struct text text;

    ASSERT(bytes != NULL);
    text_init(&text, bytes, size);
    return text;
}

/* The result is for free(). `list` may be NULL. */
static char *print_lines(const struct node *list)
{
    struct text out = new_text(LINES_BYTES);

    if (list != NULL) {
        local_conf_lines(list, &out);
    }
    return out.data;
}

static char *print_roles(const struct local *local, const char *groups)
{
    const char *const roles[] = {
        local_superuser(local), local->pg.replication.username,
        action_rewind_user(local)->username};
    struct text out = new_text(ROLES_BYTES);

    text_addf(&out, "\n%s", groups == NULL ? "" : groups);
    for (size_t i = 0; i < ARRAY_SIZE(roles); i++) {
        if (roles[i] != NULL) {
            text_addf(&out, "%s\n+%s\n", roles[i], roles[i]);
        }
    }
    return out.data;
}

bool hba_knows_file(const struct local *local)
{
    return local->hba_state->sums[0] != '\0' || local->hba_state->is_own;
}

bool hba_leads(const struct local *local)
{
    return hba_knows_file(local) && local_role(local) != PGPARAMS_ROLE_REPLICA;
}

bool hba_has_bans(const struct local *local, const char *bans)
{
    char *now = print_lines(local->dynamic.manual_rejects);
    const bool has = text_equal(now, bans);

    free(now);
    return has;
}

void hba_describe(const struct local *local, const char *groups, struct hba_edit *edit)
{
    const struct hba_state *state = local->hba_state;

    text_copy_cut(edit->dir, sizeof edit->dir, local->conf->raft.data_dir);
    text_copy_cut(edit->node, sizeof edit->node, local->conf->name);
    edit->logins = print_logins(local);
    edit->bans = print_lines(local->dynamic.manual_rejects);
    edit->has_bans_key = local->dynamic.manual_rejects != NULL;
    edit->roles = print_roles(local, groups);
    edit->knows_groups = groups != NULL;
    edit->has_written_bans = state->bans_sum == crc32c(0, edit->bans, strlen(edit->bans));
    edit->may_lift = state->has_led;
    edit->rest_ms = REST_MS;
    edit->own = state->seen;
    edit->is_own = state->is_own;
    if (state->sums[0] != '\0') {
        edit->written = strdup(state->sums);
        ASSERT(edit->written != NULL);
    }
}

void hba_add_rules(const struct job *job, const struct node *list, struct text *out)
{
    struct text all;
    char *rules;

    if (job->hba_edit.bans[0] == '\0') {
        hba_names_add_lines(list, out);
        return;
    }
    all = new_text(LINES_BYTES);
    rules = print_lines(list);
    hba_bans_insert(&job->hba_edit, rules, &all);
    hba_names_renew(all.data, out);
    out->overflow |= text_overflowed(&all);
    free(rules);
    free(all.data);
}

/* --- A write. --- */

void hba_defer(struct local *local)
{
    if (local->hba_state->deferred_ms == 0) {
        local->hba_state->deferred_ms = clock_boot_ms();
    }
}

uint64_t hba_overdue_ms(const struct local *local)
{
    const uint64_t deferred_ms = local->hba_state->deferred_ms;

    return deferred_ms == 0 ? 0 : time_since(clock_boot_ms(), deferred_ms) + 1;
}

bool hba_has_kept(const struct local *local, uint32_t sum)
{
    return sum != 0 && sum == local->hba_state->kept_sum;
}

bool hba_is_as_set(const struct local *local, uint32_t sum)
{
    return hba_has_kept(local, sum) && local->hba_state->is_as_set;
}

void hba_prepare_job(struct local *local, struct job *job)
{
    struct hba_state *state = local->hba_state;
    struct hba_edit *edit = &job->hba_edit;

    job->settings.hba_edit = edit;
    edit->leads = local_role(local) != PGPARAMS_ROLE_REPLICA;
    state->has_led = state->has_led && edit->leads;
    hba_describe(local, NULL, edit);
    edit->is_own = false; /* The merge is only for a file that is to be generated. */
    edit->was_refused = state->suspects_edit;
    edit->refused_sum = state->refused_sum;
    /* Without a server, a file that lacks our marks may have come with initdb or a backup. */
    if (local->facts.run != PG_RUN_UP) {
        free(edit->written);
        edit->written = NULL;
    }
    if (local->facts.run != PG_RUN_UP || hba_overdue_ms(local) >= PATIENCE_MS) {
        edit->rest_ms = 0;
    }
}

static void tell_own(struct hba_state *state, const struct hba_edit *edit)
{
    const uint32_t why_sum = crc32c(state->bans_sum, edit->why, strlen(edit->why));

    if (edit->has_changed_own) {
        act_log("settings", "pg_hba.conf was updated with the manual rejects of the primary");
    }
    if (edit->why[0] != '\0' && why_sum != state->why_sum) {
        log_warning(
            "could not update pg_hba.conf with the manual rejects of the primary: %s; compare the "
            "file with the primary's, and edit it on this node",
            edit->why);
    }
    state->why_sum = why_sum;
}

void hba_note_job(struct local *local, const struct job *job)
{
    struct hba_state *state = local->hba_state;
    const struct hba_edit *edit = &job->hba_edit;
    const char *sums = job->settings.hba == NULL ? "" : hba_file_find_sum(job->settings.hba);

    if (edit->is_deferred || edit->is_ident_deferred) {
        hba_defer(local);
    } else {
        state->deferred_ms = 0;
    }
    if (edit->is_deferred) {
        return;
    }
    if (!text_copy(state->sums, sizeof state->sums, sums)) {
        state->sums[0] = '\0';
    }
    state->logins_sum = crc32c(0, edit->logins, strlen(edit->logins));
    state->bans_sum = crc32c(0, edit->bans, strlen(edit->bans));
    state->has_led = edit->leads;
    state->kept_sum = edit->is_kept ? edit->sum : 0;
    state->seen = edit->seen;
    state->is_as_set = edit->is_as_set;
    state->suspects_edit = state->suspects_edit && !edit->was_refused;
    state->is_own = job->settings.own_hba;
    if (state->is_own) {
        tell_own(state, edit);
    }
    if (edit->is_set_aside) {
        act_log(
            "settings",
            "manually edited lines of pg_hba.conf were set aside, beginning with %s; the edited "
            "file is in %s",
            edit->why, edit->copy);
    }
    if (edit->admits_members) {
        act_log(
            "settings", "an edit of pg_hba.conf could lock the members out, so rules for their "
                        "logins were added above it");
    }
}

void hba_suspect_edit(struct local *local)
{
    local->hba_state->suspects_edit = true;
}

void hba_note_refusal(struct local *local, uint32_t sum)
{
    local->hba_state->refused_sum = sum;
}

void hba_forget(struct local *local)
{
    local->hba_state->sums[0] = '\0';
    local->hba_state->is_own = false;
    local->hba_state->has_led = false;
}
