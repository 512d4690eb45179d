/*
 * conf/conf.h - the settings as structs: of one node, of its PostgreSQL, and of the cluster. Pure.
 *
 * A tree goes in, and a struct and a list of problems come out. The tree comes from files and the
 * environment (load_sys.h), or from the replicated state (the daemon).
 *
 * Texts and nodes in these structs are constants, or they point into the tree from which they were
 * read. So they live as long as this tree. An absent text or node is NULL. Times are in
 * milliseconds, and sizes are in bytes. A number that is absent and has no default is CONF_UNSET.
 */
#ifndef PGBATON_CONF_CONF_H
#define PGBATON_CONF_CONF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "conf/problem.h"
#include "conf/tree.h"
#include "conf/value.h"

#define CONF_UNSET INT64_MIN

/* Nine voters, and a few learners beside them. */
#define CONF_PARTNERS_MAX 15
#define CONF_SLOTS_MAX    256
#define CONF_POOLERS_MAX  16

#define CONF_TOO_MANY_PARTNERS "more than %d addresses besides this node's own; remove some"

/* For the databases of a PgBouncer: how many, and the bytes of the name and the options of one. */
#define CONF_DATABASES_MAX 100
#define CONF_DATABASE_SIZE 300

/* The names of databases that PgBouncer can read. Its parser knows no quotes around them. */
#define CONF_DATABASE_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-*"
#define CONF_NAME_MAX         64 /* Bytes of the scope or of a node's name, NUL included. */

/* The guard takes no longer lease. */
#define CONF_TTL_MAX_MS 3600000

/* Of a host that the other nodes are told: their tables and URLs have room for this much. */
#define CONF_REACHABLE_HOST_MAX 100

enum conf_log_type {
    CONF_LOG_PLAIN,
    CONF_LOG_JSON,
};

enum conf_verify_client {
    CONF_VERIFY_NONE,
    CONF_VERIFY_OPTIONAL, /* A caller that changes something must show a certificate. */
    CONF_VERIFY_REQUIRED,
};

enum conf_server_tokens {
    CONF_TOKENS_ORIGINAL,
    CONF_TOKENS_PRODUCT_ONLY,
    CONF_TOKENS_MINIMAL,
};

enum conf_watchdog_mode {
    CONF_WATCHDOG_OFF,
    CONF_WATCHDOG_AUTOMATIC,
    CONF_WATCHDOG_REQUIRED,
};

enum conf_watchdog_driver {
    CONF_WATCHDOG_DRIVER_DEFAULT,
    CONF_WATCHDOG_DRIVER_TESTING,
};

enum conf_sync_mode {
    CONF_SYNC_OFF,
    CONF_SYNC_ON,
    CONF_SYNC_QUORUM,
};

struct conf_addresses {
    uint32_t count;
    struct conf_address items[CONF_PARTNERS_MAX + 1]; /* The node itself may be one. */
};

struct conf_login {
    const char *username;
    const char *password;
    const char *next_password; /* NULL, unless the password is being changed. */
};

struct conf_log {
    int type;                         /* enum conf_log_type */
    int level;                        /* enum log_level of base/log.h */
    const struct node *fields;        /* As written; `format` is made of it. */
    const char *format;               /* As log_format_parse() takes it; NULL: the usual one. */
    const struct node *static_fields; /* NULL: none. */
    const char *dir;                  /* NULL: standard error. */
    int64_t mode;
    int64_t file_size_bytes;
    int64_t file_num;
};

struct conf_restapi {
    struct conf_address listen; /* host may be a list with commas. */
    struct conf_address connect_address;
    struct conf_login authentication; /* It is also filled from `auth`. */
    const char *auth;                 /* "user:password" */
    const char *certfile;             /* HTTPS if set. */
    const char *keyfile;
    const char *keyfile_password;
    const char *cafile;
    const char *ciphers;
    int verify_client;            /* enum conf_verify_client */
    const struct node *allowlist; /* List of texts: host, address, or network in CIDR form. */
    bool allowlist_include_members;
    const struct node *http_extra_headers; /* Map of texts. */
    const struct node *https_extra_headers;
    int64_t request_queue_size;
    int server_tokens; /* enum conf_server_tokens */
};

/* Values that are absent are filled in from `restapi`. */
struct conf_ctl {
    struct conf_login authentication;
    const char *auth;
    bool insecure;
    const char *cacert;
    const char *certfile;
    const char *keyfile;
    const char *keyfile_password;
    const struct node *hosts; /* List of texts. */
};

struct conf_raft {
    struct conf_address self_addr;
    struct conf_address bind_addr; /* self_addr if absent; host may be a list with commas. */
    struct conf_addresses partner_addrs;
    const struct node *moved_addrs; /* Map of addresses; NULL: none. */
    const char *data_dir;
    const char *password;
    const char *old_password; /* NULL: only the one above. */
    const char *certfile;
    const char *keyfile;
    const char *cafile;
    bool insecure;
    bool wait_for_partners;
    int64_t heartbeat_ms;
};

struct conf_bootstrap {
    bool present;              /* Without this section a node never makes a new cluster. */
    const struct node *dcs;    /* Map; NULL: defaults. */
    const char *method;        /* "initdb", or the name of `custom`. */
    const struct node *custom; /* Map with `command`; NULL for initdb. */
    const struct node *initdb;
    bool limit_logical_messages;
    const struct node *pg_hba;
    const struct node *users;
    const char *post_bootstrap; /* If it is absent, it has the value of post_init. */
    const char *post_init;
};

/* Both fields always agree: nofailover is true exactly if the priority is 0. If the settings
 * contradict each other, `nofailover` wins. */
struct conf_tags {
    const struct node *all; /* The tags as they were written, to be published. */
    bool nofailover;
    int64_t failover_priority;
    bool novote;
    bool nosync;
    bool nostream;
    int64_t sync_priority;
    bool clonefrom;
    bool noloadbalance;
    bool balances_if_delayed;  /* noloadbalance is written as false. */
    const char *replicatefrom; /* NULL: the primary. */
};

struct conf_watchdog {
    int mode; /* enum conf_watchdog_mode */
    const char *device;
    int64_t safety_margin_ms; /* Negative: half of `ttl`. */
    int driver;               /* enum conf_watchdog_driver */
};

enum conf_plain_http {
    CONF_PLAIN_ALL,
    CONF_PLAIN_HEALTH,
    CONF_PLAIN_NONE,
};

/* The cluster's own certificate authority; see tls.h. */
struct conf_tls {
    const char *authority_secret; /* NULL: there is none, and the other fields have no effect. */
    const char *other_authority_secret;
    const struct node *names; /* List of texts. */
    bool verify;
    int plain_http;             /* enum conf_plain_http */
    const char *authority_file; /* These two follow from raft.data_dir. */
    const char *node_file;
};

/* The PgBouncer on this machine. */
struct conf_pgbouncer {
    const struct node
        *hosts; /* List of texts, with at most CONF_POOLERS_MAX. NULL: there is none. */
    int64_t port;
    const char *username;
    const char *password;
    int64_t pause_timeout_ms;
    const char *databases_file;   /* NULL: somebody else tells PgBouncer where the primary is. */
    const struct node *databases; /* Map of texts; NULL: all databases. */
    bool kill_on_failover;
    int64_t hold_after_crash_ms;
    const char *directory; /* NULL: the user says who may log in. */
};

struct conf_guard {
    const char *program;    /* NULL: search beside the daemon, then in PATH. */
    int64_t kill_budget_ms; /* CONF_UNSET: it follows from `ttl`. */
};

/* One database role. Most fields are connection options of libpq. */
struct conf_user {
    const char *username;
    const char *password;
    const char *next_password; /* NULL, unless the password is being changed. */
    const char *sslmode;
    const char *sslkey;
    const char *sslpassword;
    const char *sslcert;
    const char *sslrootcert;
    const char *sslcrl;
    const char *sslcrldir;
    const char *sslnegotiation;
    const char *gssencmode;
    const char *channel_binding;
};

struct conf_bin_name {
    const char *initdb;
    const char *pg_controldata;
    const char *pg_basebackup;
    const char *postgres;
    const char *pg_rewind;
};

struct conf_callbacks {
    const char *on_reload;
    const char *on_restart;
    const char *on_role_change;
    const char *on_start;
    const char *on_stop;
};

struct conf_postgresql {
    const struct node *root; /* The section in effect. It contains the maps of replica methods. */
    struct conf_address listen;
    struct conf_address connect_address;
    const char *data_dir;
    const char *config_dir; /* If it is absent, it is data_dir. */
    const char *pgpass;
    const struct node *environment; /* Map of texts; NULL: none. */
    struct conf_user superuser;
    struct conf_user replication;
    struct conf_user rewind_user; /* The superuser if it has no username. */
    const char *config_base_name;
    const char *bin_dir;
    struct conf_bin_name bin_name;
    const char *database;
    bool copy_log;
    bool use_unix_socket;
    bool use_slots;
    bool use_pg_rewind;
    const struct node *rewind; /* Map or list of options. */
    bool remove_data_directory_on_rewind_failure;
    bool remove_data_directory_on_diverged_timelines;
    bool remove_data_directory_on_missing_wal;
    int64_t lost_wal_keep_size;
    const struct node *create_replica_methods; /* List of texts; NULL: basebackup. */
    const struct node *create_replica_method;
    const struct node *basebackup; /* Map or list of options. */
    struct conf_callbacks callbacks;
    const char *pre_promote;
    const char *before_stop;
    const char *krbsrvname;
    const char *custom_conf;
    const struct node *recovery_conf;
    const struct node *parameters;
    const struct node *parameters_primary;
    const struct node *parameters_replica;
    const struct node *parameters_standby_leader;
    const struct node *pg_hba;
    const struct node *pg_hba_primary;
    const struct node *pg_hba_replica;
    const struct node *pg_hba_standby_leader;
    const struct node *pg_ident;
    const struct node *pg_ident_primary;
    const struct node *pg_ident_replica;
    const struct node *pg_ident_standby_leader;
};

/* The settings of one node. */
struct conf {
    const struct node *root;
    const char *scope;
    const char *name;
    const char *site;
    bool witness;
    struct conf_log log;
    struct conf_restapi restapi;
    struct conf_ctl ctl;
    struct conf_raft raft;
    struct conf_bootstrap bootstrap;
    struct conf_tags tags;
    struct conf_watchdog watchdog;
    const struct node *vip; /* List of "address/bits"; NULL: none. */
    const char *vip_interface;
    bool vip_switchover;
    bool vip_tickle;
    bool vip_hold_logins;
    struct conf_tls tls;
    const char *on_event;
    int64_t on_event_delay_ms;
    int64_t on_event_risk_delay_ms;
    struct conf_pgbouncer pgbouncer;
    struct conf_guard guard;
    struct conf_postgresql postgresql; /* Without the cluster-wide part. */
};

enum conf_slot_type {
    CONF_SLOT_PHYSICAL,
    CONF_SLOT_LOGICAL,
};

struct conf_slot {
    const char *name; /* NULL in a matcher that takes any. */
    int type;         /* enum conf_slot_type; -1 in a matcher that takes any. */
    const char *database;
    const char *plugin;
    const char *cluster_type; /* "primary", "standby", or NULL for both. */
};

struct conf_slots {
    uint32_t count;
    struct conf_slot items[CONF_SLOTS_MAX];
};

struct conf_standby_cluster {
    bool active; /* At least one of host, port and restore_command is set. */
    const char *host;
    const char *port;
    const char *primary_slot_name;
    const struct node *create_replica_methods;
    const char *restore_command;
    const char *archive_cleanup_command;
    const char *recovery_min_apply_delay;
};

/* See backup.h. */
struct conf_backup {
    const char *stanza;    /* NULL: the daemon makes no backups. */
    const char *directory; /* NULL: pgBackRest's file names the repository. */
    int64_t keep;          /* CONF_UNSET: that file says when backups expire. */
    int64_t keep_days;     /* 0: only the count decides. */
    int64_t every_ms;
    const char *at;
    int64_t at_ms; /* The same, since midnight in UTC. */
    int64_t full_every_ms;
    bool verify;
    bool fast;
    bool allow_gap;
    const char *upgraded_from; /* A system identifier. */
    int64_t offsite_every_ms;  /* 0: further repositories get only WAL. */
    const char *offsite_at;
    int64_t offsite_at_ms;
    int64_t offsite_full_every_ms;
    /* These two are no keys; see backup/repos.h. */
    uint32_t other_repo; /* All of the above is about repo2, repo3 or repo4; 0: about repo1. */
    bool only_archives;
};

/* Cluster-wide settings. */
struct conf_dynamic {
    const struct node *root;
    int64_t ttl_ms;
    int64_t retry_timeout_ms;
    int64_t maximum_lag_on_failover_bytes;
    int64_t max_timelines_history;    /* 0: all. */
    int64_t primary_start_timeout_ms; /* If it is absent, it is master_start_timeout. */
    int64_t primary_probe_timeout_ms; /* 0: it is off. */
    int64_t primary_stop_timeout_ms;  /* If absent, it is master_stop_timeout. 0: 30 s. */
    int64_t master_start_timeout_ms;
    int64_t master_stop_timeout_ms;
    int64_t prewarm_timeout_ms;
    bool hand_over_archiving;
    int64_t port_probe_interval_ms; /* 0: it is off. */
    bool keep_primary_after_crash;
    bool end_blocking_sessions;
    int synchronous_mode; /* enum conf_sync_mode */
    bool synchronous_mode_strict;
    bool manage_synchronized_standby_slots;
    int synchronous_cross_site; /* The place among its words. */
    bool self_signed_tls;
    bool shared_authority;
    bool strict_reads;
    int64_t synchronous_node_count;
    int64_t maximum_lag_on_syncnode_bytes; /* 0, -1: no limit. */
    bool failsafe_mode;
    bool pause;
    struct conf_operation {
        const char *kind;
        const char *node;
        const char *back;
    } operation; /* The command that holds the pause. Either all three are NULL, or none is. */
    int64_t member_slots_ttl_ms;
    int64_t tuned_memory_bytes; /* Both may be CONF_UNSET; see tuning.h. */
    int64_t tuned_processors;
    int64_t measured_memory_bytes; /* The same; only `tune` reads these two. */
    int64_t measured_processors;
    struct conf_slots permanent;
    struct conf_slots ignored_slots;
    struct conf_standby_cluster standby_cluster;
    struct conf_backup backup;
    const struct node *postgresql; /* Map or NULL. */
    /* These are as they were written. `permanent` and `ignored_slots` are made from them. */
    const struct node *slots;
    const struct node *permanent_slots;
    const struct node *permanent_replication_slots;
    const struct node *ignore_slots;
    const struct node *pgbouncer_nodes; /* List of texts; NULL: nobody looks after their role. */
    const struct node *accept_findings;
    const struct node *manual_rejects; /* See pgctl/datadir/hba_bans_sys.h. */
};

enum conf_check {
    CONF_CHECK_START, /* The daemon is to run with these settings. */
    /* The check of a new node: other nodes must also be able to reach it, the settings must be good
     * enough for a new cluster, and a mistake in them is an error. */
    CONF_CHECK_STRICT,
    CONF_CHECK_CTL, /* The command line: no setting is required. */
};

/*
 * Reads the settings of a node from a map. `root` is in `tree`. If a list was written as one text,
 * the function adds the list to `tree`. Messages about missing settings name `file`. All fields of
 * `conf` can be used even if there were errors, but the daemon must not run with these settings.
 */
void conf_read(
    struct conf *conf, struct tree *tree, const struct node *root, const char *file,
    enum conf_check level, struct problems *problems);

/*
 * Checks what matters only to a node that belongs to no cluster yet: the section `bootstrap`, and
 * whether raft.password can be guessed. Such a node must not start with an error. A member must
 * start all the same: nobody reads the section again, and one node cannot change the password.
 */
void conf_check_new(const struct conf *conf, struct tree *tree, struct problems *problems);

/* True if each node reaches the others by a loopback address, as in a trial. */
bool conf_is_on_one_machine(const struct conf *conf);

/*
 * Makes the section `postgresql` that is in effect. A value of the node wins over the cluster-wide
 * value (NULL: there are no cluster-wide ones). Parameters are merged one by one, and every other
 * value is replaced as a whole. New nodes go into `tree`. If you want to reset this tree at the
 * next change, it must not be the tree of `conf`.
 */
void conf_postgresql_read(
    struct conf_postgresql *postgresql, struct tree *tree, const struct conf *conf,
    const struct node *dynamic_postgresql, struct problems *problems);

/* True if bootstrap.dcs has a synchronous_mode. The cluster may have another one. */
bool conf_begins_synchronous(const struct conf *conf);

/* Judges the parameters of all roles; see pgparams_check_names(). */
void conf_check_parameters(
    const struct conf_postgresql *postgresql, bool is_synchronous, struct problems *problems);

/*
 * Reads cluster-wide settings from a map. NULL means an empty map. If a value is wrong, the
 * problems contain an error, and `dynamic` has the default. When somebody asks for such a change,
 * refuse it. If it is already decided, log the error and continue. Unknown keys are warnings.
 */
void conf_dynamic_read(
    struct conf_dynamic *dynamic, struct tree *tree, const struct node *root,
    struct problems *problems);

/* A mistake for each logical slot that PostgreSQL would not make. */
void conf_dynamic_check_slots(const struct conf_dynamic *dynamic, struct problems *problems);

/*
 * Judges a change that somebody asks for: false if there is any error or mistake that `before` does
 * not have. A new key that is unknown is an error if it was meant to be a setting, see misspelt.h.
 * `before` may be NULL.
 */
MUST_CHECK bool conf_dynamic_validate(
    struct tree *tree, const struct node *root, const struct node *before,
    struct problems *problems);

struct conf_change {
    char path[TREE_PATH_MAX];
    bool needs_restart;
};

/*
 * Writes the settings that differ into `changes`, and returns how many there are, at most `size`. A
 * setting that is a map in keys.h counts as one.
 */
size_t conf_diff(
    const struct conf *old, const struct conf *now, struct conf_change *changes, size_t size);

/*
 * Gives every setting of `now` that needs a restart the value that it has in `running`, and reads
 * `now` again with conf_read(). So a daemon that reloads its settings never runs with half of a
 * change. `tree` is the tree of `now`.
 */
void conf_keep_running(
    struct conf *now, struct tree *tree, const struct conf *running, const char *file,
    struct problems *problems);

#endif
