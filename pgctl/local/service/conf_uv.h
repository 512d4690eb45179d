/*
 * pgctl/local/service/conf_uv.h - the settings, and the configuration files of PostgreSQL.
 */
#ifndef PGBATON_PGCTL_LOCAL_SERVICE_CONF_UV_H
#define PGBATON_PGCTL_LOCAL_SERVICE_CONF_UV_H

#include "backup/pgbackrest/shell.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/local_impl_uv.h"

#define LOCAL_CONNINFO_SIZE 4096
#define CHECK_VALUE_SIZE    8192

/* The name of the library that keeps clients out. They see it in their error. */
#define KEEP_OUT_LIBRARY "pgbaton lets no clients in while this standby catches up"

/* In the generated postgresql.conf, the archive_mode of auto_backup stands before this line, and no
 * parameter of the settings does. */
#define CONF_FIRST_USER_LINE "6"

/* What goes into the files beside the settings, and what was written last. */
struct conf_files {
    const struct node *dynamic_parameters;
    uint64_t passfile_ms; /* When the last look at the password file ended. */
    bool keeps_passfile;  /* Such a look is under way. */
    bool warn;            /* The next look at the parameters logs what is wrong with them. */
    char bin_dir[FILES_PATH_SIZE]; /* Of its programs; "" if they are not found. */
    bool keeps_bin_dir;            /* That of newer settings has no programs. */
    bool lacks_ssl;                /* They were built without SSL. */
    struct pg_forks forks;         /* The forks that this standby has still to pass. */
    bool has_written;              /* This daemon has written the files, ... */
    uint64_t written_ms;
    char conninfo[LOCAL_CONNINFO_SIZE]; /* ... with this primary_conninfo. */
    bool needs_reload;                  /* edits_reload() was called since edits_uv.c last asked. */
    bool pauses_archiver;               /* archive_command is empty; see backup/archive/stop.c. */
    struct backup_repositories repositories; /* It depends on these. */
    uint64_t sparse_ms;      /* Since then a standby has wal_init_zero off; 0: it has not. ... */
    bool awaits_stop;        /* ... It is for the stop of its primary; see new_segment_uv.h. */
    uint32_t slot_lines_crc; /* See local_lacks_slot_lines(). */
    uint64_t keep_bytes;     /* The least wal_keep_size; see backup/archive/retain.c. */
    char *end_command; /* A recovery_end_command of PostgreSQL's own files; NULL: none is known. */
    char given_standby_slots[PG_SYNC_SIZE]; /* The user's list, as far as it fits. */
    bool has_generated_hba;                 /* The last files had a pg_hba.conf. */
    uint32_t hba_source;                    /* Their access_source; see struct pg_clients. */
};

/* True if the files that this daemon wrote last are from before a change of the slots or members,
 * on which hot_standby_feedback or synchronized_standby_slots depends. */
bool local_lacks_slot_lines(const struct local *local);

/* `value` is the recovery_end_command in effect. True if its failure would end the promotion. The
 * files that hurry a promotion then have it in a harmless form. */
bool local_note_end_command(struct local *local, const char *value);

/* Takes new settings. The status is INVALID if a path in them cannot be used. */
MUST_CHECK enum status local_take_settings(
    struct local *local, const struct conf *conf, const struct conf_effective *effective,
    struct err *err);

/* Only these three change `following` and `cut`. PostgreSQL learns of it with the next files. */
void local_follow(struct local *local);         /* The files get local->upstream. */
void local_stop_following(struct local *local); /* They get none. */
void local_cut_off(struct local *local);        /* And a receiver that shows up is ended. */

/*
 * The role that the running action gives to the server. If no action changes the role, it is the
 * present role of the server, even if the daemon found the server running.
 */
enum pgparams_role local_role(const struct local *local);

/*
 * Makes a job that writes all files for the present role and upstream. If they are too large, the
 * job has its error at once, and does no work.
 */
struct job *local_conf_job(struct local *local, job_next *next);

/* Makes such a job and submits it beside the action. `next` also gets it if it has failed. */
void local_write_files(struct local *local, job_next *next);
/* True while such a job runs or waits. */
bool local_is_writing_files(const struct local *local);

/*
 * Computes the parameters for the command line and files of this role, without those that are
 * refused. `pgparams` lives until the next refresh. `candidate` is NULL for the settings in effect.
 */
void local_conf_params(
    struct local *local, const struct conf_effective *candidate, enum pgparams_role role,
    const struct check_refused *refused, struct pgparams *pgparams);

/* Sends SIGHUP to the postmaster. */
void local_signal_reload(struct local *local);
/* A reload that has to take effect, even if people have left an error in a file. */
void edits_reload(struct local *local);

/* NULL if PostgreSQL has not refused this parameter. */
const struct check_name *check_find_name(const struct check_refused *refused, const char *name);
/* These are for pgparams_input, with a struct check_refused. They tell whether a parameter may be
 * written, and which value replaces one that may not. */
bool check_is_known(const void *refused, const char *name);
const char *check_value_before(const void *refused, const char *name, struct tree *tree);

/* Adds the lines of pg_hba or pg_ident. */
void local_conf_lines(const struct node *list, struct text *out);

/* Adds the lines that include the file of self_signed_tls and postgresql.custom_conf, with their
 * absolute paths, if there are such files. */
void local_conf_include(
    const struct local *local, const struct conf_effective *candidate, struct text *out);

/* Writes the password file again if it is missing, because it may be in a directory that is cleaned
 * up. Call this regularly. */
void local_keep_passfile(struct local *local);

/* Writes only the password file, and does so in any case. */
void local_write_passfile(struct local *local, job_next *next);

const char *local_superuser(const struct local *local);

/* True if `user`, which is one of the settings, logs in as the superuser's role. Several users of
 * the settings may have the same role. */
bool local_is_superuser(const struct local *local, const struct conf_user *user);

/* The database for our sessions. */
const char *local_database(const struct local *local);

/* True if the settings want passwords in the old form, which every client knows. */
bool local_wants_md5(const struct local *local);

/* Adds "key='value' ..." for a program, without the password. */
void local_conninfo(
    const struct local *local, const char *host, uint16_t port, const struct conf_user *user,
    const char *dbname, struct text *out);
/* The same for a server that is followed or copied. */
void local_conninfo_there(
    const struct local *local, const struct pg_upstream *upstream, const struct conf_user *user,
    const char *dbname, struct text *out);

/* The address at which the server of this node can be reached from here. */
void local_host(const struct local *local, char *host, size_t size);
uint16_t local_port(const struct local *local);

/* Notes the version of the data directory. If programs of several versions are installed, those of
 * this version are used. */
void local_set_version(struct local *local, uint32_t version);

/* Adds a program of PostgreSQL as the first argument. `name` is its name in the settings, or
 * NULL. */
void local_program(
    const struct local *local, const char *name, const char *plain, struct run_spec *spec);

/* Sets the user and the time limit, and the environment for programs that connect to a server. */
void local_spec(const struct local *local, struct run_spec *spec, uint64_t limit_ms);
/* The same for a command of the settings: PostgreSQL's user, the daemon's environment. */
void local_script_spec(const struct local *local, struct run_spec *spec);
/* No limit for clients ends this program, which logs in to a server of that major version. It is
 * not for the user's commands, which may log in to a pooler or to an older server. */
void local_spec_unlimited(struct run_spec *spec, uint32_t major);
/* The section of the password file that has the password of this user's key; NULL: none. */
const char *local_service(const struct local *local, const struct conf_user *user);

/* Adds what a program needs to log in to another node as `user`. */
void local_spec_login(
    const struct local *local, struct run_spec *spec, const struct conf_user *user);

#endif
