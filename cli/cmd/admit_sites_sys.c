#include "cli/cmd/admit_sites_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/hosts_sys.h"
#include "base/ip_sys.h"
#include "base/name.h"
#include "cli/ctl.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"
#include "conf/tls.h"
#include "pgctl/standby_name.h"

#define RELAYED   "ADMIT_IS_RELAYED"
#define SITE_SLOT "cluster_" /* `invite-cluster` gives its slots such names. */
#define NAME_SIZE 512
#define LOGIN_MS  15000

/* --- Finding the sites --- */

/* A program that only stores WAL has no replay position, and a subscriber has a database. */
static const char standbys_sql[] =
    "SELECT host(r.client_addr), r.application_name, coalesce(s.slot_name, ''),"
    " count(*) OVER (PARTITION BY r.application_name)"
    " FROM pg_stat_replication r JOIN pg_stat_activity a USING (pid)"
    " LEFT JOIN pg_replication_slots s ON s.active_pid = r.pid"
    " WHERE r.client_addr IS NOT NULL AND r.replay_lsn IS NOT NULL AND a.datname IS NULL";

enum {
    COLUMN_ADDRESS,
    COLUMN_NAME,
    COLUMN_SLOT,
    COLUMN_NAMESAKES
};

static const char *keep(const struct admit_sites *sites, const char *text)
{
    const char *kept = text == NULL ? NULL : tree_text(&sites->ctl->tree, text);

    ASSERT(kept != NULL || text == NULL);
    return kept;
}

static void add_site(struct admit_sites *sites, struct admit_site site)
{
    if (sites->count == ADMIT_SITES_MAX) {
        site = (struct admit_site){"the other standbys", .why_not = "there are too many"};
        sites->count--;
    }
    sites->sites[sites->count++] = (struct admit_site){
        keep(sites, site.name), keep(sites, site.hosts), keep(sites, site.ports),
        keep(sites, site.why_not)};
}

/* Always destroy `*pq` afterwards. */
static enum status ask(
    const struct server_login *login, const char *sql, uint32_t limit_ms, struct sql_pq **pq,
    struct err *err)
{
    if (server_log_in(login, LOGIN_MS, pq, err) != SQL_FAILURE_NONE) {
        return STATUS_IO;
    }
    sql_pq_send(*pq, sql);
    if (server_await(*pq, SQL_PQ_DONE, limit_ms, err) != SQL_FAILURE_NONE) {
        return STATUS_IO;
    }
    return sql_pq_result(*pq)->failure == SQL_FAILURE_NONE
               ? STATUS_OK
               : ERR(err, REFUSED, "%s", sql_pq_result(*pq)->text);
}

static enum status ask_leader(
    const struct admit_sites *sites, const struct node *leader, struct sql_pq **pq, struct err *err)
{
    const struct conf_postgresql *conf = &sites->node->postgresql;
    struct server_login login = {
        .host = member_field(leader, "host"),
        .port = member_field(leader, "port"),
        .user = &conf->superuser,
        .database = conf->database,
    };
    struct postmaster own;

    if (leader == NULL) {
        return ERR(err, NOT_FOUND, "the cluster has no leader");
    }
    if (text_equal(member_field(leader, "name"), sites->node->file.conf.name) &&
        server_find_socket(conf->data_dir, &own, err) == STATUS_OK) {
        login.host = own.socket_dir;
    }
    return ask(&login, standbys_sql, CTL_QUERY_MS, pq, err);
}

/* A node of another site may have the name of one of ours. So the name alone decides only if
 * `is_plausible`. */
static bool is_member(
    const struct admit_sites *sites, const char *name, const char *from, bool is_plausible)
{
    const struct node *member = member_first(sites->cluster, "members");
    char address[IP_TEXT_SIZE];

    while (member != NULL && !standby_name_is_of(name, member_field(member, "name"))) {
        member = member->next;
    }
    if (member == NULL || member_is_leader(member)) {
        return false;
    }
    return (place_find_address(member_field(member, "host"), address, sizeof address) &&
            text_equal(address, from)) ||
           is_plausible;
}

/* `client` is an item of "replication" in GET /patroni, which does not tell a subscriber from a
 * standby. */
static bool may_be_foreign(const struct admit_sites *sites, const struct node *client)
{
    const char *name = member_field(client, "application_name");
    const char *address = member_field(client, "client_addr");
    uint32_t namesakes = 0;

    for (const struct node *at = client->parent->first; at != NULL; at = at->next) {
        namesakes += text_equal(member_field(at, "application_name"), name) ? 1U : 0U;
    }
    return address[0] != '\0' && !text_equal(name, "pg_basebackup") &&
           !text_equal(name, "pg_receivewal") && !is_member(sites, name, address, namesakes == 1);
}

/* Whether the leader's daemon reports no more than `known` clients that may be foreign standbys. */
static bool has_no_others(const struct admit_sites *sites, const struct node *leader, size_t known)
{
    struct node *status = NULL;
    struct err silent; /* The caller reports why PostgreSQL could not be asked. */
    size_t count = 0;

    if (leader == NULL ||
        ctl_get_from(sites->ctl, leader, "/patroni", &status, &silent) != STATUS_OK ||
        tree_get(status, "xlog") == NULL) {
        return false;
    }
    for (const struct node *at = member_first(status, "replication"); at != NULL; at = at->next) {
        count += may_be_foreign(sites, at) ? 1U : 0U;
    }
    return count <= known;
}

/* `rows` may be NULL. */
static bool uses_slot(const struct sql_result *rows, const char *slot)
{
    for (uint32_t row = 0; rows != NULL && row < rows->row_count; row++) {
        if (text_equal(sql_cell(rows, row, COLUMN_SLOT), slot)) {
            return true;
        }
    }
    return false;
}

/* The sites that the configuration knows of, and that do not stream now. */
static void add_absent(struct admit_sites *sites, const struct sql_result *rows, const char *cause)
{
    const struct conf_dynamic *dynamic = &sites->node->dynamic;
    const struct node *slots = dynamic->standby_cluster.active ? NULL : dynamic->slots;
    char name[NAME_SIZE];
    char why[2 * NAME_SIZE];

    for (const struct node *at = slots == NULL ? NULL : slots->first; at != NULL; at = at->next) {
        if (text_starts_with(at->key, SITE_SLOT) && !uses_slot(rows, at->key) &&
            !text_equal(member_field(at, "type"), "logical") && tree_child(at, "plugin") == NULL) {
            text_print(name, sizeof name, "the standby cluster of slot %s", at->key);
            text_print(
                why, sizeof why,
                "%s. If it no longer exists, run `" CTL_NAME " edit-config -s slots.%s=null`",
                cause, at->key);
            add_site(sites, (struct admit_site){name, .why_not = why});
        }
    }
    if (sites->count == 0 && dynamic->shared_authority) {
        text_print(
            why, sizeof why,
            "%s. If it no longer exists, run `" CTL_NAME " edit-config -s shared_authority=null`",
            cause);
        add_site(sites, (struct admit_site){"the other site", .why_not = why});
    }
}

static void add_source(struct admit_sites *sites)
{
    const struct conf_standby_cluster *source = &sites->node->dynamic.standby_cluster;
    const bool has_host = source->host != NULL && source->host[0] != '\0';
    char name[NAME_SIZE];

    text_print(
        name, sizeof name, "the source cluster%s%s", has_host ? " at " : "",
        has_host ? source->host : "");
    add_site(
        sites, (struct admit_site){
                   name, source->host, source->port,
                   has_host ? NULL : "this cluster reads only its archive"});
}

void admit_find_sites(struct admit_sites *sites)
{
    const struct node *leader = member_find_leader(sites->cluster);
    const struct sql_result *rows = NULL;
    struct sql_pq *pq = NULL;
    struct err err = {.text = ""};
    char name[NAME_SIZE];
    size_t sources;

    if (sites->node->dynamic.standby_cluster.active) {
        add_source(sites);
    }
    sources = sites->count;
    if (ask_leader(sites, leader, &pq, &err) == STATUS_OK) {
        rows = sql_pq_result(pq);
    }
    for (uint32_t row = 0; rows != NULL && row < rows->row_count; row++) {
        const char *address = sql_cell(rows, row, COLUMN_ADDRESS);
        const bool is_plausible = text_equal(sql_cell(rows, row, COLUMN_NAMESAKES), "1") &&
                                  !text_starts_with(sql_cell(rows, row, COLUMN_SLOT), SITE_SLOT);

        if (!is_member(sites, sql_cell(rows, row, COLUMN_NAME), address, is_plausible)) {
            text_print(name, sizeof name, "the standby at %s", address);
            add_site(sites, (struct admit_site){name, address, member_field(leader, "port"), NULL});
        }
    }
    add_absent(sites, rows, rows == NULL ? "its address is not known" : "it is not connected");
    if (rows == NULL && !has_no_others(sites, leader, sites->count - sources)) {
        add_site(
            sites, (struct admit_site){
                       "any standby outside this cluster",
                       .why_not = "the leader could not be asked whether there is one. To find "
                                  "out, repeat this command on the leader"});
    }
    if (rows == NULL && sites->count > sources) {
        text_flatten(err.text);
        (void)printf("Note: could not ask the leader for its standbys: %s\n", err.text);
    }
    sql_pq_destroy(pq);
}

/* --- Telling them --- */

bool admit_is_relayed(void)
{
    return getenv(RELAYED) != NULL;
}

/* PostgreSQL runs a program in its data directory. */
enum status admit_check_relayed(const struct this_node *node, struct err *err)
{
    const char *data_dir = node->file.conf.postgresql.data_dir;
    struct stat here;
    struct stat data;

    if (!admit_is_relayed() ||
        (data_dir != NULL && stat(".", &here) == 0 && stat(data_dir, &data) == 0 &&
         here.st_dev == data.st_dev && here.st_ino == data.st_ino)) {
        return STATUS_OK;
    }
    return ERR(
        err, REFUSED,
        "another site has sent a reject to this server, but \"%s\" is the settings file of another "
        "one. Run `" CTL_NAME " admit` here, with -c",
        node->path);
}

/* Anybody who may replicate can pose as a standby, and must not get the superuser's password. */
static bool find_verifying_login(const struct this_node *node, struct conf_user *user)
{
    const struct conf_tls *tls = &node->file.conf.tls;

    *user = node->postgresql.superuser;
    if (tls->node_file != NULL && conf_tls_own_parameter(node->postgresql.root) == NULL) {
        user->sslmode = "verify-ca"; /* A standby may call from an address that it does not name. */
        user->sslrootcert = tls->authority_file;
    }
    return node->dynamic.shared_authority && user->sslmode != NULL &&
           text_starts_with(user->sslmode, "verify-");
}

/* Tries one host after the other, until one is reached. */
static enum status ask_site(
    const struct admit_site *site, struct server_login login, const char *sql, struct err *err)
{
    const char *hosts = site->hosts;
    const char *ports = site->ports != NULL ? site->ports : "";
    char host[HOSTS_NAME_SIZE];
    char port[HOSTS_NAME_SIZE] = "";
    enum status status = ERR(err, IO, "its address is not known");

    login.host = host;
    login.port = port;
    while (status == STATUS_IO && hosts_take_item(&hosts, host)) {
        struct sql_pq *pq = NULL;

        /* A single port is that of all hosts. */
        if (*ports != '\0' && !hosts_take_item(&ports, port)) {
            return ERR(err, INVALID, "standby_cluster.port is not a list of ports");
        }
        status = ask(&login, sql, CTL_ACTION_MS, &pq, err);
        sql_pq_destroy(pq);
    }
    return status;
}

/* REFUSED if the other site was reached. */
static enum status tell(
    const struct this_node *node, const struct admit_site *site, const char *words, struct err *err)
{
    const size_t size = 2 * strlen(words) + NAME_SIZE;
    struct conf_user user;
    const struct server_login login = {.user = &user, .database = node->postgresql.database};
    char *bytes;
    struct text command;
    struct text sql;
    enum status status;

    if (site->why_not != NULL) {
        return ERR(err, NOT_FOUND, "%s", site->why_not);
    }
    if (!find_verifying_login(node, &user)) {
        return ERR(err, NOT_FOUND, "the sites share no certificate authority");
    }
    bytes = malloc(2 * size);
    ASSERT(bytes != NULL);
    text_init(&command, bytes, size);
    text_init(&sql, &bytes[size], size);
    text_addf(&command, RELAYED "=1 " CTL_NAME " admit --force %s >/dev/null", words);
    text_add(&sql, "COPY (SELECT WHERE false) TO PROGRAM ");
    sql_add_literal(&sql, command.data);
    ASSERT(!text_overflowed(&command) && !text_overflowed(&sql));
    status = ask_site(site, login, sql.data, err);
    free(bytes);
    return status;
}

int admit_tell_sites(const struct admit_sites *sites, const char *words)
{
    int result = CTL_OK;

    /* It goes no further, because two sites follow each other during a failback. */
    if (admit_is_relayed()) {
        return sites->count <= 1 ? CTL_OK
                                 : ctl_error("this site has the reject of another site, but its "
                                             "other standby clusters may not have it");
    }
    for (const struct admit_site *site = sites->sites; site < &sites->sites[sites->count]; site++) {
        struct err err = {.text = ""};
        const enum status status = tell(sites->node, site, words, &err);

        text_flatten(err.text);
        (void)fflush(stdout);
        if (status == STATUS_OK) {
            (void)printf("Success: %s has these rules too.\n", site->name);
        } else {
            result = ctl_error(
                "the reject applies in this cluster, but %s may still allow these logins: %s.\n"
                "Run this on one of its nodes: sudo " CTL_NAME " admit %s%s",
                site->name, status == STATUS_REFUSED ? "`admit` failed there" : err.text, words,
                status == STATUS_REFUSED ? "" : " --this-site");
        }
    }
    return result;
}
