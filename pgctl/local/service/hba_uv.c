#include "pgctl/local/service/hba_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/act.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/hosts_sys.h"
#include "conf/hba.h"
#include "conf/value.h"
#include "pgctl/format/quote.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/service/conf_uv.h"

#define LOGINS_BYTES ((size_t)256 * 1024)
#define SUMS_BYTES   ((size_t)512 * 1024)

struct hba_state {
    struct members members;
    uint32_t logins_sum; /* Of the last write. */
    bool suspects_edit;
    uint32_t refused_sum;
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

/* --- A write. --- */

void hba_prepare_job(struct local *local, struct job *job)
{
    const struct hba_state *state = local->hba_state;
    struct hba_edit *edit = &job->hba_edit;

    job->settings.hba_edit = edit;
    text_copy_cut(edit->dir, sizeof edit->dir, local->conf->raft.data_dir);
    edit->logins = print_logins(local);
    edit->was_refused = state->suspects_edit;
    edit->refused_sum = state->refused_sum;
    /* Without a server, a file that lacks our marks may have come with initdb or a backup. */
    if (local->facts.run == PG_RUN_UP && state->sums[0] != '\0') {
        edit->written = strdup(state->sums);
        ASSERT(edit->written != NULL);
    }
}

void hba_note_job(struct local *local, const struct job *job)
{
    struct hba_state *state = local->hba_state;
    const struct hba_edit *edit = &job->hba_edit;
    const char *sums = job->settings.hba == NULL ? "" : hba_file_find_sum(job->settings.hba);

    if (!text_copy(state->sums, sizeof state->sums, sums)) {
        state->sums[0] = '\0';
    }
    state->logins_sum = crc32c(0, edit->logins, strlen(edit->logins));
    state->suspects_edit = state->suspects_edit && !edit->was_refused;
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
}
