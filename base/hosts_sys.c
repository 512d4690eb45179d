/*
 * One table for the process, behind one mutex. No thread holds the mutex while it waits for the
 * name server or for the disk. The thread of a look-up also writes the file.
 */
#include "base/hosts_sys.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/ip_sys.h"
#include "base/log.h"
#include "base/path.h"
#include "base/text.h"
#include "base/thread_sys.h"
#include "base/time.h"

#define FIRST_LINE "pgbaton hosts 1\n"
#define NAMES_MAX  256 /* Beyond this, the name that was not asked for the longest is forgotten. */
#define LINE_BYTES ((size_t)HOSTS_NAME_SIZE + (size_t)HOSTS_ADDRESSES_MAX * HOSTS_ADDRESS_SIZE + 1)
#define FILE_BYTES (sizeof FIRST_LINE + NAMES_MAX * LINE_BYTES)

#define FIND_AGAIN_MS 500
#define PEEK_AGAIN_MS 10000
#define HANGS_MS      2000

struct addresses {
    uint32_t count;
    char items[HOSTS_ADDRESSES_MAX][HOSTS_ADDRESS_SIZE];
};

struct host {
    char name[HOSTS_NAME_SIZE];
    struct addresses addresses;
    bool is_pending;   /* A thread has a pointer to this struct, and reads its name. */
    int failure;       /* What getaddrinfo() returned the last time. */
    uint64_t began_ms; /* Of the last look-up. */
    uint64_t ended_ms; /* 0: none has ended yet. */
    uint64_t asked_ms;
    bool was_stale; /* In the last answer to a caller. */
    uint32_t stale_count;
};

static struct {
    pthread_mutex_t mutex;
    struct host *hosts[NAMES_MAX];
    uint32_t count;
    char path[PATH_MAX]; /* "": nothing is written. */
    uint64_t turned_ms;  /* When the name server last failed, or came back, for a known name. */
    bool is_unsaved;
    bool is_saving;
    bool has_told_unsaved;
} table = {.mutex = PTHREAD_MUTEX_INITIALIZER};

static void lock(void)
{
    const int rc = pthread_mutex_lock(&table.mutex);

    ASSERT(rc == 0);
}

static void unlock(void)
{
    const int rc = pthread_mutex_unlock(&table.mutex);

    ASSERT(rc == 0);
}

/* --- Addresses and lists. --- */

static bool is_numeric(const char *host)
{
    struct sockaddr_storage address;

    return strlen(host) < HOSTS_ADDRESS_SIZE && !text_equal(host, "*") &&
           ip_socket_address(host, 0, &address) != 0;
}

bool hosts_is_name(const char *host)
{
    return strchr("*/@", host[0]) == NULL && !is_numeric(host);
}

bool hosts_take_item(const char **list, char item[HOSTS_NAME_SIZE])
{
    const char *start;
    size_t length;

    if (*list == NULL) {
        return false;
    }
    start = *list + strspn(*list, " ");
    length = strcspn(start, ",");
    *list = start[length] == ',' ? &start[length + 1] : NULL;
    while (length > 0 && start[length - 1] == ' ') {
        length--;
    }
    (void)snprintf(item, HOSTS_NAME_SIZE, "%.*s", (int)length, start);
    return true;
}

static bool contains(const struct addresses *addresses, const char *address)
{
    for (uint32_t i = 0; i < addresses->count; i++) {
        if (text_equal(addresses->items[i], address)) {
            return true;
        }
    }
    return false;
}

static void add_address(struct addresses *addresses, const char *address)
{
    if (addresses->count < HOSTS_ADDRESSES_MAX && is_numeric(address) &&
        !contains(addresses, address)) {
        text_copy_cut(addresses->items[addresses->count++], HOSTS_ADDRESS_SIZE, address);
    }
}

/* The order does not count, because name servers rotate it. */
static bool are_same(const struct addresses *a, const struct addresses *b)
{
    bool is_same = a->count == b->count;

    for (uint32_t i = 0; i < a->count && is_same; i++) {
        is_same = contains(b, a->items[i]);
    }
    return is_same;
}

/* --- The table. The caller holds the mutex. --- */

/* NULL if the name is too long, or if all places have a look-up under way. */
static struct host *ensure_host(const char *name)
{
    struct host *host = NULL;

    if (strlen(name) >= HOSTS_NAME_SIZE) {
        return NULL;
    }
    for (uint32_t i = 0; i < table.count; i++) {
        struct host *other = table.hosts[i];

        if (text_equal_nocase(other->name, name)) {
            return other;
        }
        if (!other->is_pending && (host == NULL || other->asked_ms < host->asked_ms)) {
            host = other;
        }
    }
    if (table.count < NAMES_MAX) {
        host = malloc(sizeof *host);
        ASSERT(host != NULL);
        table.hosts[table.count++] = host;
    }
    if (host != NULL) {
        memset(host, 0, sizeof *host);
        text_copy_cut(host->name, sizeof host->name, name);
    }
    return host;
}

/* --- The file. --- */

static void begin_look_up(struct host *host);

static void read_line(char *line)
{
    struct addresses addresses = {.count = 0};
    char *rest = NULL;
    const char *name = strtok_r(line, " ", &rest);
    struct host *host;

    if (name == NULL) {
        return;
    }
    for (const char *word; (word = strtok_r(NULL, " ", &rest)) != NULL;) {
        add_address(&addresses, word);
    }
    host = addresses.count == 0 ? NULL : ensure_host(name);
    if (host != NULL && host->addresses.count == 0) {
        host->addresses = addresses;
    }
}

void hosts_open(const char *dir, bool writes)
{
    char path[PATH_MAX];
    char *data = NULL;
    char *rest = NULL;
    size_t length = 0;
    struct err err;
    const bool fits = path_print(path, sizeof path, "%s/hosts", dir);
    enum status status = fits ? file_read_alloc(path, FILE_BYTES, &data, &length, &err)
                              : ERR(&err, INVALID, "the path \"%s\" is too long", dir);

    if (status == STATUS_OK && !text_starts_with(data, FIRST_LINE)) {
        status = ERR(&err, CORRUPT, "file \"%s\" is damaged, or comes from a newer version", path);
    }
    if (status != STATUS_OK && status != STATUS_NOT_FOUND && writes) {
        log_warning("%s; all host names must be looked up again", err.text);
    }
    lock();
    if (status == STATUS_OK) {
        for (char *line = strtok_r(&data[strlen(FIRST_LINE)], "\n", &rest); line != NULL;
             line = strtok_r(NULL, "\n", &rest)) {
            read_line(line);
        }
    }
    text_copy_cut(table.path, sizeof table.path, writes && fits ? path : "");
    for (uint32_t i = 0; writes && i < table.count; i++) {
        if (!table.hosts[i]->is_pending) {
            begin_look_up(table.hosts[i]);
        }
    }
    unlock();
    free(data);
}

static void print_table(struct text *text)
{
    text_add(text, FIRST_LINE);
    for (uint32_t i = 0; i < table.count; i++) {
        const struct host *host = table.hosts[i];

        if (host->addresses.count == 0) {
            continue;
        }
        text_add(text, host->name);
        for (uint32_t j = 0; j < host->addresses.count; j++) {
            text_addf(text, " %s", host->addresses.items[j]);
        }
        text_add(text, "\n");
    }
    ASSERT(!text_overflowed(text));
}

/* It gives the mutex up while it writes. After a failure, the next look-up tries it again. */
static void save(void)
{
    enum status status = STATUS_OK;

    while (status == STATUS_OK && table.is_unsaved && !table.is_saving && table.path[0] != '\0') {
        char *data = malloc(FILE_BYTES);
        char path[PATH_MAX];
        struct text text;
        struct err err;

        ASSERT(data != NULL);
        text_init(&text, data, FILE_BYTES);
        print_table(&text);
        memcpy(path, table.path, sizeof path);
        table.is_unsaved = false;
        table.is_saving = true;
        unlock();
        status = file_replace(path, data, text.length, 0600, &err);
        free(data);
        lock();
        table.is_saving = false;
        table.is_unsaved = table.is_unsaved || status != STATUS_OK;
        if (status != STATUS_OK && !table.has_told_unsaved) {
            log_warning("%s; the next start of this daemon may depend on DNS", err.text);
        }
        table.has_told_unsaved = status != STATUS_OK;
    }
}

/* --- A look-up. --- */

static int ask_resolver(const char *name, struct addresses *addresses)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    const int failure = getaddrinfo(name, NULL, &hints, &found);

    if (failure != 0) {
        return failure;
    }
    for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
        char address[HOSTS_ADDRESS_SIZE];

        if (getnameinfo(
                at->ai_addr, at->ai_addrlen, address, sizeof address, NULL, 0, NI_NUMERICHOST) ==
            0) {
            add_address(addresses, address);
        }
    }
    freeaddrinfo(found);
    return addresses->count > 0 ? 0 : EAI_FAIL;
}

/* The caller that needs a name which was never found says so itself. */
static void tell_news(const struct host *host, int failure, const struct addresses *addresses)
{
    if (table.path[0] == '\0' || host->addresses.count == 0) {
        return;
    }
    if (failure != 0 && host->failure == 0) {
        log_warning(
            "could not look up \"%s\": %s; this node continues with the last known address, %s",
            host->name, gai_strerror(failure), host->addresses.items[0]);
    } else if (failure == 0 && !contains(addresses, host->addresses.items[0])) {
        log_info("\"%s\" now resolves to %s", host->name, addresses->items[0]);
    } else if (failure == 0 && host->failure != 0) {
        log_info("\"%s\" can be looked up again", host->name);
    }
}

static void end_look_up(struct host *host, int failure, const struct addresses *addresses)
{
    tell_news(host, failure, addresses);
    if (host->addresses.count > 0 && (failure == 0) != (host->failure == 0)) {
        table.turned_ms = host->began_ms;
    }
    if (failure == 0 && !are_same(&host->addresses, addresses)) {
        host->addresses = *addresses;
        table.is_unsaved = true;
    }
    host->failure = failure;
    host->is_pending = false;
    host->ended_ms = clock_boot_ms();
}

static void *look_up(void *argument)
{
    struct host *host = argument;
    struct addresses addresses = {.count = 0};
    int failure;

    thread_set_name("look-up");
    failure = ask_resolver(host->name, &addresses);
    lock();
    end_look_up(host, failure, &addresses);
    save();
    unlock();
    return NULL;
}

static void begin_look_up(struct host *host)
{
    sigset_t all;
    sigset_t before;
    pthread_t thread;
    int rc;

    host->is_pending = true;
    host->began_ms = clock_boot_ms();
    /* Signals are for the threads that expect them. These calls fail only for wrong arguments. */
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    rc = pthread_create(&thread, NULL, look_up, host);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (rc == 0) {
        (void)pthread_detach(thread);
    } else {
        end_look_up(host, EAI_MEMORY, &host->addresses);
    }
}

/* --- Questions. --- */

static void describe(struct host *host, uint64_t now_ms, struct hosts_found *found)
{
    /* After a start, nothing says that the name server was there a moment ago. */
    const uint64_t hangs_ms =
        host->ended_ms == 0 && host->addresses.count > 0 ? HOSTS_PATIENCE_MS : HANGS_MS;

    found->count = host->addresses.count;
    memcpy(found->addresses, host->addresses.items, sizeof found->addresses);
    found->is_pending = host->is_pending;
    found->pending_ms = host->is_pending ? time_since(now_ms, host->began_ms) : 0;
    found->is_stale = host->failure != 0 || found->pending_ms >= hangs_ms;
    host->stale_count += found->is_stale && !host->was_stale;
    host->was_stale = found->is_stale;
    found->stale_count = host->stale_count;
    found->is_denied = host->failure == EAI_NONAME;
    found->why =
        host->failure != 0 ? gai_strerror(host->failure) : "the name server is not responding";
}

/* What has happened to another name has probably happened to this one too. */
static bool is_due(const struct host *host, uint64_t again_ms, uint64_t now_ms)
{
    const bool is_outdated = again_ms == PEEK_AGAIN_MS && host->ended_ms < table.turned_ms;

    return !host->is_pending &&
           (host->ended_ms == 0 ||
            time_since(now_ms, host->ended_ms) >= (is_outdated ? FIND_AGAIN_MS : again_ms));
}

/* Looks the name up if the last look-up ended `again_ms` ago. Returns when the newest one began. */
static uint64_t ask(const char *name, uint64_t again_ms, struct hosts_found *found)
{
    const uint64_t now_ms = clock_boot_ms();
    uint64_t began_ms = 0;
    struct host *host;

    *found = (struct hosts_found){.why = "the name is too long, or there are too many names"};
    if (is_numeric(name)) {
        text_copy_cut(found->addresses[found->count++], HOSTS_ADDRESS_SIZE, name);
        return 0;
    }
    lock();
    host = ensure_host(name);
    if (host != NULL) {
        host->asked_ms = now_ms;
        if (is_due(host, again_ms, now_ms)) {
            begin_look_up(host);
        }
        describe(host, now_ms, found);
        began_ms = host->began_ms;
    }
    unlock();
    return began_ms;
}

void hosts_find(const char *name, struct hosts_found *found)
{
    (void)ask(name, FIND_AGAIN_MS, found);
}

void hosts_peek(const char *name, struct hosts_found *found)
{
    (void)ask(name, PEEK_AGAIN_MS, found);
}

void hosts_keep(const char *list)
{
    char name[HOSTS_NAME_SIZE];
    struct hosts_found found;

    while (hosts_take_item(&list, name)) {
        if (hosts_is_name(name)) {
            hosts_peek(name, &found);
        }
    }
}

static void wait_until(const char *name, uint64_t end_ms, struct hosts_found *found)
{
    while (found->is_pending && clock_boot_ms() < end_ms) {
        (void)poll(NULL, 0, 1); /* A signal only makes the pause shorter. */
        (void)ask(name, TIME_NEVER, found);
    }
}

void hosts_wait(const char *name, uint64_t limit_ms, struct hosts_found *found)
{
    const uint64_t began_ms = ask(name, FIND_AGAIN_MS, found);

    if (found->count == 0) {
        wait_until(name, time_add(clock_boot_ms(), limit_ms), found);
    } else if (!found->is_stale) {
        wait_until(name, time_add(began_ms, HOSTS_PATIENCE_MS), found);
    }
}

static bool is_here(const char *address)
{
    struct sockaddr_storage storage;
    const socklen_t size = ip_socket_address(address, 0, &storage);
    const int fd = size == 0 ? -1 : socket(storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool is_so;

    if (fd == -1) {
        return false;
    }
    is_so = bind(fd, (const struct sockaddr *)&storage, size) == 0 || errno != EADDRNOTAVAIL;
    (void)close(fd); /* Nothing was sent. */
    return is_so;
}

void hosts_wait_for_own(const char *name, struct hosts_found *found)
{
    hosts_wait(name, HOSTS_FIRST_MS, found);
    for (uint32_t i = 0; i < found->count; i++) {
        if (is_here(found->addresses[i])) {
            return;
        }
    }
    wait_until(name, time_add(clock_boot_ms(), HOSTS_FIRST_MS), found);
}
