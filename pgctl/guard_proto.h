/*
 * pgctl/guard_proto.h - the messages between the daemon and the guard, as structs and as bytes.
 * Pure.
 *
 * There is one stream socket. The daemon sends requests, and the guard sends facts. Each request
 * has a number, and its ACK or REFUSED has the same number. The guard sends a STATUS after HELLO,
 * when somebody asks for it, and whenever something in it changes, except for the deadline. If a
 * request changes the status, the STATUS comes before the answer.
 *
 * The guard outlives the daemon, so a new daemon may talk to an old guard. For this reason new
 * fields are only added at the end, and the receiver reads a longer body only as far as it knows
 * it. GUARD_VERSION changes only if this is not enough. Numbers are big-endian.
 */
#ifndef PGBATON_PGCTL_GUARD_PROTO_H
#define PGBATON_PGCTL_GUARD_PROTO_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/status.h"

#define GUARD_VERSION      1
#define GUARD_GROUPS_MAX   64
#define GUARD_STRINGS_MAX  12288 /* The program, paths, arguments and environment of a start. */
#define GUARD_ARGS_MAX     128
#define GUARD_ENV_MAX      64
#define GUARD_PATH_MAX     1024
#define GUARD_TEXT_MAX     256
#define GUARD_HEADER_BYTES 20
#define GUARD_BYTES_MAX    (GUARD_HEADER_BYTES + 512 + GUARD_STRINGS_MAX)

/* No lease is longer than this, nor than what the daemon has set with a LIMIT. A deadline that is
 * further away is a mistake of the sender, or the sender is not our daemon. */
#define GUARD_LEASE_MAX_MS UINT64_C(3600000)

/* The numbers are on the wire, so never change them. */
#define GUARD_TYPE_MAP(X)          \
    X(HELLO, 1, "hello")           \
    X(START, 2, "start")           \
    X(PROMOTED, 3, "promoted")     \
    X(RENEW, 4, "renew")           \
    X(STOP, 5, "stop")             \
    X(WATCHDOG, 7, "watchdog")     \
    X(SHUTDOWN, 8, "shutdown")     \
    X(ADOPT, 10, "adopt")          \
    X(LIMIT, 11, "limit")          \
    X(FREE, 12, "free")            \
    X(ADDRESS, 13, "address")      \
    X(HOLD, 14, "hold")            \
    X(THAW, 15, "thaw")            \
    X(STATUS, 64, "status report") \
    X(ACK, 65, "ack")              \
    X(REFUSED, 66, "refused")

enum guard_type {
    GUARD_NONE,
#define X(code, number, text) GUARD_##code = (number),
    GUARD_TYPE_MAP(X)
#undef X
};

/* Why the guard refuses a request. The numbers are on the wire, so add new reasons only at the
 * end. */
#define GUARD_REFUSAL_MAP(X)                                                     \
    X(NONE, "accepted")                                                          \
    X(TREE_LEFT, "PostgreSQL processes are still running")                       \
    X(EPOCH_NEEDED, "a writable start needs an epoch")                           \
    X(EPOCH_UNWANTED, "a standby start takes epoch 0")                           \
    X(EPOCH_LOW, "the request is older than the last change of primary")         \
    X(EPOCH_ENDED, "this node's term as the primary has ended")                  \
    X(FENCED, "this primary is already being fenced")                            \
    X(NOT_ARMED, "this node has no lease for this term as the primary")          \
    X(NOT_RUNNING, "PostgreSQL is not running")                                  \
    X(ENDING, "the remaining PostgreSQL processes are being killed")             \
    X(DEADLINE_PAST, "the primary's lease has expired, or is about to")          \
    X(DEADLINE_INVALID, "the fence time is after the deadline, or too far away") \
    X(WATCHDOG, "the watchdog is required and cannot be used")                   \
    X(EXECUTE, "the program could not be started")                               \
    X(ADOPT, "the process cannot be adopted")                                    \
    X(LEAVING, "the guard is about to exit")                                     \
    X(UNKNOWN, "the guard does not recognize this request")                      \
    X(FREED, "this pause has ended on this node: resume, and pause again")       \
    X(ENDED_BEFORE, "PostgreSQL had exited before this pause")                   \
    X(ADDRESS, "the address cannot be set")                                      \
    X(NOT_FROZEN, "PostgreSQL is not frozen")                                    \
    X(FROZEN_AGAIN, "the clock jumped after the daemon learned of the freeze")

enum guard_refusal {
#define X(code, text) GUARD_REFUSAL_##code,
    GUARD_REFUSAL_MAP(X)
#undef X
    GUARD_REFUSALS,
};

enum guard_start_mode {
    GUARD_START_STANDBY,
    GUARD_START_WRITABLE,
};

enum guard_stop_mode {
    GUARD_STOP_SMART,     /* SIGTERM to the postmaster. */
    GUARD_STOP_FAST,      /* SIGINT to the postmaster. */
    GUARD_STOP_IMMEDIATE, /* SIGQUIT to the postmaster. */
    GUARD_STOP_KILL,      /* SIGKILL to every process, until none is left. */
};

enum guard_watchdog_mode {
    GUARD_WATCHDOG_OFF,
    GUARD_WATCHDOG_AUTOMATIC, /* The guard uses it if it works. */
    GUARD_WATCHDOG_REQUIRED,  /* Without it no PostgreSQL becomes writable. */
};

enum guard_watchdog_driver {
    GUARD_WATCHDOG_DEFAULT, /* The Linux watchdog device. */
    GUARD_WATCHDOG_TESTING, /* A FIFO that gets "1", "V" and "Ctimeout=N". */
};

enum guard_watchdog_state {
    GUARD_WATCHDOG_IS_OFF, /* It is not open, because it is not wanted or not needed now. */
    GUARD_WATCHDOG_IS_ARMED,
    GUARD_WATCHDOG_IS_FAILED, /* It is wanted but does not work, or it could not be fed. */
};

/* What PostgreSQL is doing, as the guard sees it. An older daemon cannot read a status with a new
 * phase, so a frozen server is ARMED, and `struct guard_freeze` says the rest. */
enum guard_phase {
    GUARD_PHASE_IDLE,     /* Nothing runs. */
    GUARD_PHASE_STANDBY,  /* It runs without a deadline and must not be writable. */
    GUARD_PHASE_ARMED,    /* It may be writable until its deadline. */
    GUARD_PHASE_FENCING,  /* The deadline was not renewed. PostgreSQL was told to stop at once. */
    GUARD_PHASE_SWEEPING, /* The postmaster is gone. Its other processes have a moment to end. */
    GUARD_PHASE_KILLING,  /* Every process is being killed. */
};

/* Bits of `rings`. Each ring still acts if the one before it does not. */
enum guard_ring {
    GUARD_RING_TIMER = 1,    /* The kernel kills a stopped guard, and then the postmaster. */
    GUARD_RING_REAPER = 2,   /* The parent of the guard kills what a dead guard leaves. */
    GUARD_RING_CGROUP = 4,   /* PostgreSQL has its own cgroup with cgroup.kill. */
    GUARD_RING_WATCHDOG = 8, /* An armed watchdog. */
};

/* The deadline of a lease. Both times are CLOCK_BOOTTIME in milliseconds. */
struct guard_deadline {
    uint64_t fence_ms; /* Without a renewal the guard begins to stop PostgreSQL at this time. */
    uint64_t end_ms;   /* At this time no process of PostgreSQL may be left. */
};

struct guard_hello {
    uint32_t pid; /* The daemon's, for the guard's log. */
};

struct guard_start {
    enum guard_start_mode mode;
    uint64_t epoch;                 /* 0 for a standby, which needs no deadline. */
    struct guard_deadline deadline; /* For a writable start. */
    bool change_user;               /* Use the ids below. Otherwise use those of the guard. */
    uint32_t uid;
    uint32_t gid;
    uint32_t group_count;
    uint32_t groups[GUARD_GROUPS_MAX]; /* Supplementary groups. */
    uint32_t arg_count;
    uint32_t env_count;
    uint32_t strings_bytes;
    char strings[GUARD_STRINGS_MAX]; /* guard_start_set() and guard_start_add_*() fill it. */
};

struct guard_promoted {
    uint64_t epoch;
    struct guard_deadline deadline;
};

struct guard_renew {
    uint64_t epoch;
    struct guard_deadline deadline;
};

/*
 * With a hold the guard freezes PostgreSQL where it would stop it: at the fence, and at once if the
 * wall clock jumps. The hold has the times of a lease. At its fence a frozen server is killed, and
 * at its end the kernel's timer is due. A fence of 0 ends the hold now. So does every STOP.
 */
struct guard_hold {
    uint64_t epoch;
    struct guard_deadline until;
};

/* Rule 37: the only way out of a freeze but SIGKILL. The round of this lease was sent after the
 * daemon had heard of the freeze with this number. A higher epoch is armed, as by PROMOTED. */
struct guard_thaw {
    uint64_t epoch;
    uint64_t freeze;
    struct guard_deadline deadline;
};

struct guard_stop {
    enum guard_stop_mode mode;
};

struct guard_watchdog {
    enum guard_watchdog_mode mode;
    enum guard_watchdog_driver driver;
    uint32_t timeout_s;
    char device[GUARD_PATH_MAX];
};

/* PostgreSQL will run as this user, with at most GUARD_GROUPS_MAX of the groups. */
void guard_start_set_user(
    struct guard_start *start, uint32_t uid, uint32_t gid, const uint32_t groups[], uint32_t count);

/*
 * The time-out of the watchdog: `margin_ms` before `ttl_ms` ends, or half of it if the margin is
 * negative. But the watchdog is the last ring. It never resets a machine whose guard has not had
 * the whole lease to end PostgreSQL itself, so the time-out is not shorter than the longest lease.
 */
uint32_t guard_watchdog_timeout_s(uint64_t ttl_ms, int64_t margin_ms);

struct guard_adopt {
    uint32_t pid;                  /* Of a postmaster that somebody else started. */
    char data_dir[GUARD_PATH_MAX]; /* The real path. The postmaster must have it as its cwd. */
};

struct guard_limit {
    uint64_t lease_ms; /* From now on no deadline is further away than this. */
};

/* The cluster is paused. Until the next PROMOTED there is no deadline, and users may stop and start
 * PostgreSQL as they like. */
struct guard_free {
    uint64_t epoch;
    uint64_t pause; /* The log entry that says so. */
    bool ends;      /* From now on the guard is not free for this pause and epoch any more. */
    bool recorded;  /* The files say that they were left to users before. */
};

#define GUARD_ADDRESSES_MAX 4

/* Addresses that only the primary has. The guard removes them when `epoch` does not serve any more,
 * whatever becomes of the daemon. */
struct guard_address {
    uint64_t epoch; /* 0: they are not to be here. */
    uint32_t count;
    struct guard_address_item {
        char address[46]; /* IPv4 or IPv6, as text. */
        uint32_t bits;    /* Of the network. */
        char interface[16];
    } items[GUARD_ADDRESSES_MAX];
};

/* All of it is 0 in the status of an older guard, which knows neither HOLD nor THAW. */
struct guard_freeze {
    bool possible;     /* PostgreSQL has a cgroup that can be frozen, or the next start would. */
    bool is_frozen;    /* It may still be thawed. */
    bool by_clock;     /* The wall clock has jumped. Otherwise the fence has come. */
    uint64_t number;   /* Of the newest freeze. Each jump of the clock counts as a new one. */
    uint64_t since_ms; /* When it was last frozen. */
};

struct guard_status {
    uint32_t guard_pid;
    uint32_t server_pid; /* Of the postmaster; 0 if there is none. */
    uint32_t tree_count; /* Processes at the last count. It is 0 only if none is left. */
    enum guard_phase phase;
    bool adopted; /* The postmaster is not a child of the guard: no timer ring, no cgroup. */
    bool memory_locked;
    bool realtime;                  /* The guard has a real-time priority. */
    uint32_t rings;                 /* enum guard_ring */
    uint64_t start_id;              /* Of the newest start or adoption; 0: there was none. */
    uint64_t armed_epoch;           /* 0 if no deadline is armed. */
    struct guard_deadline deadline; /* Of armed_epoch. */
    uint64_t highest_epoch;         /* The highest that was ever started or armed. */
    uint64_t ended_epoch;           /* The highest that is over for good. */
    uint64_t fenced_epoch;          /* The highest for which the fence has begun. */
    uint64_t fenced_ms;             /* When that fence began. */
    uint64_t gone_ms;               /* When the last process of PostgreSQL was gone; 0 if never. */
    bool exit_known;                /* A postmaster that was our child has ended. */
    int32_t exit_status;            /* Its status from waitpid(). */
    uint64_t exit_ms;
    uint64_t exit_start_id; /* The start that ended with this status. */
    enum guard_watchdog_mode watchdog_mode;
    enum guard_watchdog_state watchdog_state;
    uint32_t watchdog_timeout_s;        /* The timeout of the device; 0: it is not open. */
    char watchdog_text[GUARD_TEXT_MAX]; /* Why it failed, or what is unusual. It may be empty. */
    struct guard_freeze freeze;
};

struct guard_ack {
    enum guard_type request_type;
};

struct guard_refused {
    enum guard_type request_type;
    enum guard_refusal refusal;
    char text[GUARD_TEXT_MAX]; /* A sentence for the log. */
};

struct guard_message {
    enum guard_type type;
    uint32_t request; /* The number from the daemon; 0: a STATUS for which nobody asked. */
    union {
        struct guard_hello hello;
        struct guard_start start;
        struct guard_promoted promoted;
        struct guard_renew renew;
        struct guard_hold hold;
        struct guard_thaw thaw;
        struct guard_stop stop;
        struct guard_watchdog watchdog;
        struct guard_adopt adopt;
        struct guard_limit limit;
        struct guard_free free;
        struct guard_address address;
        struct guard_status status;
        struct guard_ack ack;
        struct guard_refused refused;
    };
};

const char *guard_type_name(enum guard_type type);
const char *guard_refusal_text(enum guard_refusal refusal);
const char *guard_phase_name(enum guard_phase phase); /* "idle", "standby" and so on. */

/*
 * Sets the strings of a start. `program` and `cwd` are absolute paths. If `cwd` is "", PostgreSQL
 * stays in the directory of the guard. What PostgreSQL writes to stdout and stderr is added to the
 * file `log_path`. If the file does not exist, PostgreSQL's user creates it with mode 0600. If
 * `log_path` is "", PostgreSQL uses the stdout and stderr of the guard. False if the strings do not
 * fit.
 */
MUST_CHECK bool guard_start_set(
    struct guard_start *start, const char *program, const char *cwd, const char *log_path);

/* Call this next, once for each argument, beginning with argv[0]. False if there are too many or
 * they do not fit. */
MUST_CHECK bool guard_start_add_arg(struct guard_start *start, const char *arg);

/* Call this last, once for each "NAME=value". These pairs win over the environment of the guard. */
MUST_CHECK bool guard_start_add_env(struct guard_start *start, const char *pair);

/* Pointers into the strings of the start, which must not move. argv and env end with NULL. */
struct guard_start_view {
    char *program;
    char *cwd;
    char *log_path;
    char *argv[GUARD_ARGS_MAX + 1];
    char *env[GUARD_ENV_MAX + 1];
};

/* Fills `view` for a start that was decoded or was made by the functions above. */
void guard_start_view(struct guard_start *start, struct guard_start_view *view);

/* Writes the message and returns its length. `bytes` has room for GUARD_BYTES_MAX. */
size_t guard_encode(const struct guard_message *message, uint8_t *bytes);

/*
 * Reads one message. `*used` becomes its length. It becomes 0, with the status OK, if more bytes
 * are needed. After INVALID the rest of the stream cannot be understood. An unknown type is no
 * error: the result is GUARD_NONE with the request number.
 */
MUST_CHECK enum status guard_decode(
    const uint8_t *bytes, size_t size, struct guard_message *message, size_t *used,
    struct err *err);

#endif
