/*
 * pgctl/os/proc_sys.h - the processes of PostgreSQL as the kernel shows them. The daemon uses this
 * when it cannot ask by SQL. What looks at all children of a postmaster is for worker threads; the
 * loop has pgctl/local/service/children_uv.h.
 */
#ifndef PGBATON_PGCTL_PROC_SYS_H
#define PGBATON_PGCTL_PROC_SYS_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/types.h>

#include "base/attr.h"
#include "base/status.h"

/* Room for a cluster, a user and a database with names of 63 bytes, and for an IPv6 address. */
#define PROC_TITLE_SIZE 384

/*
 * Finds the child of `parent` whose title names this kind of process, such as "walreceiver" or
 * "startup". Returns its pid, or 0 if there is none. If `title` is not NULL, it gets the text of
 * the title that says what the process does.
 *
 * A client cannot pretend to be such a process, whatever name it uses. There is one exception: a
 * "walsender" that does not stream.
 */
pid_t proc_find_child(pid_t parent, const char *kind, char title[PROC_TITLE_SIZE]);

/* The parts of that. The first one is false if there is no such process. */
bool proc_read_title(pid_t pid, char title[PROC_TITLE_SIZE]);
bool proc_title_is_kind(const char *title, const char *kind);

/* True for the process of a client that is no WAL sender. */
bool proc_title_is_session(const char *title);

/* The pids of the children, the oldest first; the caller frees them. NULL if there are more than
 * `most`: that costs no more than `most` children would. */
pid_t *proc_list_children(pid_t parent, uint32_t most, uint32_t *count);

/*
 * Sends SIGTERM to all sessions of clients below this postmaster, but not to those of the role
 * `spared` and not to WAL senders. Parallel workers and those of autovacuum count as sessions.
 * `cluster` is the cluster_name of this PostgreSQL. Returns the oldest session that got the signal,
 * or 0 if there is none.
 */
pid_t proc_end_clients(pid_t parent, const char *cluster, const char *spared);

/* A process that runs code of users, as its title shows it. */
struct proc_session {
    pid_t pid;
    bool is_autovacuum;
    /* "role database address activity". A parallel worker has that of its session. It is empty for
     * a process of another kind. */
    char client[PROC_TITLE_SIZE];
    char activity[48]; /* Such as "idle", "VACUUM waiting" or "authentication". */
};

struct proc_sessions {
    struct proc_session *items; /* The oldest comes first. The caller frees them. */
    uint32_t count;
};

/* The sessions that proc_end_clients() would find, whatever their role. */
struct proc_sessions proc_list_sessions(pid_t parent, const char *cluster);

/* False if the process is gone, or is none of PostgreSQL's. */
bool proc_read_session(pid_t pid, const char *cluster, struct proc_session *session);

/* True if the session is idle, or does what a dump does. */
bool proc_session_reads(const struct proc_session *session);

/* True if the process sleeps, and not because it waits for one of PostgreSQL's inner locks. */
bool proc_waits_for_event(pid_t pid);

/* True if the process waits until its client reads what it has sent. This looks at all its open
 * files, so call it on a worker thread. */
bool proc_is_unread(pid_t pid);

/* Calls `visit` for the `count` children that were born last, the newest first. */
typedef void proc_visit_pid(void *context, pid_t pid);
void proc_each_newest(pid_t parent, uint32_t count, proc_visit_pid *visit, void *context);

/* True for a WAL receiver, and for a WAL sender whose client calls itself `user`. That client may
 * not have shown a password yet. */
bool proc_title_is_stream(const char *title, const char *user);

/*
 * Reads the link "exe" or "cwd" of a process. The result is the path at the time when the file or
 * directory was opened, even if it was replaced since. False if the process is gone or a zombie, or
 * if we may not read the link.
 */
bool proc_read_link(pid_t pid, const char *name, char target[PATH_MAX]);

/* The file or directory that such a link leads to, even if its path means something else here. */
bool proc_stat_link(pid_t pid, const char *name, struct stat *info);

/* True if the process has a segment of WAL open that is in no directory any more. */
bool proc_has_deleted_wal(pid_t pid);

/* True if a file of PostgreSQL in /dev/shm that the process has mapped was deleted. */
bool proc_has_deleted_memory(pid_t pid);

/* The name of a segment of WAL that the process has open. False if it has none. */
#define PROC_SEGMENT_SIZE 25
bool proc_find_open_wal(pid_t pid, char name[PROC_SEGMENT_SIZE]);

/* A number that changes when the process reads or writes a file, or starts another program. */
uint32_t proc_hash_work(pid_t pid);

/* What a process has done since its start. A number that cannot be read is 0. */
struct proc_effort {
    uint64_t cpu_ms;
    uint64_t bytes; /* Read and written. */
    uint64_t waits; /* How often it has begun to wait. */
};
struct proc_effort proc_read_effort(pid_t pid);

/* True if the process is in our PID namespace, and not in that of a container. */
bool proc_is_near(pid_t pid);

/*
 * True if the process is a postmaster, works in the directory `dir` and is in our PID namespace.
 * The path does not matter: a container may have another directory with the same path, and a
 * directory may have several paths.
 */
bool proc_is_postmaster(pid_t pid, const char *dir, const char *program);

/*
 * Kills every process of PostgreSQL that has `dir`, a real path, as its working directory. It
 * continues until none is left. TIMEOUT if the time is over first. A process of PostgreSQL is known
 * by its title, or because the last part of its program's path is `program`. REFUSED if a container
 * works in the same directory: its processes are not ours to kill. This function waits, so call it
 * on a worker thread.
 */
MUST_CHECK enum status proc_end_all(
    const char *dir, const char *program, uint64_t limit_ms, struct err *err);

/*
 * Kills every process that has the pair "NAME=value" `mark` in its environment and not the pair
 * `spared`. A process inherits both from the one that started it. The mark names `dir`, so a
 * process for which that path leads elsewhere is left alone. This continues until none is left.
 * TIMEOUT if the time is over first. This function waits, so call it on a worker thread.
 */
MUST_CHECK enum status proc_end_marked(
    const char *dir, const char *mark, const char *spared, uint64_t limit_ms, struct err *err);

/* Some TCP connections to a server, by the ports at their two ends. */
struct proc_connections {
    uint16_t server_port;
    uint8_t client_ports[(UINT16_MAX + 1) / 8]; /* One bit for each. */
};

/* Adds the connection of the server's process with this title, unless it has none by TCP. */
void proc_add_connection(struct proc_connections *connections, const char *title);

/*
 * These connections are on the machine of the process. The result is a number that changes when the
 * amount of data changes that their clients still have to receive. It is 0 if they have received
 * everything.
 */
uint32_t proc_hash_unsent(pid_t pid, const struct proc_connections *connections);

/* The part of it that reads one of the kernel's lists of connections. It cuts the list up. */
void proc_add_unsent(char *list, const struct proc_connections *connections, uint32_t *hash);

/*
 * True if a TCP connection to this address, made on the machine of the process, reaches this
 * process. A server listens for as long as it lives. So if you ask while a connection is up, the
 * answer is true for that connection.
 */
bool proc_listens(pid_t pid, const struct sockaddr *address);

/* If a user has more groups than this, the rest is left out. */
#define PROC_GROUPS_MAX 64

struct proc_user {
    uid_t uid;
    gid_t gid;
    char name[64];  /* "" if it has none. */
    char home[256]; /* "/" if it has none. */
    uint32_t group_count;
    gid_t groups[PROC_GROUPS_MAX]; /* All of them, `gid` included. */
};

/*
 * For root: the user who made the Unix socket of a server in this directory. A PgBouncer takes
 * commands from the user that it runs as. False if we are not root, if there is no such socket, or
 * if it is root's.
 */
MUST_CHECK bool proc_find_socket_owner(const char *dir, unsigned port, struct proc_user *user);

/*
 * Makes the calling thread, which must be root's, act as that user until proc_be_root(). Servers
 * that it connects to see that user. Programs that it starts run as that user and cannot become
 * root again. Other threads are not affected.
 */
void proc_become(const struct proc_user *user);
void proc_be_root(void);

/* True if a signal or a debugger has stopped the process. */
bool proc_is_stopped(pid_t pid);

/* True if the process has set no handler for this signal. False if that cannot be told. */
bool proc_lacks_handler(pid_t pid, int signal_number);

/* True if the process is in a wait that no signal ends, as it is for a disk. */
bool proc_waits_for_disk(pid_t pid);

/*
 * True if `pid` has waited for a disk without a break since the last call. Otherwise this notes
 * another process that waits for one now: `parent` or one of its children. Begin with zeroes.
 */
bool proc_disk_stands_still(pid_t parent, pid_t *pid, uint64_t *switches);

/* True if the process waits for an event. One that waits for a disk does not count. */
bool proc_is_asleep(pid_t pid);

/*
 * systemd gives the daemon capabilities that only the guard needs. PostgreSQL's programs must not
 * have them, because they would exceed the limits of their user. proc_keep_capabilities() removes
 * the ambient capabilities of the calling thread, so that programs which it starts do not get them.
 * Give its result to proc_lend_capabilities() afterwards.
 */
uint64_t proc_keep_capabilities(void);
void proc_lend_capabilities(uint64_t kept);

/* True if the process has a child. */
bool proc_has_children(pid_t pid);
/* 0: it has none, or is gone. */
pid_t proc_first_child(pid_t pid);

/* Sends a signal. False if there is no such process. The pid 0 means no process. */
bool proc_signal(pid_t pid, int signal_number);

/* The memory and swap of this machine, or what it has set apart as huge pages; 0 if not known. */
uint64_t proc_memory_bytes(bool huge);

#endif
