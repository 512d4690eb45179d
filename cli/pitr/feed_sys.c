#include "cli/pitr/feed_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/name.h"

/* In pg_wal a segment needs only a rename, and whatever removes the data removes the spool too. */
#define SPOOL  "pg_wal/" PRODUCT_NAME ".spool"
#define SOCKET "socket"
#define HANDED SPOOL "/segment"

#define NAME_BYTES (WAL_SEGMENT_NAME_SIZE - 1)

static void close_socket(int *fd)
{
    if (*fd != -1) {
        (void)close(*fd);
    }
    *fd = -1;
}

static enum status listen_in(struct feed *feed, const char *spool, struct err *err)
{
    const int dir = open(spool, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    enum status status = STATUS_OK;

    if (dir == -1) {
        return ERR(err, IO, "could not open \"%s\": %s", spool, strerror(errno));
    }
    /* The path of a socket must be short. */
    (void)snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/" SOCKET, dir);
    feed->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (feed->listener == -1 ||
        bind(feed->listener, (const struct sockaddr *)&address, sizeof address) != 0 ||
        listen(feed->listener, 1) != 0) {
        status = ERR(err, IO, "could not create a socket in \"%s\": %s", spool, strerror(errno));
        close_socket(&feed->listener);
    }
    (void)close(dir);
    return status;
}

static enum status open_spool(struct feed *feed, const struct recovery *recovery, struct err *err)
{
    const char *spool = LINKS_PATH("%s/" SPOOL, recovery->dir);

    if (file_make_dirs(spool, 0700, err) != STATUS_OK) {
        return err->status;
    }
    feed->has_prefetch = true;
    if (prefetch_begin(&feed->prefetch, recovery, recovery->dir, spool, err) != STATUS_OK) {
        return err->status;
    }
    if (recovery->plan.last_lsn != 0) {
        feed->prefetch.last_lsn = recovery->plan.last_lsn;
    } else if (recovery->target.kind == BACKUPS_TO_LSN) {
        feed->prefetch.last_lsn = recovery->target.lsn;
    } else if (recovery->plan.least_lsn != 0) {
        feed->prefetch.last_lsn = recovery->plan.least_lsn;
    }
    return listen_in(feed, spool, err);
}

void feed_begin(struct feed *feed, const struct recovery *recovery)
{
    struct err err;

    *feed = (struct feed){.listener = -1, .client = -1};
    if (recovery->plan.label[0] != '\0' && open_spool(feed, recovery, &err) != STATUS_OK) {
        (void)printf("Replay fetches WAL one file at a time: %s\n", err.text);
    }
}

/* The processes of the batches have inherited the socket, so close() alone would not end it. */
static void hang_up(struct feed *feed)
{
    if (feed->client != -1) {
        (void)shutdown(feed->client, SHUT_RDWR);
    }
    close_socket(&feed->client);
    feed->name[0] = '\0';
}

/* One byte says that the file is there. */
static void answer(struct feed *feed)
{
    const char *path = LINKS_PATH("%s/" HANDED, feed->prefetch.recovery->dir);
    const enum prefetch_answer found = prefetch_take(&feed->prefetch, feed->name, path);

    if (found == PREFETCH_TAKEN) {
        (void)send(feed->client, "", 1, MSG_NOSIGNAL); /* Without it the client fetches alone. */
    }
    if (found != PREFETCH_COMING) {
        hang_up(feed);
    }
}

bool feed_serve(struct feed *feed, int limit_ms)
{
    struct pollfd end = {
        .fd = feed->client != -1 ? feed->client : feed->listener, .events = POLLIN};
    const int count = poll(&end, 1, feed->name[0] != '\0' ? PREFETCH_POLL_MS : limit_ms);

    if (count == -1 || (feed->has_prefetch && prefetch_is_interrupted())) {
        return false;
    }
    if (count > 0 && feed->client == -1) {
        feed->client = accept4(feed->listener, NULL, NULL, SOCK_CLOEXEC);
    } else if (count > 0 && recv(feed->client, feed->name, NAME_BYTES, 0) != NAME_BYTES) {
        hang_up(feed);
    }
    if (feed->name[0] != '\0') {
        answer(feed);
    }
    return true;
}

void feed_end(struct feed *feed)
{
    hang_up(feed);
    close_socket(&feed->listener);
    if (feed->has_prefetch) {
        prefetch_end(&feed->prefetch);
    }
}

bool feed_ask(const char *name, const char *path)
{
    const struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = SPOOL "/" SOCKET};
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    char byte;
    const bool is_there = fd != -1 && strlen(name) == NAME_BYTES &&
                          connect(fd, (const struct sockaddr *)&address, sizeof address) == 0 &&
                          send(fd, name, NAME_BYTES, MSG_NOSIGNAL) == NAME_BYTES &&
                          recv(fd, &byte, 1, 0) == 1;

    close_socket(&fd);
    return is_there && rename(HANDED, path) == 0;
}
