#include "cli/support/machine_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/events_file_json.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/support/log_formats_json.h"
#include "cli/support/user_data.h"

#define PART_MS    60000
#define PART_BYTES ((size_t)2 << 20)
#define LOG_BYTES  ((off_t)256 << 10)
#define QUERY_MS   5000

/* --- Parts. --- */

static void become_owner(const struct support_place *place, const char *dir)
{
    if (place->settings_path != NULL) {
        run_become_owner(place->settings_path);
    }
    run_become_owner(dir);
}

void support_print_events(const struct support_place *place)
{
    char *json = NULL;
    struct err err;

    become_owner(place, place->store_dir);
    (void)puts(events_read_file(place->store_dir, &json, &err) == STATUS_OK ? json : err.text);
    free(json);
}

static void print_rows(struct query *query, const char *sql)
{
    struct err err;

    if (query_run(query, sql, &err) != STATUS_OK) {
        (void)printf("Not collected: %s\n", err.text);
        return;
    }
    for (uint32_t row = 0; row <= query_row_count(query); row++) {
        for (uint32_t column = 0; column < query_column_count(query); column++) {
            const char *value =
                row == 0 ? query_column_name(query, column) : query_value(query, row - 1, column);

            (void)printf("%s%s", column == 0 ? "" : " | ", value == NULL ? "" : value);
        }
        (void)putchar('\n');
    }
}

static void print_sessions(struct query *query)
{
    print_rows(
        query, "SELECT backend_type, datname, usename, state, wait_event_type, wait_event, count(*)"
               " FROM pg_stat_activity GROUP BY 1, 2, 3, 4, 5, 6 ORDER BY 7 DESC, 1");
    (void)puts("\nThe 100 oldest transactions:");
    print_rows(
        query, "SELECT pid, datname, usename, application_name, state, wait_event_type, wait_event,"
               " date_trunc('second', now() - xact_start) AS transaction_age,"
               " date_trunc('second', now() - state_change) AS state_age,"
               " CASE wait_event_type WHEN 'Lock' THEN pg_blocking_pids(pid) END AS blocked_by"
               " FROM (SELECT * FROM pg_stat_activity WHERE xact_start IS NOT NULL"
               " AND pid <> pg_backend_pid() ORDER BY xact_start LIMIT 100) AS oldest");
}

/* The password goes only to a server of the owner of the data, which only a socket can prove. */
void support_print_sessions(const struct support_place *place)
{
    const struct conf_user user = {.username = place->username, .password = place->password};
    struct postmaster postmaster;
    struct server_login login = {
        .host = postmaster.socket_dir,
        .port = postmaster.port,
        .user = &user,
        .database = place->database,
        .statement_timeout_ms = QUERY_MS};
    struct query *query = NULL;
    const struct passwd *owner;
    struct err err;

    become_owner(place, place->data_dir);
    if (server_read_pid(place->data_dir, &postmaster, &err) != STATUS_OK) {
        (void)printf("Not collected: %s\n", err.text);
        return;
    }
    owner = getpwuid(geteuid());
    if (postmaster.socket_dir[0] != '/' || owner == NULL ||
        setenv("PGREQUIREPEER", owner->pw_name, 1) != 0 || unsetenv("PGHOSTADDR") != 0) {
        (void)puts("Not collected: PostgreSQL has no Unix socket, or its user has no name.");
        return;
    }
    login.major = server_read_version(place->data_dir);
    if (server_query(&login, NULL, &query, &err) == STATUS_OK) {
        print_sessions(query);
    } else {
        (void)printf("Not collected: %s\n", err.text);
    }
    query_close(query);
}

/* `format` is a word of log_destination, or "journal". `log` has a byte to spare, and is changed.
 */
static void print_log(
    const struct support_place *place, const char *format, char *log, size_t length)
{
    static char plain_bytes[PART_BYTES];
    static char kept_bytes[PART_BYTES];
    struct text plain;
    struct text kept;

    if (place->has_full_logs) {
        (void)fwrite(log, 1, length, stdout);
        return;
    }
    for (char *nul = log; (nul = memchr(nul, '\0', length - (size_t)(nul - log))) != NULL;) {
        *nul = ' '; /* A crash may leave some in a file. */
    }
    log[length] = '\0';
    text_init(&plain, plain_bytes, sizeof plain_bytes);
    if (text_equal(format, "csvlog")) {
        log_formats_add_csv(log, &plain);
    } else if (text_equal(format, "jsonlog")) {
        log_formats_add_json(log, &plain);
    } else {
        text_add(&plain, log);
    }
    text_init(&kept, kept_bytes, sizeof kept_bytes);
    user_data_leave_out(plain.data, text_equal(format, "journal"), &kept);
    (void)fputs(kept.data, stdout);
}

static void print_end(
    const struct support_place *place, const char *dir, const char *name, const char *format)
{
    static char end[LOG_BYTES + 1];
    const char *path = name[0] == '/' ? name : DIRS_PATH("%s/%s", dir, name);
    struct stat info;
    ssize_t count = -1;
    size_t skipped = 0;
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);

    if (fd != -1 && fstat(fd, &info) == 0) {
        count = pread(fd, end, LOG_BYTES, info.st_size > LOG_BYTES ? info.st_size - LOG_BYTES : 0);
    }
    if (count == -1) {
        (void)printf("Not collected: %s: %s\n", path, strerror(errno));
    } else {
        /* A line without its beginning may have a secret without its name. */
        while (info.st_size > LOG_BYTES && skipped < (size_t)count && end[skipped++] != '\n') {
        }
        (void)printf("The last %zu bytes of %s:\n", (size_t)count - skipped, path);
        print_log(place, format, &end[skipped], (size_t)count - skipped);
    }
    if (fd != -1) {
        (void)close(fd);
    }
}

void support_print_daemon_log(const struct support_place *place)
{
    become_owner(place, place->log_dir);
    print_end(place, place->log_dir, PRODUCT_NAME ".log", "stderr");
}

/* current_logfiles has a line such as "stderr log/postgresql-Fri.log" for each format. */
void support_print_postgres_log(const struct support_place *place)
{
    char list[3 * PATH_MAX];
    char *rest = list;
    struct err err;

    become_owner(place, place->data_dir);
    if (file_read(
            DIRS_PATH("%s/current_logfiles", place->data_dir), list, sizeof list, NULL, &err) !=
        STATUS_OK) {
        (void)printf("Not collected: %s\n", err.text);
        (void)puts("Without logging_collector, PostgreSQL logs to the service's output.");
        return;
    }
    for (char *line = strsep(&rest, "\n"); line != NULL; line = strsep(&rest, "\n")) {
        const char *format = strsep(&line, " ");

        if (line != NULL) {
            print_end(place, place->data_dir, line, format);
        }
    }
}

void support_print_journal(const struct support_place *place)
{
    static const char *const commands[][8] = {
        {"journalctl", "--no-pager", "--utc", "-oshort-iso", "-n2000", "-u", PRODUCT_NAME, NULL},
        {"journalctl", "--no-pager", "--utc", "-oshort-iso", "-n100",  "-k", "-pwarning",  NULL},
    };
    static char output[PART_BYTES / 2];

    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        if (run_program(commands[i], output, sizeof output) == -1) {
            (void)puts("Not collected: this machine has no journalctl. In a container, save the "
                       "output of `docker logs` or `podman logs` too.");
            return;
        }
        (void)puts(i == 0 ? "The service:" : "Kernel warnings:");
        if (i == 0) {
            print_log(place, "journal", output, strlen(output));
        } else {
            (void)fputs(output, stdout);
        }
        (void)puts(
            strlen(output) == sizeof output - 1 ? "\n"
                                                  "Truncated: the lines are too long."
                                                : "");
    }
}

/* --- Their processes. --- */

struct capture {
    support_part *part;
    const struct support_place *place;
};

static int print_part(void *argument)
{
    const struct capture *capture = argument;

    capture->part(capture->place);
    return 0;
}

void support_capture(support_part *part, const struct support_place *place, struct text *out)
{
    static char bytes[PART_BYTES];
    struct capture capture = {part, place};
    struct text said;
    const struct run run = {
        .work = print_part, .argument = &capture, .limit_ms = PART_MS, .output = &said};
    struct err err;
    int status;

    text_init(&said, bytes, sizeof bytes);
    status = run_process(&run, &err);
    for (size_t i = 0; i < said.length; i++) {
        text_add_bytes(out, bytes[i] == '\0' ? " " : &bytes[i], 1);
    }
    if (status < 0 || text_overflowed(&said)) {
        text_addf(
            out,
            "\n"
            "Truncated: %s.\n",
            status < 0 ? err.text : "it is too long");
    }
}

/* --- The file. --- */

enum status support_create(const char *path, int *fd, struct err *err)
{
    *fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return *fd != -1 ? STATUS_OK
                     : ERR(err, IO, "could not create \"%s\": %s; specify a new file with --output",
                           path, strerror(errno));
}

enum status support_write(const char *path, int fd, const struct text *text, struct err *err)
{
    int cause = dprintf(fd, "%s", text->data) < 0 ? errno : 0;

    if (close(fd) != 0 && cause == 0) {
        cause = errno;
    }
    if (cause == 0) {
        return STATUS_OK;
    }
    (void)unlink(path); /* Half a file would pass for a whole one. */
    return ERR(
        err, IO, "could not write \"%s\": %s; specify a file on another disk with --output", path,
        strerror(cause));
}
