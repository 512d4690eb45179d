/*
 * tests/lib/local_lab.h - two nodes' PostgreSQL, driven through pgctl/local/local_uv.h: each with
 * its own guard, data directory and port, on loopback.
 *
 * Each tests/io/test_pgctl_local_*.c is one story with a lab of its own, so the stories run side by
 * side. The cases of a story run in order, and each begins where the one before has ended.
 */
#ifndef PGBATON_TESTS_LIB_LOCAL_LAB_H
#define PGBATON_TESTS_LIB_LOCAL_LAB_H

#include <sys/types.h>

#include "base/clock_sys.h"
#include "base/text.h"
#include "conf/load_sys.h"
#include "pgctl/local/local_uv.h"
#include "tests/lib/test.h"

#define PATIENCE_MS 60000
#define LEASE_MS    UINT64_C(1800000)
#define NODES       2
#define LOG_SIZE    65536

struct node_under_test {
    const char *dynamic_json;
    struct conf_effective *effective;
    char name[8];
    char dir[TEST_PATH_SIZE];
    char data[TEST_PATH_SIZE];
    uint16_t port;
    const char *superuser; /* Of the settings, when they are read next. */
    struct conf_file file;
    struct local *local;
    struct pg_facts facts;
    bool has_facts;
    bool was_gone; /* Since a test has set this to false. */
    bool closed;
    uint32_t sent_bytes; /* Of its newest message to another daemon. */
    uint32_t done_count;
    struct pg_action_done done;      /* The newest. */
    struct pg_action_done cancelled; /* The newest that was cancelled. */
};

extern uv_loop_t loop;
extern char folder[TEST_PATH_SIZE];
extern struct node_under_test nodes[NODES];
extern struct node_under_test *const a;
extern struct node_under_test *const b;
extern uint64_t next_id;
extern char guard_program[TEST_PATH_SIZE];
extern char log_text[LOG_SIZE];
extern uint32_t refused_renewals;

/* These go into the settings when they are read next. */
extern bool has_strange_names;
extern const char *first_line; /* Of pg_hba.conf. */

#define WAIT_FOR(node, condition)                                                                 \
    do {                                                                                          \
        const uint64_t until_ms = clock_boot_ms() + PATIENCE_MS;                                  \
        while (!(condition)) {                                                                    \
            if (clock_boot_ms() > until_ms) {                                                     \
                fail_msg(                                                                         \
                    "%s: waited in vain for %s; run=%s data=%s done=\"%s\"", (node)->name,        \
                    #condition, pg_run_name((node)->facts.run), pg_data_name((node)->facts.data), \
                    (node)->done.text);                                                           \
            }                                                                                     \
            (void)uv_run(&loop, UV_RUN_ONCE);                                                     \
        }                                                                                         \
    } while (0)

#define WAIT_SQL(node, query, expected)                                                       \
    do {                                                                                      \
        char found[64] = "";                                                                  \
        WAIT_FOR(node, (sql(node, query, found, sizeof found), text_equal(found, expected))); \
    } while (0)

struct hidden {
    pid_t client;
    pid_t session;
};

/* --- How a story begins. Each step needs the one before it. --- */

/* Both nodes have a guard and an empty directory. */
void set_up_nodes(void);

/* Node a becomes the primary of a new cluster, in epoch 1. */
void make_primary(void);

/* Node a gets an empty table "t". Node b is cloned from it, and streams. */
void make_standby(void);

/* Node b becomes the primary on timeline 2, and node a streams from it. */
void switch_over(uint64_t epoch);

/* Stops both nodes, and removes their files. */
void tear_down_nodes(void);

/* Makes a story of the file's tests. After a failure the rest would only wait for its deadlines. */
#define STORY(set_up)                          \
    AROUND_ALL_TESTS(set_up, tear_down_nodes); \
    STOP_AT_FIRST_FAILURE()

/* --- What several stories do. --- */

/* Waits until the standby has replayed what the primary has flushed by now. */
void catch_up(struct node_under_test *standby, const struct node_under_test *primary);

/* A receiver calls itself streaming before it has asked for WAL. Until then its sender has no slot,
 * and a stop of the primary ends it at once. */
bool sends_wal(const struct node_under_test *primary);

int count_in_log(const char *words);
struct pg_action new_action(enum pg_action_kind kind);
enum pg_result run_action(struct node_under_test *node, const struct pg_action *action);
void expect_ok(struct node_under_test *node, const struct pg_action *action);
void do_simple(struct node_under_test *node, enum pg_action_kind kind, uint64_t epoch);
void do_stop(struct node_under_test *node, enum pg_stop stop);
struct pg_action towards(enum pg_action_kind kind, const struct node_under_test *source);
void do_towards(
    struct node_under_test *node, enum pg_action_kind kind, const struct node_under_test *source);
void sql(const struct node_under_test *node, const char *query, char *cell, size_t cell_size);
void assert_sql(const struct node_under_test *node, const char *query, const char *expected);
bool shows(const struct node_under_test *node, const char *setting, const char *value);
uint64_t sql_lsn(const struct node_under_test *node, const char *query);
void load_settings(struct node_under_test *node, bool refuses);

/* Reads the cluster-wide settings as they are now, with the node's own. */
struct conf_effective *read_effective(struct node_under_test *node);

/* The node's own settings may be new. */
void reload_settings(struct node_under_test *node);

/* The session reads the new files before it answers a query that was sent before them. */
void change_superuser(struct node_under_test *node, const char *name);

/* `dynamic_json` is a constant. */
void configure(struct node_under_test *node, const char *dynamic_json);

void open_node(struct node_under_test *node);
void close_node(struct node_under_test *node);

/* A link, so that a test can take them away. */
void install_programs(const struct node_under_test *node);

/* The guard outlives its daemon on purpose; its number is known to its socket. */
void signal_guard(const struct node_under_test *node, int signal_number);

void end_guard(const struct node_under_test *node);
bool has_file(const struct node_under_test *node, const char *name);
bool file_has(const struct node_under_test *node, const char *name, const char *words);
int pg_ctl(const struct node_under_test *node, const char *what);

/* 0 where its file is not there, or not yet. */
pid_t postmaster(const struct node_under_test *node);

pid_t child(const struct node_under_test *node, const char *kind);

/* The files are for the role that the server has. */
void reload_for_role(struct node_under_test *node, const char *role);

void reload_with(struct node_under_test *node, const char *dynamic_json);
bool has_ended(pid_t child, int *result);

/* The daemon may have thrown him out before anybody else noticed him. */
void keep_tenant(const struct node_under_test *node, pid_t *tenant);

/* Returns the client, whose session keeps them, and takes those that others give back. */
pid_t take_all_locks(const struct node_under_test *node);

pid_t start_tenant_with_lock(const struct node_under_test *node, const char *then);
uint32_t guard_pid(const struct node_under_test *node);
void set_sync(struct node_under_test *node, struct pg_sync sync, const char *names);
struct pg_sync wait_for_standby(const char *name);
void append(const struct node_under_test *node, const char *name, const char *lines);
bool waits_for_checkpoint(const struct node_under_test *node);
void put_record(const struct node_under_test *node, const struct pg_record *record);
void remove_file(const struct node_under_test *node, const char *name);

/* As one does whose query computes for hours in one step. */
void halt_session(const struct node_under_test *node);

/* A session that has read the table and notices nothing. SQL does not show its transaction. */
struct hidden start_hidden(struct node_under_test *primary, struct node_under_test *standby);

void promote_past(
    struct node_under_test *node, const struct pg_action *promote, struct hidden hidden);

#endif
