/*
 * PostgreSQL judges the readers of the control file, postmaster.pid, PG_VERSION and WAL pages. Each
 * seed makes a cluster with other options, and leads it through its states.
 * PGFILES_SEED is the first seed, and PGFILES_CLUSTERS the number of clusters.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <libpq-fe.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/prng.h"
#include "pgctl/format/wal.h"
#include "pgfiles/controldata.h"
#include "pgfiles/postmaster_pid.h"
#include "pgfiles/version_file.h"
#include "pgfiles/wal_page.h"
#include "tests/lib/postgres.h"
#include "tests/lib/query.h"

#define PROGRAMS     TEST_POSTGRES "/bin/"
#define MEGABYTE     (1024U * 1024U)
#define OUTPUT_BYTES ((size_t)16 * 1024 * 1024)
#define DEADLINE_MS  120000
#define LINE_SIZE    1024

#define CONTROL_ROW                                                                              \
    "SELECT concat_ws(' ', system_identifier, catalog_version_no, checkpoint_lsn - '0/0',"       \
    " redo_lsn - '0/0', timeline_id, min_recovery_end_lsn - '0/0', min_recovery_end_timeline,"   \
    " backup_start_lsn - '0/0',"                                                                 \
    " bytes_per_wal_segment, wal_block_size, data_page_checksum_version,"                        \
    " (current_setting('wal_level') = 'logical')::int,"                                          \
    " current_setting('wal_log_hints')::bool::int,"                                              \
    " current_setting('track_commit_timestamp')::bool::int, current_setting('max_connections')," \
    " current_setting('max_worker_processes'), current_setting('max_wal_senders'),"              \
    " current_setting('max_prepared_transactions'),"                                             \
    " current_setting('max_locks_per_transaction'))"                                             \
    " FROM pg_control_system(), pg_control_checkpoint(), pg_control_recovery(), pg_control_init()"

static struct postgres primary;
static struct postgres standby;
static struct prng prng;
static struct wal_shape shape;
static uint64_t begin_wall_ms;

/* --- Servers and programs --- */

static PRINTF(1, 2) void configure(const char *format, ...)
{
    char line[LINE_SIZE];
    va_list args;

    va_start(args, format);
    text_printv(line, sizeof line, format, args);
    va_end(args);
    postgres_configure(&primary, line);
}

static void await_success(pid_t pid)
{
    int result = 0;

    assert_int_equal(waitpid(pid, &result, 0), pid);
    assert_int_equal(result, 0);
}

/* The caller frees what the program has printed. */
static char *run(char *const argv[])
{
    char path[TEST_PATH_SIZE];
    char *output = NULL;
    struct err err;
    int result = 0;
    pid_t pid;

    test_path(path, primary.dir, "output");
    pid = postgres_start_program(path, argv);
    assert_int_equal(waitpid(pid, &result, 0), pid);
    test_ok(file_read_alloc(path, OUTPUT_BYTES, &output, NULL, &err), &err);
    test_ok(file_remove(path, &err), &err);
    if (result != 0) {
        fail_msg("%s has failed: %s", argv[0], output);
    }
    return output;
}

static void stop_in_order(struct postgres *postgres, int signal)
{
    postgres_signal(postgres, signal);
    await_success(postgres->pid);
    postgres->pid = 0;
}

static void create_cluster(uint64_t seed)
{
    static const uint32_t megabytes[] = {16, 1, 2, 4, 32};
    static const char *const sockets[] = {"", "., ", "@pgbaton-test, "};
    const char *no_checksums = TEST_POSTGRES_MAJOR >= 18 ? "--no-data-checksums" : NULL;
    char option[32];
    char first[WAL_SEGMENT_NAME_SIZE];

    shape = (struct wal_shape){megabytes[seed % ARRAY_SIZE(megabytes)] * MEGABYTE, 8192};
    text_print(option, sizeof option, "--wal-segsize=%u", shape.segment_bytes / MEGABYTE);
    postgres_create_with(
        &primary, (const char *const[]){option, seed % 2 == 0 ? "-k" : no_checksums, NULL});
    /* Both halves of an LSN shall have digits. */
    wal_segment_print(1, prng_next(&prng) >> prng_between(&prng, 2, 40), shape, first);
    free(run((char *const[]){
        (char[]){PROGRAMS "pg_resetwal"}, (char[]){"-l"}, first, primary.data, NULL}));
    configure(
        "unix_socket_directories = '%s%s'", sockets[seed % (TEST_POSTGRES_MAJOR >= 14 ? 3 : 2)],
        primary.dir);
    configure("wal_level = %s", prng_between(&prng, 0, 1) == 0 ? "replica" : "logical");
    configure("wal_log_hints = %" PRIu64, prng_between(&prng, 0, 1));
    configure("track_commit_timestamp = %" PRIu64, prng_between(&prng, 0, 1));
    configure("max_connections = %" PRIu64, prng_between(&prng, 20, 60));
    configure("max_worker_processes = %" PRIu64, prng_between(&prng, 2, 12));
    configure("max_wal_senders = %" PRIu64, prng_between(&prng, 4, 12));
    configure("max_prepared_transactions = %" PRIu64, prng_between(&prng, 0, 9));
    configure("max_locks_per_transaction = %" PRIu64, prng_between(&prng, 10, 200));
    configure("checkpoint_timeout = 1d");
    configure("wal_keep_size = 1GB");
}

static size_t read_file(const struct postgres *postgres, const char *name, char *data, size_t size)
{
    char path[TEST_PATH_SIZE];
    size_t length = 0;
    struct err err;

    test_path(path, postgres->data, name);
    test_ok(file_read(path, data, size, &length, &err), &err);
    return length;
}

/* --- The control file --- */

static struct controldata_head read_head(const struct postgres *postgres)
{
    char bytes[CONTROLDATA_FILE_BYTES + 1];

    assert_int_equal(
        read_file(postgres, "global/pg_control", bytes, sizeof bytes), CONTROLDATA_FILE_BYTES);
    return controldata_read_head((const uint8_t *)bytes, CONTROLDATA_HEAD_BYTES);
}

static const char *after(const char *text, const char *label)
{
    const char *found = strstr(text, label);

    assert_non_null(found);
    return &found[strlen(label)];
}

/* False if pg_controldata has met the server while that wrote the file. */
static bool read_control(
    struct postgres *postgres, enum control_state state, struct controldata *control)
{
    char *text = run((char *const[]){(char[]){PROGRAMS "pg_controldata"}, postgres->data, NULL});
    const struct controldata_head head = read_head(postgres);
    const bool is_whole = !controldata_warns(text);
    struct err err;

    if (is_whole) {
        test_ok(controldata_parse(text, control, &err), &err);
        assert_int_equal(control->state, state);
        assert_int_equal(head.state, state);
        assert_int_equal(head.system_identifier, control->system_identifier);
        assert_int_equal(
            head.catalog_version, strtoul(after(text, "Catalog version number:"), NULL, 10));
    }
    free(text);
    return is_whole;
}

static void judge_stopped_control(struct postgres *postgres, enum control_state state)
{
    struct controldata control;

    assert_true(read_control(postgres, state, &control));
}

/* As a number, because version 19 pads the text of an LSN with zeros. */
static void add_lsn(struct text *text, uint64_t lsn)
{
    text_addf(text, " %" PRIu64, lsn);
}

/* In the order of CONTROL_ROW. */
static void print_control(const struct controldata *control, uint32_t catalog, char row[LINE_SIZE])
{
    struct text text;

    text_init(&text, row, LINE_SIZE);
    text_addf(&text, "%" PRId64 " %u", (int64_t)control->system_identifier, catalog);
    add_lsn(&text, control->checkpoint_lsn);
    add_lsn(&text, control->redo_lsn);
    text_addf(&text, " %u", control->timeline);
    add_lsn(&text, control->min_recovery.lsn);
    text_addf(&text, " %u", control->min_recovery.timeline);
    add_lsn(&text, control->backup_start_lsn);
    text_addf(
        &text, " %u %u %d %d %d %d %u %u %u %u %u", control->segment_bytes, control->page_bytes,
        control->data_checksums, control->is_logical, control->wal_log_hints,
        control->track_commit_timestamp, control->max_connections, control->max_worker_processes,
        control->max_wal_senders, control->max_prepared_transactions,
        control->max_locks_per_transaction);
}

/* A server may change the file at any time, so it is asked before and after our reading. */
static void judge_running_control(struct postgres *postgres, enum control_state state)
{
    for (int tries = 0; tries < 20; tries++) {
        struct controldata control;
        char before[LINE_SIZE];
        char theirs[LINE_SIZE];
        char ours[LINE_SIZE];
        bool is_whole;

        query_run(postgres->port, CONTROL_ROW, before, sizeof before);
        is_whole = read_control(postgres, state, &control);
        query_run(postgres->port, CONTROL_ROW, theirs, sizeof theirs);
        if (is_whole && text_equal(before, theirs)) {
            print_control(&control, read_head(postgres).catalog_version, ours);
            assert_string_equal(ours, theirs);
            return;
        }
    }
    fail_msg("the control file does not come to rest");
}

/* --- postmaster.pid --- */

/* The result is good until the next call. */
static struct postmaster_pid await_pid_file(
    const struct postgres *postgres, enum postmaster_state state)
{
    static char text[4096];
    const uint64_t deadline_ms = clock_boot_ms() + DEADLINE_MS;
    char path[TEST_PATH_SIZE];
    struct postmaster_pid file = {.pid = 0};
    struct err err;

    test_path(path, postgres->data, "postmaster.pid");
    while (file.pid != postgres->pid || file.state != state) {
        if (clock_boot_ms() > deadline_ms) {
            fail_msg("this is not the state %d of process %d:\n%s", state, postgres->pid, text);
        }
        (void)poll(NULL, 0, 10);
        if (file_read(path, text, sizeof text, NULL, &err) == STATUS_OK) {
            file = postmaster_pid_parse(text);
        }
    }
    return file;
}

static void start(struct postgres *postgres, enum postmaster_state state)
{
    begin_wall_ms = clock_wall_ms();
    postgres_start(postgres, false);
    assert_false(await_pid_file(postgres, state).is_single);
}

/* It logs in through the socket that the file names. */
static PGconn *connect_by_pid_file(const struct postgres *postgres)
{
    const struct postmaster_pid file = await_pid_file(postgres, POSTMASTER_READY);
    char host[LINE_SIZE];
    char port[8];
    struct text text;
    PGconn *connection;

    text_init(&text, host, sizeof host);
    postmaster_pid_add_socket_dir(&file, postgres->data, &text);
    text_print(port, sizeof port, "%u", file.port);
    assert_int_equal(file.port, postgres->port);
    assert_true(text.length > 0);
    connection = PQsetdbLogin(host, port, NULL, NULL, "postgres", "postgres", NULL);
    if (PQstatus(connection) != CONNECTION_OK) {
        fail_msg("%s", PQerrorMessage(connection));
    }
    return connection;
}

static void judge_pid_file(const struct postgres *postgres)
{
    const struct postmaster_pid file = await_pid_file(postgres, POSTMASTER_READY);
    char theirs[LINE_SIZE];
    char ours[LINE_SIZE];

    query_run(
        postgres->port,
        "SELECT concat_ws(' ', current_setting('data_directory'), current_setting('port'),"
        " split_part(current_setting('unix_socket_directories'), ',', 1),"
        " current_setting('listen_addresses'))",
        theirs, sizeof theirs);
    text_print(
        ours, sizeof ours, "%.*s %u %.*s %.*s", file.data_dir.length, file.data_dir.start,
        file.port, file.socket_dir.length, file.socket_dir.start, file.address.length,
        file.address.start);
    assert_string_equal(ours, theirs);
    query_run(
        postgres->port, "SELECT ceil(extract(epoch FROM pg_postmaster_start_time()))", theirs,
        sizeof theirs);
    assert_in_range(file.start_wall_ms, begin_wall_ms - 2000, strtoull(theirs, NULL, 10) * 1000);
    PQfinish(connect_by_pid_file(postgres));
}

/* A smart shutdown waits for the client. */
static void judge_shutdown(struct postgres *postgres)
{
    PGconn *client = connect_by_pid_file(postgres);

    postgres_signal(postgres, SIGTERM);
    (void)await_pid_file(postgres, POSTMASTER_STOPPING);
    PQfinish(client);
    stop_in_order(postgres, SIGINT);
}

/* That server runs until its standard input ends. */
static void judge_single_user(struct postgres *postgres)
{
    char *const argv[] = {
        (char[]){PROGRAMS "postgres"},
        (char[]){"--single"},
        (char[]){"-D"},
        postgres->data,
        (char[]){"postgres"},
        NULL};
    int ends[2];

    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    assert_int_equal(dup2(ends[0], STDIN_FILENO), STDIN_FILENO);
    postgres->pid = postgres_start_program("/dev/null", argv);
    assert_true(await_pid_file(postgres, POSTMASTER_STARTING).is_single);
    assert_int_equal(close(ends[0]), 0);
    assert_int_equal(close(ends[1]), 0);
    await_success(postgres->pid);
    postgres->pid = 0;
}

/* --- PG_VERSION --- */

static void judge_version_file(void)
{
    char text[32];
    char line[LINE_SIZE];
    struct version_file file;

    (void)read_file(&primary, "PG_VERSION", text, sizeof text);
    file = version_file_parse(text);
    query_run(primary.port, "SHOW server_version_num", line, sizeof line);
    assert_int_equal(file.major, strtoul(line, NULL, 10) / 10000);
    assert_int_equal(file.major, TEST_POSTGRES_MAJOR);

    text_print(line, sizeof line, "CREATE TABLESPACE space LOCATION '%s'", primary.dir);
    query_run(primary.port, line, NULL, 0);
    text_print(
        line, sizeof line, "%s/PG_%.*s_%u", primary.dir, file.name_length, file.name,
        read_head(&primary).catalog_version);
    assert_true(file_exists(line));
    query_run(primary.port, "DROP TABLESPACE space", NULL, 0);
}

/* --- WAL pages --- */

static void read_page(uint64_t lsn, uint8_t page[WAL_HEADER_BYTES_MAX])
{
    char name[WAL_SEGMENT_NAME_SIZE];
    char path[LINE_SIZE];
    int fd;

    wal_segment_print(1, lsn, shape, name);
    text_print(path, sizeof path, "%s/pg_wal/%s", primary.data, name);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    assert_int_not_equal(fd, -1);
    assert_int_equal(
        pread(fd, page, WAL_HEADER_BYTES_MAX, (off_t)(lsn % shape.segment_bytes)),
        WAL_HEADER_BYTES_MAX);
    assert_int_equal(close(fd), 0);
}

/* Returns where the content of the page begins. */
static uint64_t judge_page(uint64_t lsn, uint64_t rest_bytes)
{
    uint8_t page[WAL_HEADER_BYTES_MAX];
    struct wal_page_header header;

    read_page(lsn, page);
    header = wal_page_read_header(page);
    assert_int_equal(header.lsn, lsn);
    assert_int_equal(header.rest_bytes, rest_bytes);
    assert_in_range(header.magic, 0xD100, 0xD1FF);
    assert_int_equal(header.magic >= 0xD110, TEST_POSTGRES_MAJOR >= 15);
    assert_true(wal_page_was_begun(page, sizeof page, lsn));
    assert_false(wal_page_was_begun(page, sizeof page, lsn + shape.segment_bytes));
    if (lsn % shape.segment_bytes == 0) {
        assert_int_equal(wal_page_read_shape(page).segment_bytes, shape.segment_bytes);
        assert_int_equal(wal_page_read_shape(page).page_bytes, shape.page_bytes);
    }
    return lsn + wal_page_header_bytes(lsn, shape);
}

/* Judges each page that the record reaches, and returns where the next record must begin. */
static uint64_t judge_record(uint64_t lsn, uint64_t bytes)
{
    while (bytes > shape.page_bytes - lsn % shape.page_bytes) {
        const uint64_t room = shape.page_bytes - lsn % shape.page_bytes;

        bytes -= room;
        lsn = judge_page(lsn + room, bytes);
    }
    lsn = (lsn + bytes + 7) / 8 * 8;
    return lsn % shape.page_bytes == 0 ? judge_page(lsn, 0) : lsn;
}

static uint64_t take_lsn(const char *text)
{
    char word[PG_LSN_TEXT_SIZE];
    uint64_t lsn = 0;

    text_print(word, sizeof word, "%.*s", (int)strcspn(text, ","), text);
    assert_true(pg_lsn_parse(word, &lsn));
    return lsn;
}

/* Writes more than a segment. Only a few records are messages, which span several pages, because
 * pg_waldump prints all their bytes. The last commit takes the WAL before `end` to the disk. */
static void write_wal(char begin[PG_LSN_TEXT_SIZE], char end[PG_LSN_TEXT_SIZE])
{
    char sql[LINE_SIZE];

    query_run(primary.port, "SELECT pg_current_wal_insert_lsn()", begin, PG_LSN_TEXT_SIZE);
    text_print(
        sql, sizeof sql,
        "SELECT setseed(0.%" PRIu64 "); SELECT count(pg_logical_emit_message(true, 'p',"
        " repeat('x', (random() * 24000)::int))) FROM generate_series(1, 40);"
        " CREATE TABLE wide (x text); ALTER TABLE wide ALTER x SET STORAGE PLAIN;"
        " INSERT INTO wide SELECT repeat('x', (random() * 7000)::int) FROM generate_series(1, %u);"
        " DROP TABLE wide",
        prng_between(&prng, 0, 999999), shape.segment_bytes / 2500);
    query_run(primary.port, sql, NULL, 0);
    query_run(primary.port, "SELECT pg_current_wal_insert_lsn()", end, PG_LSN_TEXT_SIZE);
    query_run(primary.port, "SELECT pg_logical_emit_message(true, 'p', 'x')", NULL, 0);
}

static void judge_wal(void)
{
    char begin[PG_LSN_TEXT_SIZE];
    char end[PG_LSN_TEXT_SIZE];
    char dir[TEST_PATH_SIZE];
    char *rest = NULL;
    char *dump;
    uint64_t lsn;

    write_wal(begin, end);
    test_path(dir, primary.data, "pg_wal");
    dump = run((char *const[]){
        (char[]){PROGRAMS "pg_waldump"}, (char[]){"-p"}, dir, (char[]){"-s"}, begin, (char[]){"-e"},
        end, NULL});
    lsn = take_lsn(begin);
    for (const char *line = strtok_r(dump, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        assert_int_equal(take_lsn(after(line, "lsn: ")), lsn);
        lsn = judge_record(lsn, strtoul(after(after(line, "(rec/tot):"), "/"), NULL, 10));
    }
    free(dump);
    assert_int_equal(lsn, take_lsn(end));
    assert_true(lsn - take_lsn(begin) > shape.segment_bytes);
}

/* The second switch finds a segment that is nearly empty. */
static void judge_unused_page(void)
{
    uint8_t page[WAL_HEADER_BYTES_MAX];
    char end[PG_LSN_TEXT_SIZE];
    uint64_t lsn;

    query_run(primary.port, "SELECT pg_switch_wal()", NULL, 0);
    query_run(primary.port, "SELECT pg_logical_emit_message(true, 'p', 'x')", NULL, 0);
    query_run(primary.port, "SELECT pg_switch_wal()", end, sizeof end);
    lsn = (take_lsn(end) / shape.page_bytes + 1) * shape.page_bytes;
    read_page(lsn, page);
    assert_int_equal(wal_page_read_header(page).lsn, 0);
    assert_false(wal_page_was_begun(page, sizeof page, lsn));
}

/* --- The life of a cluster --- */

static void judge_standby(void)
{
    postgres_clone(&standby, &primary);
    start(&standby, POSTMASTER_READY);
    judge_pid_file(&standby);
    judge_running_control(&standby, CONTROL_STATE_IN_ARCHIVE_RECOVERY);
    judge_shutdown(&standby);
    judge_stopped_control(&standby, CONTROL_STATE_SHUT_DOWN_IN_RECOVERY);

    postgres_configure(&standby, "hot_standby = off");
    start(&standby, POSTMASTER_STANDBY);
    postgres_stop(&standby);
    judge_stopped_control(&standby, CONTROL_STATE_IN_ARCHIVE_RECOVERY);

    postgres_configure(&standby, "hot_standby = on");
    start(&standby, POSTMASTER_READY);
    query_run(standby.port, "SELECT pg_promote(true, 120)", NULL, 0);
    query_run(standby.port, "CHECKPOINT", NULL, 0);
    judge_running_control(&standby, CONTROL_STATE_IN_PRODUCTION);
}

static void judge_cluster(uint64_t seed)
{
    print_message("PGFILES_SEED=%" PRIu64 "\n", seed);
    prng_init(&prng, seed);
    create_cluster(seed);
    judge_stopped_control(&primary, CONTROL_STATE_SHUT_DOWN);
    start(&primary, POSTMASTER_READY);
    judge_pid_file(&primary);
    judge_running_control(&primary, CONTROL_STATE_IN_PRODUCTION);
    judge_version_file();
    judge_wal();
    judge_unused_page();
    judge_standby();
    postgres_stop(&primary);
    judge_stopped_control(&primary, CONTROL_STATE_IN_PRODUCTION);
    judge_single_user(&primary);
    judge_stopped_control(&primary, CONTROL_STATE_SHUT_DOWN);
}

static void destroy(struct postgres *postgres)
{
    if (postgres->dir[0] != '\0') {
        postgres_destroy(postgres);
    }
    *postgres = (struct postgres){.pid = 0};
}

static void destroy_both(void)
{
    destroy(&standby);
    destroy(&primary);
}

AROUND_EACH_TEST(NULL, destroy_both);

static uint64_t number_of(const char *variable, uint64_t otherwise)
{
    const char *text = getenv(variable);

    return text == NULL ? otherwise : strtoull(text, NULL, 10);
}

TEST(test_we_read_each_cluster_as_postgresql_does)
{
    const uint64_t first = number_of("PGFILES_SEED", 1);
    const uint64_t count = number_of("PGFILES_CLUSTERS", 2);

    assert_true(count > 0);
    assert_int_equal(setenv("LC_ALL", "C", 1), 0);
    for (uint64_t i = 0; i < count; i++) {
        judge_cluster(first + i);
        destroy_both();
    }
}
