/*
 * cli/setup/from_server_impl.h - the parts of `setup --from-server`, for the files from_server_*.c.
 * A function without an `err` prints what fails, and returns an exit status or NULL.
 */
#ifndef PGBATON_CLI_SETUP_FROM_SERVER_IMPL_H
#define PGBATON_CLI_SETUP_FROM_SERVER_IMPL_H

#include "cli/setup/from_server.h"

/* The ending of a file that waits for `setup --undo`. Later releases look for the same one. */
#define SERVER_ASIDE ".before-" PRODUCT_NAME
/* After `setup --undo` this folder of the data directory has the cluster's configuration files. */
#define SERVER_KEPT_DIR "conf.of-" PRODUCT_NAME

#define SERVER_FILE_BYTES ((size_t)4 << 20) /* The largest configuration file that is read. */

#define SERVER_REFUSAL "the server cannot become a cluster: "

/* --- from_server_ask_sys.c --- */

/* Runs `print` as the owner of `dir`, and adds all that it prints to `output`. */
int server_capture(const char *dir, int (*print)(void *), void *argument, struct text *output);

/* Reads a file into ctl->tree. The text of a missing file is empty. */
MUST_CHECK enum status server_read_text(
    struct ctl *ctl, const char *path, const char **text, struct err *err);

/* --- from_server_find_sys.c --- */

/* The first of the data directories that a package has made, and that no daemon has run, or NULL.
 */
const struct node *server_list_packaged(struct ctl *ctl);

/* Warns of each of them in which somebody has made a database or a table. */
void server_warn_of_databases(struct ctl *ctl);

/* The service that runs the server of this directory, or "". */
const char *server_find_unit(struct ctl *ctl, const char *dir);

/* --- from_server_survey.c, from_server_rules_sys.c --- */

/* The facts of the server. Fails with a remedy if it cannot become a cluster. */
struct node *server_survey(const struct server *server);

/* A fact for the way back: programs, debian ("15/main"), wal_level, max_slots or max_prepared. */
const char *server_former(const struct server *server, const char *name);
bool server_is_debians(const struct server *server);

/* The rules of a pg_hba.conf or pg_ident.conf of PostgreSQL `major`, as a list. */
struct node *server_read_rules(const struct server *server, const char *path, uint64_t major);

/* Where the server listens. After a failure, which it prints, `reach` lacks its networks. */
struct reach;
int server_find_reach(const struct server *server, struct reach *reach);

/* The first rule of its pg_hba.conf, which is narrowed to that; NULL: there is none. */
const struct node *server_first_rule(const struct server *server);

/* --- from_server_shape.c, from_server_notice.c --- */

bool server_keeps_certificate(const struct server *server);

/* Puts the facts into the settings of the first node, and lists the parameters that it leaves. */
void server_shape(const struct server *server, struct setup *job);

/* These print what happens to the server, and what its clients, jobs and tools will notice. */
void server_tell_plan(const struct server *server, const struct plan *plan);
int server_tell_effects(const struct server *server, const struct plan *plan);

/* --- from_server_service_sys.c --- */

/* Runs `work` as the owner of the data, so that no link of theirs leads to a file of root. The
 * working directory is the data directory. Each such work is safe to repeat. */
typedef enum status server_work(const struct server *server, struct err *err);
int server_as_owner(const struct server *server, server_work *work);

/* Stops and disables the unit, unless that is "". Then it stops the server if that still runs. */
int server_stop_with(const struct server *server, const char *unit);

/* Starts the server in the way in which it ran before `setup`. */
int server_start_as_before(const struct server *server);

/* Takes a floating address, such as "10.0.0.50/24", from each interface that has it. */
int server_drop_address(const char *vip);

/* --- from_server_files_sys.c: the data directory. Each work is followed by its undo. --- */

server_work server_put_files_aside;
server_work server_put_files_back;

server_work server_make_node_files;
server_work server_remove_node_files;

/* Fails if one of these undos could not read a replication slot. It changes nothing. */
server_work server_check_slots;

/* --- from_server_debian_sys.c: /etc/postgresql. These do nothing for a server of another kind. ---
 */

server_work server_debian_disable;
server_work server_debian_enable;

server_work server_debian_mark;
server_work server_debian_unmark;

#endif
