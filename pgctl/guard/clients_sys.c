#include "pgctl/guard/clients_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/log.h"
#include "base/text.h"
#include "pgctl/os/socket_path_sys.h"

static void drop(struct client *client)
{
    if (client->fd != -1) {
        (void)close(client->fd);
    }
    client->fd = -1;
    client->serial = 0;
    client->filled = 0;
}

/* Takes the lock and writes our process number into it, for people and for the refusal of another
 * guard. */
static enum status take_lock(struct clients *clients, struct err *err)
{
    char path[GUARD_PATH_MAX + 8];
    char number[16] = "";
    struct text text;

    text_init(&text, path, sizeof path);
    text_addf(&text, "%s.lock", clients->path);
    clients->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (clients->lock_fd == -1) {
        return ERR(err, IO, "could not open \"%s\": %s", path, strerror(errno));
    }
    if (flock(clients->lock_fd, LOCK_EX | LOCK_NB) == -1) {
        const ssize_t length = read(clients->lock_fd, number, sizeof number - 1);

        number[length > 0 ? length : 0] = '\0';
        number[strcspn(number, "\n")] = '\0';
        return ERR(err, REFUSED, "\"%s\" is held by the guard with pid %s", path, number);
    }
    text_init(&text, number, sizeof number);
    text_addf(&text, "%d\n", (int)getpid());
    if (ftruncate(clients->lock_fd, 0) == -1 ||
        write(clients->lock_fd, number, text.length) != (ssize_t)text.length) {
        return ERR(err, IO, "could not write \"%s\": %s", path, strerror(errno));
    }
    return STATUS_OK;
}

/* Under the lock, so a socket that is there is one that a dead guard left behind. */
static enum status make_socket(struct clients *clients, struct err *err)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct socket_path path;
    mode_t mask;
    int rc;

    clients->listen_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (clients->listen_fd == -1) {
        return ERR(err, IO, "could not create a socket: %s", strerror(errno));
    }
    if (unlink(clients->path) == -1 && errno != ENOENT) {
        return ERR(err, IO, "could not remove \"%s\": %s", clients->path, strerror(errno));
    }
    if (socket_path_open(&path, clients->path, err) != STATUS_OK) {
        return err->status;
    }
    memcpy(address.sun_path, path.text, sizeof address.sun_path);
    mask = umask(0177);
    rc = bind(clients->listen_fd, (const struct sockaddr *)&address, sizeof address);
    (void)umask(mask);
    socket_path_close(&path);
    if (rc == -1 || listen(clients->listen_fd, CLIENTS_MAX) == -1) {
        return ERR(err, IO, "could not listen on \"%s\": %s", clients->path, strerror(errno));
    }
    return STATUS_OK;
}

enum status clients_open(struct clients *clients, const char *path, struct err *err)
{
    enum status status;

    clients->lock_fd = -1;
    clients->listen_fd = -1;
    clients->next_serial = 1;
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        clients->items[i].fd = -1;
        drop(&clients->items[i]);
    }
    if (!text_copy(clients->path, sizeof clients->path, path)) {
        return ERR(err, INVALID, "the path of the socket is too long");
    }
    status = take_lock(clients, err);
    if (status == STATUS_OK) {
        status = make_socket(clients, err);
    }
    return status;
}

void clients_close(struct clients *clients)
{
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        drop(&clients->items[i]);
    }
    if (clients->listen_fd != -1) {
        (void)close(clients->listen_fd);
        (void)unlink(clients->path);
    }
    /* The lock's file stays: to remove it would let two guards hold two files of one name. */
    if (clients->lock_fd != -1) {
        (void)close(clients->lock_fd);
    }
}

bool clients_are_gone(const struct clients *clients)
{
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        if (clients->items[i].fd != -1) {
            return false;
        }
    }
    return true;
}

void clients_keep_socket(struct clients *clients)
{
    struct stat info;
    struct err err;

    if (stat(clients->path, &info) == 0 || errno != ENOENT ||
        fstat(clients->lock_fd, &info) == -1 || info.st_nlink == 0) {
        return;
    }
    (void)close(clients->listen_fd);
    if (make_socket(clients, &err) == STATUS_OK) {
        log_warning("\"%s\" was removed; recreating it", clients->path);
    } else {
        log_error("%s", err.text);
        (void)close(clients->listen_fd);
        clients->listen_fd = -1;
    }
}

static bool is_trusted(int fd)
{
    struct ucred client;
    socklen_t size = sizeof client;

    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &client, &size) == -1) {
        return false;
    }
    return client.uid == 0 || client.uid == geteuid();
}

static struct client *find_free(struct clients *clients)
{
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        if (clients->items[i].fd == -1) {
            return &clients->items[i];
        }
    }
    return NULL;
}

void clients_accept(struct clients *clients)
{
    const int fd = accept4(clients->listen_fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    struct client *client;

    if (fd == -1) {
        return; /* It has gone again. */
    }
    client = find_free(clients);
    if (client == NULL || !is_trusted(fd)) {
        log_warning(
            "refused a connection: %s", client == NULL ? "too many connections" : "wrong user");
        (void)close(fd);
        return;
    }
    client->fd = fd;
    client->serial = clients->next_serial++;
    client->filled = 0;
}

bool client_read(struct client *client)
{
    const ssize_t count =
        read(client->fd, client->bytes + client->filled, sizeof client->bytes - client->filled);

    if (count > 0) {
        client->filled += (size_t)count;
        return true;
    }
    if (count == -1 && (errno == EAGAIN || errno == EINTR)) {
        return true;
    }
    drop(client);
    return false;
}

bool client_next(struct client *client, struct guard_message *message)
{
    size_t used = 0;
    struct err err;

    if (guard_decode(client->bytes, client->filled, message, &used, &err) != STATUS_OK) {
        log_warning("dropped a connection: %s", err.text);
        drop(client);
        return false;
    }
    if (used == 0) {
        return false;
    }
    memmove(client->bytes, client->bytes + used, client->filled - used);
    client->filled -= used;
    return true;
}

void client_send(struct client *client, const uint8_t *bytes, size_t size)
{
    if (client->fd != -1 && send(client->fd, bytes, size, MSG_NOSIGNAL) != (ssize_t)size) {
        /* It does not read. Half a message is of no use to it, and we do not queue. */
        drop(client);
    }
}

struct client *clients_find(struct clients *clients, uint64_t serial)
{
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        if (clients->items[i].fd != -1 && clients->items[i].serial == serial) {
            return &clients->items[i];
        }
    }
    return NULL;
}
