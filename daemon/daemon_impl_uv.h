/*
 * daemon/daemon_impl_uv.h - the struct that connects all parts. The files of daemon/ share it.
 *
 * One thread runs the loop and all logic. The adapters hand their events to the engine of node/.
 * The engine decides everything, and it calls the functions that engine_uv.c gives it.
 */
#ifndef PGBATON_DAEMON_DAEMON_IMPL_UV_H
#define PGBATON_DAEMON_DAEMON_IMPL_UV_H

#include <uv.h>

#include "conf/effective_json.h"
#include "conf/load_sys.h"
#include "daemon/address_move.h"
#include "findings/collect/growth.h"
#include "findings/collect/machine.h"
#include "node/engine.h"
#include "peer/mesh_uv.h"
#include "pgctl/local/local_uv.h"
#include "pgctl/pgbouncer/pgbouncer_uv.h"
#include "raft/store_lmdb.h"
#include "raft/store_uv.h"

struct daemon {
    uv_loop_t loop;
    uv_prepare_t before_wait; /* It sets the timer `wake` before the loop waits. */
    uv_timer_t wake;          /* The engine needs a tick. */
    uv_timer_t calm;          /* There was no action for some time: give memory back. */
    uv_timer_t alive;         /* systemd wants to hear that the loop turns. */
    uv_timer_t keep_hosts;
    uv_signal_t on_term;
    uv_signal_t on_int;
    uv_signal_t on_hup;
    uv_signal_t on_usr2;
    uv_signal_t on_child;
    struct run *trial; /* Of the program that is to replace this daemon; NULL: none. */
    bool was_told_to_stop;
    int exit_status;
    bool closing;
    uint64_t idle_ms; /* How long the loop has waited so far. */
    bool start_over;  /* The store lost its memory: empty it and start again. */

    /* Settings. */
    const char *conf_path; /* NULL: the settings come only from the environment. */
    struct conf_file conf;
    struct problems problems;
    struct conf_effective *effective; /* The dynamic configuration. Values of `conf` win over it. */
    char *initial_config;             /* The text of bootstrap.dcs as JSON; NULL: none. */
    char *new_config;                 /* As in struct ha_settings. */
    char *kept_config;                /* The same. */
    bool is_kept_config_damaged;
    bool has_foreign_data; /* They last ran in another cluster. */
    struct ha_dynamic initial_dynamic;
    char self_address[RAFT_ADDRESS_SIZE];
    char bind_address[RAFT_ADDRESS_SIZE];
    uint32_t partner_count;
    char partners[RAFT_MEMBERS_MAX][RAFT_ADDRESS_SIZE];
    char data_dir[1024];             /* raft.data_dir */
    bool joins_only;                 /* Its data were left behind, see pg_record. */
    uint64_t seeds_awaited_until_ms; /* As in struct raft_settings. */
    char guard_path[1024];

    /* The engine and what surrounds it. */
    struct engine *engine;
    struct store_uv *store;
    struct mesh *mesh;
    struct local *local;                   /* NULL on a witness. */
    struct pgbouncer *pgbouncer;           /* NULL: there is none on this machine. */
    struct pgbouncer_auth *pgbouncer_auth; /* Who may log in there. */
    struct api_server *api;
    struct events *events; /* NULL while this node waits to join. */

    /* Not NULL: this node has a new address and waits to join. Only the mesh runs meanwhile. */
    struct mover *mover;
    struct move_removal { /* Of another member that has moved. */
        uint64_t node;
        uint64_t ask_id; /* 0: no request is under way. */
        uint64_t again_ms;
        char refusal[MOVE_TEXT_SIZE];
    } move_removal;

    struct machine machine; /* As it was at the last look. */
    struct machine_watch {
        uv_timer_t timer;
        uv_work_t work;
        bool is_looking; /* The worker thread has the five fields below. */
        struct machine_places places;
        struct machine found;
        struct findings restores;
        struct ha_restore_test restore_test;
        uint32_t backups_place;
        uint32_t looks;
        uint32_t glances;  /* Not 0: this look is only for the end of a restore. */
        bool was_reloaded; /* The daemon has read its certificates since the last look began. */
        int64_t server_reload_wall_ms;
        bool daemon_has_read; /* These two are for machine_keep_in_use(). */
        bool server_has_read;
        struct growth growth;
    } machine_watch;
    struct ha_restore_test restore_test; /* Of the last look that has ended. */
    struct findings findings;            /* What daemon_report() was given. */
    struct surroundings *surroundings;   /* NULL while this node waits to join. */
    struct renewal *renewal;             /* NULL: the settings have had no authority. */
    struct tickle *tickle;               /* NULL: this node has no `vip`. */
    struct logins *logins;               /* NULL on a witness. */
    uint64_t carrier_due_ms;             /* vip_carrier_uv.c asks for no switchover before this. */
    uint64_t carrier_epoch;              /* The epoch that it has asked to end; 0: none. */

    struct formation {           /* See formation_uv.h. */
        bool adopts;             /* As in struct raft_settings. */
        uint64_t recorded_index; /* The membership that the data directory is to name. */
        uint64_t awaited;        /* The id of the partner that this node waits for; 0: none. */
        uint64_t tell_ms;        /* When the log names it. */
    } formation;

    struct alone_note { /* See alone_uv.c. */
        uv_work_t work;
        bool is_writing; /* The worker thread has `status` and `err`. */
        bool has_failed;
        uint64_t due_ms;
        enum status status;
        struct err err;
    } alone_note;

    struct schedule_file { /* See scheduled_restart_uv.c. */
        uv_work_t work;
        bool is_writing; /* The worker thread has the fields below. */
        char path[1024 + sizeof "/restart"];
        char text[128];
        enum status status;
        struct err err;
    } schedule_file;

    struct reloaded {        /* The last reload, see reload_uv.c. */
        uint64_t ask_ids[8]; /* The callers that wait for the answer, the oldest first. */
        uint32_t ask_count;
        uint64_t refusals_before;
        char failure[1024];            /* Lines; "": the settings were taken. */
        char waiting[HA_SETTING_SIZE]; /* A setting that needs a new daemon; "": none. */
        char mistakes[1024];           /* Lines: those of the file that was read last. */
        bool has_new_mistake;
        uint32_t known_count;
        uint64_t known[PROBLEMS_MAX]; /* Their hashes. */
    } reloaded;

    uint64_t hba_names;    /* The last hba_names_fingerprint() of all lines. */
    uint64_t mesh_cluster; /* The cluster id that the mesh was told last. */
    uint64_t peers_index;  /* The membership that the mesh was told last. */
    uint64_t peers_term;
    uint64_t retired_ms; /* Since when this node has retired and is not kept; 0: it is not so. */
    uint32_t peers_strangers;
    bool rivals_told;   /* The log says which two nodes keep a cluster from being formed. */
    bool retired_told;  /* The log says that the cluster went on without this node. */
    bool left_out_told; /* The log says that this node is no member. A new leader resets this. */
};

/* --- daemon_uv.c --- */

void daemon_reload(struct daemon *daemon);
/* Errors that are not fatal are logged as warnings. */
void daemon_report_problems(const struct problems *problems, bool is_fatal);
void daemon_await_calm(struct daemon *daemon); /* Begins to wait for a time without actions. */
void daemon_stop(struct daemon *daemon, int exit_status);
/* From now on SIGTERM and SIGINT end the process at once. */
void daemon_close_stop_signals(struct daemon *daemon);
void daemon_closed_part(struct daemon *daemon);

/* After daemon_stop(): no other daemon is about to take its place. */
static inline bool daemon_ends_for_good(const struct daemon *daemon)
{
    return daemon->exit_status == 0 && !daemon->start_over;
}

/* --- reload_uv.c --- */

/* Call the first one before each reload, and the second one for each thing that has failed. */
void reload_begin(struct daemon *daemon);
void reload_add_failure(struct daemon *daemon, const char *text);

/* Call this with the problems of each file that is taken, the one at the start too. */
void reload_note_mistakes(struct daemon *daemon, const struct problems *problems);

/* The caller with this id gets its answer from reload_answer(), which is called before each wait.
 */
void reload_answer_later(struct daemon *daemon, uint64_t id);
void reload_answer(struct daemon *daemon);

/* --- engine_uv.c --- */

/* Opens the store too, because the engine begins with its content. */
MUST_CHECK enum status daemon_open_engine(struct daemon *daemon, struct err *err);
struct engine_time daemon_time(void);
void daemon_feed(struct daemon *daemon, struct ha_event event);

/* --- alone_uv.c --- */

/* True if the daemon before this one was the only voter, less than HA_ALONE_MS ago in this boot. */
bool alone_was_lately(const struct daemon *daemon);
void alone_keep_note(struct daemon *daemon); /* Call this before each wait of the loop. */

/* --- scheduled_restart_uv.c --- */

/* Sets `schedule` if the daemon before has left one. */
void schedule_load(struct daemon *daemon, struct ha_schedule *schedule);
void schedule_keep(struct daemon *daemon); /* Call this before each wait of the loop. */

/* --- vip_carrier_uv.c --- */

void carrier_watch(struct daemon *daemon); /* Call this at the start, and every few seconds. */

/* --- hosts_uv.c --- */

/* Call this when the engine is open, and before anything listens or connects. */
void daemon_open_hosts(struct daemon *daemon);

/* --- address_move_uv.c --- */

/* Sets `mover` if the store is that of a member with another address. It fails if no other node can
 * remove that member. */
MUST_CHECK enum status move_open(struct daemon *daemon, struct err *err);
void move_received(struct daemon *daemon, uint64_t from, const uint8_t *bytes, uint32_t size);
void move_replied(struct daemon *daemon, const struct ha_reply *reply); /* Give it every reply. */
void move_close(struct daemon *daemon);

/* --- settings_uv.c --- */

MUST_CHECK enum status settings_take(struct daemon *daemon, struct err *err);
/* Takes bootstrap.dcs, and refuses settings with which no cluster may be made. A member only says
 * that they are wrong, because nobody reads them again. */
MUST_CHECK enum status settings_take_first(
    struct daemon *daemon, const struct raft_loaded *loaded, struct err *err);
/* Sets `kept_config` and the two flags beside it. It logs what it cannot use. */
void kept_config_open(struct daemon *daemon, bool has_store);
void settings_raft(const struct daemon *daemon, struct raft_settings *settings);
void settings_ha(const struct daemon *daemon, struct ha_settings *settings);
/* The engine's `configure`: makes the text the configuration that all parts use. */
bool settings_configure(void *owner, const char *json, size_t size, struct ha_dynamic *dynamic);
/* Call this when `conf` is new. After it nothing uses the old settings any more. */
void settings_renew(struct daemon *daemon);

/* --- store_uv.c --- */

/* `image` has the content of the store. The caller destroys it. */
MUST_CHECK enum status store_open(
    struct daemon *daemon, struct store_image **image, struct err *err);

/*
 * The engine calls the functions below. node/engine.h describes them, and `owner` is the daemon.
 */

/* --- peers_uv.c --- */

MUST_CHECK enum status peers_open(struct daemon *daemon, struct err *err);
void peers_send(
    void *owner, uint64_t to, enum frame_channel channel, const uint8_t *bytes, uint32_t size);
void peers_raft_stepped(void *owner);

/* --- postgres_uv.c --- */

MUST_CHECK enum status postgres_open(struct daemon *daemon, struct err *err);
void postgres_renew(void *owner, uint64_t epoch, uint64_t fence_at_ms, uint64_t deadline_ms);
void postgres_received(struct daemon *daemon, uint64_t from, const uint8_t *bytes, uint32_t size);
void postgres_order(void *owner, const struct pg_order *order);
void postgres_act(void *owner, const struct pg_action *action);
void postgres_watch_closely(void *owner, bool closely);
void postgres_mark_forked(void *owner);
void postgres_note_wal_loss(void *owner, const struct pg_wal_loss *loss);
void postgres_set_slots(void *owner, const struct pg_slots *slots);
void postgres_set_sync(void *owner, const struct pg_sync *sync);
void postgres_call_back(void *owner, enum pg_callback callback, const char *role);
/* Call this before each wait: whoever serves as the primary has its addresses. */
void postgres_keep_address(const struct daemon *daemon);

/* --- pgbouncer/clients_uv.c --- */

/* Call this before each wait: clients of PgBouncer belong to the primary, or wait for it. */
/* True if the engine waits for PgBouncer to hold its clients, and it does so now. */
MUST_CHECK bool clients_lead(struct daemon *daemon);
void clients_close(struct daemon *daemon);

/* --- http_uv.c --- */

MUST_CHECK enum status http_open(struct daemon *daemon, struct err *err);
void http_reload(struct daemon *daemon);
void http_close(struct daemon *daemon);
void http_reply(void *owner, const struct ha_reply *reply);
void http_received(void *owner, uint64_t from, const uint8_t *bytes, uint32_t size);

/* --- machine_uv.c --- */

/* Looks at the machine now, and then once a minute. */
void machine_open(struct daemon *daemon);
void machine_close(struct daemon *daemon);

/* --- notes.c --- */

void notes_raft(void *owner, const struct raft_note *note);
void notes_ha(void *owner, const struct ha_note *note);
void notes_engine(void *owner, const struct engine_note *note);

/* --- replace_uv.c --- */

void replace_begin(struct daemon *daemon);
/* Call it when the handlers of the signals are closed. */
void replace_close(struct daemon *daemon);

#endif
