#include "cli/stop/pooler_clients_sys.h"

#include <stdio.h>

#include "cli/kit/node_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/member.h"
#include "cli/output/visible.h"
#include "cli/pgbouncer/console_sys.h"
#include "cli/pgbouncer/pooling.h"
#include "pgctl/pgbouncer/names.h"

#define ANSWER_MS  1000
#define GROUPS_MAX 8
#define GROUP_SIZE 192
#define EFFECT                                                                              \
    "A reboot disconnects their sessions, even idle ones, and they must reconnect through " \
    "another node"

struct asking {
    const struct conf_pgbouncer *conf;
    struct clients {
        uint32_t count;
        /* The first ones that differ in role or address. The others have no name here. */
        struct group {
            char name[GROUP_SIZE];
            uint32_t count;
        } groups[GROUPS_MAX];
    } clients;
};

static void count_client(struct clients *clients, const char *user, const char *address)
{
    char name[GROUP_SIZE];

    text_print(name, sizeof name, "%s from %s", user, address);
    clients->count++;
    for (size_t i = 0; i < GROUPS_MAX; i++) {
        struct group *group = &clients->groups[i];

        if (group->count == 0 || text_equal(group->name, name)) {
            text_copy_cut(group->name, sizeof group->name, name);
            group->count++;
            return;
        }
    }
}

/* The sessions at the console, and those of the role of auth_query, are our own. */
static int work_count(void *argument)
{
    struct asking *asking = argument;

    for (const struct node *at = asking->conf->hosts->first; at != NULL; at = at->next) {
        struct query *query = pooler_show(asking->conf, node_text(at), "SHOW CLIENTS");

        if (query == NULL) {
            return CTL_FAILED;
        }
        for (uint32_t row = 0; row < query_row_count(query); row++) {
            const char *user = pooler_cell(query, row, "user");

            if (!text_equal(pooler_cell(query, row, "database"), "pgbouncer") &&
                !text_equal(user, POOLER_ROLE)) {
                count_client(&asking->clients, user, pooler_cell(query, row, "addr"));
            }
        }
        query_close(query);
    }
    return CTL_OK;
}

static void print_clients(const char *name, struct clients *clients)
{
    char bytes[GROUPS_MAX * GROUP_SIZE * 5]; /* A byte that is not visible takes four. */
    uint32_t named = 0;
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    for (size_t i = 0; i < GROUPS_MAX && clients->groups[i].count > 0; i++) {
        struct group *group = &clients->groups[i];

        group->name[GROUP_SIZE - 1] = '\0';
        text_addf(&text, "%s%u as ", i == 0 ? "" : ", ", group->count);
        visible_add(&text, group->name);
        named += group->count;
    }
    if (named < clients->count) {
        text_addf(&text, ", and %u more", clients->count - named);
    }
    (void)printf(
        "Warning: PgBouncer on %s has %u client%s: %s. " EFFECT ".\n", name, clients->count,
        clients->count == 1 ? "" : "s", bytes);
}

static void ask_console(const struct conf_pgbouncer *conf, const char *name)
{
    struct asking asking = {.conf = conf};
    const struct run run = {
        .work = work_count,
        .argument = &asking,
        .limit_ms = ANSWER_MS,
        .result = &asking.clients,
        .result_size = sizeof asking.clients,
    };
    struct err err;

    if (run_process(&run, &err) != CTL_OK) {
        (void)printf(
            "Note: could not check whether PgBouncer on %s has clients. " EFFECT ".\n", name);
    } else if (asking.clients.count > 0) {
        print_clients(name, &asking.clients);
    }
}

void stop_name_pooler_clients(const struct ctl *ctl, const struct node *config, const char *name)
{
    static struct this_node node; /* It is large. */
    struct err err; /* Settings that only name the cluster are those of another machine. */

    if (text_equal(name, ctl->settings.own_name) &&
        this_node_load(ctl->settings.path, &node, &err) == STATUS_OK) {
        if (node.file.conf.pgbouncer.hosts != NULL) {
            ask_console(&node.file.conf.pgbouncer, name);
        }
        conf_unload(&node.file);
    } else if (pooling_is_enabled(config, name)) {
        (void)printf(
            "Note: PgBouncer on %s may have clients; run this command there to list them. " EFFECT
            ".\n",
            name);
    }
}
