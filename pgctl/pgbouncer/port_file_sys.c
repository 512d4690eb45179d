#include "pgctl/pgbouncer/port_file_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "pgctl/pgbouncer/names.h"

#define BEGIN     "; The watcher has closed the port, because "
#define END       "\nlisten_addr =\n"
#define FILE_SIZE (sizeof BEGIN + PORT_FILE_WHY_SIZE + sizeof END)

bool port_file_is_closed(char why[PORT_FILE_WHY_SIZE])
{
    char bytes[FILE_SIZE];
    struct err err;

    why[0] = '\0';
    if (file_read(POOLER_PORT_FILE, bytes, sizeof bytes, NULL, &err) != STATUS_OK ||
        !text_starts_with(bytes, BEGIN)) {
        return false;
    }
    bytes[strcspn(bytes, "\n")] = '\0';
    text_copy_short(why, PORT_FILE_WHY_SIZE, &bytes[strlen(BEGIN)]);
    return true;
}

enum status port_file_close(const char *why, struct err *err)
{
    char line[PORT_FILE_WHY_SIZE];
    char bytes[FILE_SIZE];
    struct text text;

    text_copy_short(line, sizeof line, why); /* A server's words must not become a setting. */
    text_init(&text, bytes, sizeof bytes);
    text_addf(&text, BEGIN "%s" END, line);
    return file_replace(POOLER_PORT_FILE, bytes, text.length, 0644, err);
}

enum status port_file_open(struct err *err)
{
    return file_replace(POOLER_PORT_FILE, "", 0, 0644, err);
}

enum status port_file_claim(struct err *err)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    const int fd = open(POOLER_LOCK_FILE, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644);

    if (fd == -1) {
        return ERR(err, IO, "could not open " POOLER_LOCK_FILE ": %s", strerror(errno));
    }
    if (fcntl(fd, F_SETLK, &lock) != 0) {
        (void)close(fd);
        return ERR(err, REFUSED, "another watcher is running on this machine");
    }
    return STATUS_OK; /* The file stays open, because that holds the lock. */
}

bool port_file_has_watcher(void)
{
    struct flock lock = {.l_type = F_RDLCK, .l_whence = SEEK_SET};
    const int fd = open(POOLER_LOCK_FILE, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    const bool is_locked = fd != -1 && fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;

    if (fd != -1) {
        (void)close(fd);
    }
    return is_locked;
}
