#include "pgctl/os/proc_sys.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/number.h"
#include "base/path.h"
#include "base/text.h"
#include "pgctl/format/wal.h"

#define PID_TEXT_BYTES          8 /* With the blank behind it. */
#define STAT_LIMIT_BYTES        ((size_t)4 * 1024)
#define CHILDREN_LIMIT_BYTES    ((size_t)256 * 1024)
#define CONNECTIONS_LIMIT_BYTES ((size_t)4 * 1024 * 1024)
#define ENVIRONMENT_LIMIT_BYTES ((size_t)4 * 1024 * 1024)

/* The titles of all processes of PostgreSQL begin with this, except that of the postmaster. */
#define TITLE_PREFIX "postgres: "

/* The kernel's list of children, blank between pids; the caller frees it. NULL: no process. */
static char *read_children(pid_t pid)
{
    char path[64];
    char *list = NULL;
    struct err err;

    (void)snprintf(path, sizeof path, "/proc/%ld/task/%ld/children", (long)pid, (long)pid);
    if (file_read_alloc(path, CHILDREN_LIMIT_BYTES, &list, NULL, &err) != STATUS_OK) {
        return NULL;
    }
    return list;
}

pid_t *proc_list_children(pid_t parent, uint32_t most, uint32_t *count)
{
    /* The kernel makes only as much of the list as is read. */
    const size_t limit = (size_t)u64_min((uint64_t)most * PID_TEXT_BYTES, CHILDREN_LIMIT_BYTES);
    char path[64];
    char *list = NULL;
    size_t length = 0;
    struct err err;
    pid_t *pids;

    (void)snprintf(path, sizeof path, "/proc/%ld/task/%ld/children", (long)parent, (long)parent);
    if (file_read_alloc(path, limit, &list, &length, &err) == STATUS_INVALID) {
        return NULL;
    }
    pids = calloc(length / 2 + 1, sizeof *pids);
    ASSERT(pids != NULL);
    *count = 0;
    for (char *rest = list; list != NULL && (pids[*count] = (pid_t)strtol(rest, &rest, 10)) != 0;) {
        (*count)++;
    }
    free(list);
    if (*count > most) {
        free(pids);
        return NULL;
    }
    return pids;
}

/* It allocates nothing: a thread that waits for a processor must not have the lock of the heap. */
bool proc_read_title(pid_t pid, char title[PROC_TITLE_SIZE])
{
    char path[64];
    ssize_t length = -1;
    int fd;

    (void)snprintf(path, sizeof path, "/proc/%ld/cmdline", (long)pid);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd != -1) {
        length = read(fd, title, PROC_TITLE_SIZE - 1);
        (void)close(fd); /* Was only read. */
    }
    title[length > 0 ? length : 0] = '\0';
    return length != -1;
}

/* The letter for its state, as ps shows it; 0: there is no such process. */
static char read_state(pid_t pid)
{
    char path[64];
    char *line = NULL;
    const char *end = NULL;
    struct err err;
    char state;

    (void)snprintf(path, sizeof path, "/proc/%ld/stat", (long)pid);
    if (file_read_alloc(path, STAT_LIMIT_BYTES, &line, NULL, &err) == STATUS_OK) {
        end = strrchr(line, ')'); /* "pid (name) state ...", and the name is anything. */
    }
    state = end != NULL && text_starts_with(end, ") ") ? end[2] : '\0';
    free(line);
    return state;
}

bool proc_is_stopped(pid_t pid)
{
    const char state = read_state(pid);

    return state == 'T' || state == 't';
}

bool proc_lacks_handler(pid_t pid, int signal_number)
{
    static const char key[] = "\nSigCgt:";
    char path[64];
    char text[8192];
    const char *at;
    struct err err;

    (void)snprintf(path, sizeof path, "/proc/%ld/status", (long)pid);
    at = file_read(path, text, sizeof text, NULL, &err) == STATUS_OK ? strstr(text, key) : NULL;
    return at != NULL && ((strtoull(&at[strlen(key)], NULL, 16) >> (signal_number - 1)) & 1) == 0;
}

bool proc_waits_for_disk(pid_t pid)
{
    return read_state(pid) == 'D';
}

bool proc_is_asleep(pid_t pid)
{
    return read_state(pid) == 'S';
}

/*
 * "postgres: cluster: kind what it does" or "postgres: kind ...".
 *
 * The title of a session is "postgres: cluster: user database 10.0.0.2(4711) what it does", with
 * the user as the client calls itself, even before it has shown a password: it may well be
 * "walreceiver". But where the client is ("[local]" in place of an address) stands there too, which
 * of the other kinds only a WAL sender has. A title that did not fit may have lost that. An
 * autovacuum worker shows the name of its database, which somebody chose, too.
 */
bool proc_title_is_kind(const char *title, const char *kind)
{
    const bool has_client = text_equal(kind, "walsender");
    const size_t length = strlen(kind);
    const char *found;

    if (!text_starts_with(title, TITLE_PREFIX) || strlen(title) >= PROC_TITLE_SIZE - 1 ||
        strstr(title, ": autovacuum worker ") != NULL) {
        return false;
    }
    found = &title[strlen(TITLE_PREFIX)];
    while ((found = strstr(found, kind)) != NULL) {
        const bool begins = found[-2] == ':' && found[-1] == ' ';
        const bool ends = found[length] == ' ' || found[length] == '\0';

        if (begins && ends && (strpbrk(found, "([") != NULL) == has_client) {
            return true;
        }
        found++;
    }
    return false;
}

bool proc_title_is_session(const char *title)
{
    const char *last = title;

    /* The name of a cluster may have brackets, too. */
    for (const char *at = title; (at = strstr(at, ": ")) != NULL; at++) {
        last = at;
    }
    return text_starts_with(title, TITLE_PREFIX) && strpbrk(last, "([") != NULL &&
           !proc_title_is_kind(title, "walsender");
}

/* What follows the name of the cluster in a title. PostgreSQL writes a byte that is not ASCII as
 * "?", and from version 16 on as "\xNN". */
static const char *skip_cluster(const char *title, const char *cluster)
{
    const char *at = title;

    for (; *cluster != '\0'; cluster++) {
        const bool is_ascii = *cluster >= ' ' && *cluster <= '~';

        if (!is_ascii && text_starts_with(at, "\\x") && strlen(at) >= 4) {
            at += 4;
        } else if (*at == (is_ascii ? *cluster : '?')) {
            at++;
        } else {
            return title;
        }
    }
    return text_starts_with(at, ": ") ? &at[2] : title;
}

/* "user database 10.0.0.2(4711) what it does"; NULL if the process runs no code of users. They
 * choose names for databases, such as "x: postgres", so only the place in the title counts. */
static const char *find_client(const char *title, const char *cluster)
{
    const char *client = &title[strlen(TITLE_PREFIX)];

    if (!text_starts_with(title, TITLE_PREFIX) || strlen(title) >= PROC_TITLE_SIZE - 1) {
        return NULL;
    }
    client = skip_cluster(client, cluster);
    if (text_starts_with(client, "autovacuum worker ") ||
        text_starts_with(client, "parallel worker ")) {
        return client;
    }
    return strpbrk(client, "([") != NULL && !text_starts_with(client, "walsender ") ? client : NULL;
}

/* The next child of that kind in the list, which is moved on behind it; 0: there is none. */
static pid_t next_of_kind(const char **list, const char *kind, char title[PROC_TITLE_SIZE])
{
    while (**list != '\0') {
        char *rest;
        const long pid = strtol(*list, &rest, 10);

        if (rest == *list) {
            break;
        }
        *list = rest + strspn(rest, " ");
        if (proc_read_title((pid_t)pid, title) && proc_title_is_kind(title, kind)) {
            return (pid_t)pid;
        }
    }
    return 0;
}

pid_t proc_find_child(pid_t parent, const char *kind, char title[PROC_TITLE_SIZE])
{
    char *list = read_children(parent);
    const char *at = list;
    char own_title[PROC_TITLE_SIZE];
    const pid_t found = list == NULL ? 0 : next_of_kind(&at, kind, own_title);

    free(list);
    if (title != NULL) {
        text_copy_cut(title, PROC_TITLE_SIZE, found != 0 ? own_title : "");
    }
    return found;
}

void proc_each_newest(pid_t parent, uint32_t count, proc_visit_pid *visit, void *context)
{
    char *list = read_children(parent);
    size_t at = list == NULL ? 0 : strlen(list);

    /* The kernel lists them in the order of their birth. */
    while (at > 0 && count > 0) {
        at--;
        if (list[at] != ' ' && (at == 0 || list[at - 1] == ' ')) {
            visit(context, (pid_t)strtol(&list[at], NULL, 10));
            count--;
        }
    }
    free(list);
}

bool proc_title_is_stream(const char *title, const char *user)
{
    char sender[PROC_TITLE_SIZE];

    (void)snprintf(sender, sizeof sender, ": walsender %s ", user == NULL ? "" : user);
    return proc_title_is_kind(title, "walreceiver") ||
           (proc_title_is_kind(title, "walsender") && strstr(title, sender) != NULL);
}

void proc_add_connection(struct proc_connections *connections, const char *title)
{
    const char *at = strrchr(title, '('); /* "... 10.0.0.2(4711) streaming 0/3000060" */
    const uint16_t port = at == NULL ? 0 : (uint16_t)strtoul(at + 1, NULL, 10);

    if (port != 0) {
        connections->client_ports[port / 8] |= (uint8_t)(1U << (port % 8));
    }
}

static bool has_client(const struct proc_connections *connections, uint16_t port)
{
    return (connections->client_ports[port / 8] & (1U << (port % 8))) != 0;
}

void proc_add_unsent(char *list, const struct proc_connections *connections, uint32_t *hash)
{
    char *rest;

    /* sscanf() first looks for the end of its string, and there may be 27,000 lines. */
    for (char *line = strtok_r(list, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        unsigned local_port;
        unsigned remote_port;
        unsigned unsent;

        /* "0: 0100007F:1538 0100007F:A2C4 01 0000A2F0:00000000 ...": addresses, state, bytes. */
        /* NOLINTNEXTLINE(cert-err34-c): the kernel writes these numbers. */
        if (sscanf(
                line, " %*u: %*[0-9A-F]:%x %*[0-9A-F]:%x %*x %x:", &local_port, &remote_port,
                &unsent) == 3 &&
            local_port == connections->server_port &&
            has_client(connections, (uint16_t)remote_port) && unsent != 0) {
            *hash = (*hash * 31 + remote_port) * 31 + unsent;
        }
    }
}

uint32_t proc_hash_unsent(pid_t pid, const struct proc_connections *connections)
{
    static const char *const names[] = {"tcp", "tcp6"};
    uint32_t hash = 0;

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        char path[64];
        char *list = NULL;
        struct err err;

        (void)snprintf(path, sizeof path, "/proc/%ld/net/%s", (long)pid, names[i]);
        if (file_read_alloc(path, CONNECTIONS_LIMIT_BYTES, &list, NULL, &err) == STATUS_OK) {
            proc_add_unsent(list, connections, &hash);
        }
        free(list);
    }
    return hash;
}

/* An address as the kernel lists it: four bytes in each number, as they are in memory. */
struct address {
    uint32_t words[4];
    int word_count; /* 1 or 4. */
};

static bool read_address(const struct sockaddr *from, struct address *address, uint16_t *port)
{
    if (from->sa_family == AF_INET) {
        const struct sockaddr_in *in = (const void *)from;

        *address = (struct address){.words = {in->sin_addr.s_addr}, .word_count = 1};
        *port = ntohs(in->sin_port);
        return true;
    }
    if (from->sa_family == AF_INET6) {
        const struct sockaddr_in6 *in = (const void *)from;

        *address = (struct address){.word_count = 4};
        memcpy(address->words, &in->sin6_addr, sizeof address->words);
        *port = ntohs(in->sin6_port);
        return true;
    }
    return false;
}

#define LISTENING 0x0A

/* A line of the kernel's list of sockets, with the own end of it. */
struct socket_line {
    struct address address;
    unsigned port;
    unsigned state;
    unsigned long inode;
};

/* "0: 0100007F:1538 00000000:0000 0A 00000000:00000000 00:00000000 00000000 109 0 4711 ..." */
static bool parse_socket(const char *line, int word_count, struct socket_line *parsed)
{
    const char *at = strchr(line, ':');

    *parsed = (struct socket_line){.address.word_count = word_count};
    if (at == NULL) {
        return false; /* The heading. */
    }
    at += strspn(at, ": ");
    for (int i = 0; i < word_count; i++) {
        /* NOLINTNEXTLINE(cert-err34-c): the kernel writes these numbers. */
        if (sscanf(at, "%8" SCNx32, &parsed->address.words[i]) != 1) {
            return false;
        }
        at += 8;
    }
    /* NOLINTNEXTLINE(cert-err34-c): the kernel writes these numbers. */
    return sscanf(
               at, ":%x %*[0-9A-F]:%*x %x %*x:%*x %*x:%*x %*x %*u %*u %lu", &parsed->port,
               &parsed->state, &parsed->inode) == 3;
}

static bool same_address(const struct address *a, const struct address *b)
{
    return memcmp(a->words, b->words, sizeof a->words) == 0;
}

/* The inode of the socket that gets connections to this address and port; 0: there is none. */
static unsigned long find_listener(FILE *list, const struct address *address, uint16_t port)
{
    const struct address any = {.word_count = address->word_count};
    unsigned long found = 0;
    struct socket_line socket;
    char line[512];

    while (fgets(line, sizeof line, list) != NULL) {
        if (!parse_socket(line, address->word_count, &socket)) {
            continue;
        }
        if (socket.state != LISTENING) {
            break; /* Those that listen come first; of the others there may be very many. */
        }
        if (socket.port == port && same_address(&socket.address, address)) {
            return socket.inode; /* The kernel prefers the exact address. */
        }
        if (socket.port == port && same_address(&socket.address, &any)) {
            found = socket.inode;
        }
    }
    return found;
}

/* `link` is a name for proc_read_link(). */
typedef bool open_file_test(pid_t pid, const char *link, const void *context);

static bool has_open(pid_t pid, open_file_test *is_wanted, const void *context)
{
    char path[64];
    const struct dirent *entry;
    bool found = false;
    DIR *dir;

    (void)snprintf(path, sizeof path, "/proc/%ld/fd", (long)pid);
    dir = opendir(path);
    while (dir != NULL && !found && (entry = readdir(dir)) != NULL) {
        char link[32];

        (void)snprintf(link, sizeof link, "fd/%.20s", entry->d_name);
        found = is_wanted(pid, link, context);
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return found;
}

static bool leads_to(pid_t pid, const char *link, const void *wanted)
{
    char target[PATH_MAX];

    return proc_read_link(pid, link, target) && text_equal(target, wanted);
}

static bool has_socket(pid_t pid, unsigned long inode)
{
    char wanted[64];

    (void)snprintf(wanted, sizeof wanted, "socket:[%lu]", inode);
    return has_open(pid, leads_to, wanted);
}

static bool is_deleted_wal(pid_t pid, const char *link, const void *unused)
{
    char target[PATH_MAX];
    struct stat info;
    uint32_t timeline;

    (void)unused;
    return proc_stat_link(pid, link, &info) && info.st_nlink == 0 &&
           proc_read_link(pid, link, target) && strrchr(target, '/') != NULL &&
           wal_segment_timeline(strrchr(target, '/') + 1, &timeline);
}

bool proc_has_deleted_wal(pid_t pid)
{
    return has_open(pid, is_deleted_wal, NULL);
}

bool proc_has_deleted_memory(pid_t pid)
{
    static const char prefix[] = " /dev/shm/PostgreSQL.";
    char path[64];
    char *maps = NULL;
    bool is_deleted = false;
    struct err err;

    (void)snprintf(path, sizeof path, "/proc/%ld/maps", (long)pid);
    if (file_read_alloc(path, CHILDREN_LIMIT_BYTES, &maps, NULL, &err) != STATUS_OK) {
        return false;
    }
    for (const char *at = maps; !is_deleted && (at = strstr(at, prefix)) != NULL;) {
        at += strlen(prefix);
        is_deleted = text_starts_with(&at[strspn(at, "0123456789")], " (deleted)");
    }
    free(maps);
    return is_deleted;
}

static bool is_wal(pid_t pid, const char *link, const void *context)
{
    char *const *name = context;
    char target[PATH_MAX];
    const char *last = proc_read_link(pid, link, target) ? strrchr(target, '/') : NULL;
    uint32_t timeline;

    if (last == NULL || strlen(last) != PROC_SEGMENT_SIZE ||
        !wal_segment_timeline(&last[1], &timeline)) {
        return false;
    }
    text_copy_cut(*name, PROC_SEGMENT_SIZE, &last[1]);
    return true;
}

bool proc_find_open_wal(pid_t pid, char name[PROC_SEGMENT_SIZE])
{
    char *found = name;

    name[0] = '\0';
    return pid != 0 && has_open(pid, is_wal, &found);
}

bool proc_listens(pid_t pid, const struct sockaddr *at)
{
    struct address address;
    uint16_t port;
    char path[64];
    unsigned long inode = 0;
    FILE *list;

    if (!read_address(at, &address, &port)) {
        return false;
    }
    (void)snprintf(
        path, sizeof path, "/proc/%ld/net/%s", (long)pid, address.word_count == 1 ? "tcp" : "tcp6");
    list = fopen(path, "re");
    if (list != NULL) {
        inode = find_listener(list, &address, port);
        (void)fclose(list); /* Was only read. */
    }
    return inode != 0 && has_socket(pid, inode);
}

bool proc_find_socket_owner(const char *dir, unsigned port, struct proc_user *user)
{
    char path[256];
    struct stat info;
    const bool fits = path_print(path, sizeof path, "%s/.s.PGSQL.%u", dir, port);

    if (geteuid() != 0 || dir[0] != '/' || !fits || stat(path, &info) != 0 || info.st_uid == 0) {
        return false;
    }
    *user = (struct proc_user){
        .uid = info.st_uid, .gid = info.st_gid, .group_count = 1, .groups = {info.st_gid}};
    return true;
}

/*
 * By the system calls themselves, since the C library changes all threads. The saved ids stay
 * root's; a program that is started gets the new ones there too. Where a container forbids it to
 * change its groups, it has none that could matter.
 */
static void change_ids(uid_t uid, gid_t gid, uint32_t group_count, const gid_t groups[])
{
    (void)syscall(SYS_setgroups, group_count, groups);
    ASSERT(syscall(SYS_setresgid, gid, gid, 0) == 0);
    ASSERT(syscall(SYS_setresuid, uid, uid, 0) == 0);
}

void proc_become(const struct proc_user *user)
{
    change_ids(user->uid, user->gid, user->group_count, user->groups);
}

void proc_be_root(void)
{
    static const gid_t groups[] = {0};

    /* First, for without that the rest is forbidden. */
    ASSERT(syscall(SYS_setresuid, 0, 0, 0) == 0);
    change_ids(0, 0, ARRAY_SIZE(groups), groups);
}

/* The activity follows the address of the client: "10.0.0.2(4711)" or "[local]". */
static const char *find_activity(const char *client)
{
    size_t at = strlen(client);

    while (at > 0 && client[at - 1] != ')' && client[at - 1] != ']') {
        at--;
    }
    return at > 0 && client[at] == ' ' ? &client[at + 1] : "";
}

bool proc_read_session(pid_t pid, const char *cluster, struct proc_session *session)
{
    static const char worker[] = "parallel worker for PID ";
    char title[PROC_TITLE_SIZE];
    char leader_title[PROC_TITLE_SIZE];
    const char *client;

    if (!proc_read_title(pid, title) || !text_starts_with(title, TITLE_PREFIX)) {
        return false;
    }
    *session = (struct proc_session){.pid = pid};
    client = find_client(title, cluster);
    if (client != NULL && text_starts_with(client, worker) && strpbrk(client, "([") == NULL &&
        proc_read_title((pid_t)strtol(&client[strlen(worker)], NULL, 10), leader_title) &&
        find_client(leader_title, cluster) != NULL) {
        client = find_client(leader_title, cluster);
    }
    if (client != NULL) {
        session->is_autovacuum = text_starts_with(client, "autovacuum worker ");
        text_copy_cut(session->client, sizeof session->client, client);
        text_copy_cut(
            session->activity, sizeof session->activity,
            session->is_autovacuum ? "" : find_activity(client));
    }
    return true;
}

struct proc_sessions proc_list_sessions(pid_t parent, const char *cluster)
{
    char *list = read_children(parent);
    char *rest = list;
    size_t most = 1;
    struct proc_sessions all = {.count = 0};
    pid_t pid;

    for (const char *at = list; at != NULL && *at != '\0'; at++) {
        most += *at == ' ';
    }
    all.items = calloc(most, sizeof *all.items);
    ASSERT(all.items != NULL);
    while (list != NULL && (pid = (pid_t)strtol(rest, &rest, 10)) != 0) {
        struct proc_session *session = &all.items[all.count];

        all.count += proc_read_session(pid, cluster, session) && session->client[0] != '\0';
    }
    free(list);
    return all;
}

bool proc_session_reads(const struct proc_session *session)
{
    static const char *const activities[] = {"idle", "SELECT", "COPY", "FETCH", "PARSE", "BIND"};

    for (size_t i = 0; i < ARRAY_SIZE(activities); i++) {
        if (text_starts_with(session->activity, activities[i])) {
            return true;
        }
    }
    return false;
}

pid_t proc_end_clients(pid_t parent, const char *cluster, const char *spared)
{
    const struct proc_sessions all = proc_list_sessions(parent, cluster);
    pid_t oldest = 0;

    for (uint32_t i = 0; i < all.count; i++) {
        const struct proc_session *session = &all.items[i];

        if (!text_starts_with(session->client, spared) || session->client[strlen(spared)] != ' ') {
            (void)proc_signal(session->pid, SIGTERM); /* It may have ended by itself. */
            oldest = oldest == 0 ? session->pid : oldest;
        }
    }
    free(all.items);
    return oldest;
}

/* PostgreSQL waits with epoll, and the kernel lists for what: "tfd: 9 events: 1c data: ...". */
static bool waits_to_write(pid_t pid, const char *link, const void *unused)
{
    static const char word[] = " events:";
    char path[64];
    char *info = NULL;
    struct err err;
    bool waits = false;

    (void)snprintf(path, sizeof path, "/proc/%ld/fdinfo%s", (long)pid, strchr(link, '/'));
    (void)unused;
    if (leads_to(pid, link, "anon_inode:[eventpoll]") &&
        file_read_alloc(path, STAT_LIMIT_BYTES, &info, NULL, &err) == STATUS_OK) {
        for (const char *at = info; !waits && (at = strstr(at, word)) != NULL; at++) {
            waits = (strtoul(&at[strlen(word)], NULL, 16) & EPOLLOUT) != 0;
        }
    }
    free(info);
    return waits;
}

/* The list of its events stays until it reads again. By then it may wait for an inner lock. */
static bool waits_for_lock(pid_t pid)
{
    char path[64];
    char where[128];
    struct err err;

    (void)snprintf(path, sizeof path, "/proc/%ld/wchan", (long)pid);
    return file_read(path, where, sizeof where, NULL, &err) == STATUS_OK &&
           strstr(where, "futex") != NULL;
}

bool proc_waits_for_event(pid_t pid)
{
    return proc_is_asleep(pid) && !waits_for_lock(pid);
}

bool proc_is_unread(pid_t pid)
{
    return proc_waits_for_event(pid) && has_open(pid, waits_to_write, NULL);
}

pid_t proc_first_child(pid_t pid)
{
    char *list = read_children(pid);
    const pid_t child = list == NULL ? 0 : (pid_t)strtol(list, NULL, 10);

    free(list);
    return child;
}

bool proc_has_children(pid_t pid)
{
    return proc_first_child(pid) != 0;
}

bool proc_signal(pid_t pid, int signal_number)
{
    /* To the kernel 0 is our own process group, and less than that are others. */
    return pid > 0 && (kill(pid, signal_number) == 0 || errno != ESRCH);
}

/* The kernel has fewer, and says so of the rest. */
#define CAPABILITIES_MAX 64

uint64_t proc_keep_capabilities(void)
{
    uint64_t kept = 0;

    for (unsigned i = 0; i < CAPABILITIES_MAX; i++) {
        if (prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_IS_SET, i, 0, 0) == 1) {
            kept |= UINT64_C(1) << i;
        }
    }
    (void)prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0); /* Of its own: never refused. */
    return kept;
}

void proc_lend_capabilities(uint64_t kept)
{
    for (unsigned i = 0; i < CAPABILITIES_MAX; i++) {
        if ((kept & UINT64_C(1) << i) != 0) {
            (void)prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, i, 0, 0); /* It was just there. */
        }
    }
}

bool proc_read_link(pid_t pid, const char *name, char target[PATH_MAX])
{
    static const char deleted[] = " (deleted)"; /* So does the kernel mark what was replaced. */
    char path[64];
    ssize_t length;

    (void)snprintf(path, sizeof path, "/proc/%ld/%s", (long)pid, name);
    length = readlink(path, target, PATH_MAX - 1);
    if (length <= 0) {
        return false;
    }
    target[length] = '\0';
    if (text_ends_with(target, deleted)) {
        target[(size_t)length - (sizeof deleted - 1)] = '\0';
    }
    return true;
}

/*
 * A backend has PostgreSQL's title, whatever its program is called and wherever a link or a wrapper
 * of that name leads. One that was born a moment ago has still that of its postmaster.
 */
static bool is_of_server(pid_t pid, const char *program)
{
    char title[PROC_TITLE_SIZE];
    char target[PATH_MAX];
    const char *name;

    if (proc_read_title(pid, title) && text_starts_with(title, TITLE_PREFIX)) {
        return true;
    }
    name = proc_read_link(pid, "exe", target) ? strrchr(target, '/') : NULL;
    return name != NULL && text_equal(&name[1], program);
}

bool proc_stat_link(pid_t pid, const char *name, struct stat *info)
{
    char path[64];

    (void)snprintf(path, sizeof path, "/proc/%ld/%s", (long)pid, name);
    return stat(path, info) == 0;
}

static bool is_same(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

static bool shares_namespace(pid_t pid, const char *name)
{
    struct stat own;
    struct stat other;

    return proc_stat_link(getpid(), name, &own) && proc_stat_link(pid, name, &other) &&
           is_same(&own, &other);
}

bool proc_is_near(pid_t pid)
{
    return shares_namespace(pid, "ns/pid");
}

/*
 * Whether the path means the same to the process, although its mounts are others: systemd gives a
 * service new ones at each start. Then both see the same directory above it, and what the process
 * has there is no mount.
 */
static bool shares_place(pid_t pid, const char *dir, const struct stat *theirs)
{
    const char *name = strrchr(dir, '/');
    const int length = name == NULL || name == dir ? 0 : (int)(name - dir);
    char path[PATH_MAX + 64];
    struct stat own;
    struct stat other;

    (void)snprintf(path, sizeof path, "/proc/%ld/root/%.*s/", (long)pid, length, dir);
    if (stat(path, &other) != 0) {
        return false;
    }
    path_print(path, sizeof path, "%.*s/", length, dir);
    return stat(path, &own) == 0 && is_same(&own, &other) && theirs->st_dev == own.st_dev;
}

/* The owner of /proc/PID may be root instead. */
static bool belongs_to(pid_t pid, uid_t uid)
{
    char path[64];
    char *text = NULL;
    const char *line = NULL;
    struct err err;
    unsigned effective = 0;
    bool belongs;

    (void)snprintf(path, sizeof path, "/proc/%ld/status", (long)pid);
    if (file_read_alloc(path, STAT_LIMIT_BYTES, &text, NULL, &err) == STATUS_OK) {
        line = strstr(text, "\nUid:");
    }
    /* NOLINTNEXTLINE(cert-err34-c): the kernel writes these numbers. */
    belongs = line != NULL && sscanf(line, "\nUid: %*u %u", &effective) == 1 && effective == uid;
    free(text);
    return belongs;
}

/*
 * The directory may have been replaced by another one. Its old path is then compared. Every user
 * can have a directory that seems to have this path, in a container of his own. But PostgreSQL runs
 * only as the user that owns its directory.
 */
static bool runs_in(pid_t pid, const char *dir)
{
    char target[PATH_MAX];
    struct stat ours;
    struct stat theirs;
    bool exists;

    if (!proc_stat_link(pid, "cwd", &theirs)) {
        return false;
    }
    exists = stat(dir, &ours) == 0;
    if (exists && is_same(&ours, &theirs)) {
        return true;
    }
    return proc_read_link(pid, "cwd", target) && text_equal(target, dir) &&
           (!exists || belongs_to(pid, ours.st_uid)) &&
           (shares_namespace(pid, "ns/mnt") || shares_place(pid, dir, &theirs));
}

/* A number from a file may have become another process's: an editor's, or a backend's. */
bool proc_is_postmaster(pid_t pid, const char *dir, const char *program)
{
    char title[PROC_TITLE_SIZE];
    char target[PATH_MAX];
    const char *name = proc_read_link(pid, "exe", target) ? strrchr(target, '/') : NULL;

    return name != NULL && (text_equal(&name[1], program) || text_equal(&name[1], "postgres")) &&
           proc_read_title(pid, title) && !text_starts_with(title, TITLE_PREFIX) &&
           runs_in(pid, dir) && proc_is_near(pid);
}

struct found {
    unsigned killed;
    pid_t in_container;
};

static void kill_all(const char *dir, const char *program, struct found *found)
{
    DIR *processes = opendir("/proc");
    const struct dirent *entry;

    *found = (struct found){0};
    while (processes != NULL && (entry = readdir(processes)) != NULL) {
        const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

        if (pid <= 1 || !runs_in(pid, dir) || !is_of_server(pid, program)) {
            continue;
        }
        if (proc_is_near(pid)) {
            (void)kill(pid, SIGKILL);
            found->killed++;
        } else {
            found->in_container = pid;
        }
    }
    if (processes != NULL) {
        (void)closedir(processes);
    }
}

static void pause_briefly(void)
{
    const struct timespec pause = {.tv_nsec = 10000000};

    (void)nanosleep(&pause, NULL); /* Cut short by a signal: one look more. */
}

enum status proc_end_all(const char *dir, const char *program, uint64_t limit_ms, struct err *err)
{
    const uint64_t until_ms = clock_boot_ms() + limit_ms;
    struct found found;

    kill_all(dir, program, &found);
    while (found.killed > 0) {
        if (clock_boot_ms() >= until_ms) {
            return ERR(err, TIMEOUT, "PostgreSQL processes in \"%s\" do not exit", dir);
        }
        pause_briefly();
        kill_all(dir, program, &found);
    }
    if (found.in_container != 0) {
        return ERR(
            err, REFUSED,
            "PostgreSQL is running on \"%s\" in a container, process %ld: a second server would "
            "destroy the data",
            dir, (long)found.in_container);
    }
    return STATUS_OK;
}

/* `pairs` is what the kernel shows: each pair ends with a NUL. */
static bool has_pair(const char *pairs, size_t length, const char *pair)
{
    for (size_t at = 0; at < length; at += strlen(&pairs[at]) + 1) {
        if (text_equal(&pairs[at], pair)) {
            return true;
        }
    }
    return false;
}

/*
 * Whether the path leads the process to another directory than us, as in a container that shares
 * the PID namespace of this machine. The directory may not exist yet, so the deepest one on the
 * way to it decides that both of us have.
 */
static bool sees_another_directory(pid_t pid, const char *dir)
{
    char own_path[PATH_MAX];
    char their_path[PATH_MAX + 64];
    struct stat own;
    struct stat theirs;

    if (dir[0] != '/' || shares_namespace(pid, "ns/mnt") ||
        !text_copy(own_path, sizeof own_path, dir)) {
        return false;
    }
    for (; own_path[0] != '\0'; *strrchr(own_path, '/') = '\0') {
        (void)snprintf(their_path, sizeof their_path, "/proc/%ld/root%s", (long)pid, own_path);
        if (stat(own_path, &own) == 0 && stat(their_path, &theirs) == 0) {
            return !is_same(&own, &theirs);
        }
    }
    return false;
}

/* A zombie has no environment any more. */
static bool is_marked(pid_t pid, const char *dir, const char *mark, const char *spared)
{
    char path[64];
    char *pairs = NULL;
    size_t length = 0;
    struct err err;
    bool marked;

    (void)snprintf(path, sizeof path, "/proc/%ld/environ", (long)pid);
    marked = file_read_alloc(path, ENVIRONMENT_LIMIT_BYTES, &pairs, &length, &err) == STATUS_OK &&
             has_pair(pairs, length, mark) && !has_pair(pairs, length, spared);
    free(pairs);
    return marked && proc_is_near(pid) && !sees_another_directory(pid, dir);
}

/* Returns how many there were. */
static unsigned kill_marked(const char *dir, const char *mark, const char *spared)
{
    DIR *processes = opendir("/proc");
    const struct dirent *entry;
    unsigned killed = 0;

    while (processes != NULL && (entry = readdir(processes)) != NULL) {
        const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

        if (pid > 1 && is_marked(pid, dir, mark, spared)) {
            (void)kill(pid, SIGKILL);
            killed++;
        }
    }
    if (processes != NULL) {
        (void)closedir(processes);
    }
    return killed;
}

enum status proc_end_marked(
    const char *dir, const char *mark, const char *spared, uint64_t limit_ms, struct err *err)
{
    const uint64_t until_ms = clock_boot_ms() + limit_ms;

    while (kill_marked(dir, mark, spared) > 0) {
        if (clock_boot_ms() >= until_ms) {
            return ERR(err, TIMEOUT, "processes with %s in their environment do not exit", mark);
        }
        pause_briefly();
    }
    return STATUS_OK;
}

static uint64_t find_number(const char *text, const char *key)
{
    const char *at = strstr(text, key);

    return at == NULL ? 0 : strtoull(at + strlen(key), NULL, 10);
}

static uint64_t count_bytes(pid_t pid)
{
    char path[64];
    char text[512];
    struct err err;

    (void)snprintf(path, sizeof path, "/proc/%ld/io", (long)pid);
    return file_read(path, text, sizeof text, NULL, &err) == STATUS_OK
               ? find_number(text, "rchar:") + find_number(text, "wchar:")
               : 0;
}

uint32_t proc_hash_work(pid_t pid)
{
    return (uint32_t)((uint64_t)proc_first_child(pid) * 31 + count_bytes(pid));
}

/* How often the process has begun to wait. */
static uint64_t count_switches(pid_t pid)
{
    char path[64];
    char *text = NULL;
    struct err err;
    uint64_t count = 0;

    (void)snprintf(path, sizeof path, "/proc/%ld/status", (long)pid);
    if (file_read_alloc(path, CHILDREN_LIMIT_BYTES, &text, NULL, &err) == STATUS_OK) {
        count = find_number(text, "\nvoluntary_ctxt_switches:");
    }
    free(text);
    return count;
}

struct proc_effort proc_read_effort(pid_t pid)
{
    struct proc_effort effort = {.bytes = count_bytes(pid), .waits = count_switches(pid)};
    struct timespec used;
    clockid_t clock;

    if (pid != 0 && clock_getcpuclockid(pid, &clock) == 0 && clock_gettime(clock, &used) == 0) {
        effort.cpu_ms = (uint64_t)used.tv_sec * 1000 + (uint64_t)used.tv_nsec / 1000000;
    }
    return effort;
}

bool proc_disk_stands_still(pid_t parent, pid_t *pid, uint64_t *switches)
{
    char *list;
    char *rest;

    if (*pid != 0 && proc_waits_for_disk(*pid) && count_switches(*pid) == *switches) {
        return true;
    }
    list = read_children(parent);
    rest = list;
    *pid = list == NULL ? 0 : parent;
    while (*pid != 0 && !proc_waits_for_disk(*pid)) {
        *pid = (pid_t)strtol(rest, &rest, 10);
    }
    free(list);
    *switches = *pid == 0 ? 0 : count_switches(*pid);
    return false;
}

uint64_t proc_memory_bytes(bool huge)
{
    char text[8192];
    struct err err;

    if (file_read("/proc/meminfo", text, sizeof text, NULL, &err) != STATUS_OK) {
        return 0;
    }
    return huge ? find_number(text, "HugePages_Total:") * find_number(text, "Hugepagesize:") * 1024
                : (find_number(text, "MemTotal:") + find_number(text, "SwapTotal:")) * 1024;
}
