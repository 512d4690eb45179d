/*
 * cli/kit/place_sys.h - puts the settings of a node on this machine, and starts its daemon.
 */
#ifndef PGBATON_CLI_KIT_PLACE_SYS_H
#define PGBATON_CLI_KIT_PLACE_SYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/status.h"

#define PLACE_PATH_SIZE 1024

/* The user that the daemon and PostgreSQL run as. */
struct place_user {
    uid_t uid;
    gid_t gid;
    char home[PLACE_PATH_SIZE];
};

/* NOT_FOUND if there is none, because PostgreSQL is not installed. INVALID if this process is
 * neither root nor that user. */
MUST_CHECK enum status place_find_user(struct place_user *user, struct err *err);

/* An address of IPv4 or IPv6, as the system prints it. INVALID if it is neither, or if other
 * machines cannot reach it. */
MUST_CHECK enum status place_read_address(
    const char *text, char *address, size_t size, struct err *err);

/* The address of a host, as the system prints it. One that other machines reach goes first, and
 * then one of IPv4, so that all machines choose alike. False if nobody knows the host. */
MUST_CHECK bool place_find_address(const char *host, char *address, size_t size);

/* True if an interface of this machine has the address. */
bool place_is_here(const char *address);

/* The first address at which other machines may know this one; "" if there is none. */
void place_own_address(char *address, size_t size);

/* The name of the interface that has the address; "eth0" if none has it. */
void place_interface_of(const char *address, char *name, size_t size);

/* True if an interface of this machine is in the network of the address, so that it can get it. */
bool place_is_near(const char *address);

/* True if a machine in the network answers at this address. */
bool place_is_elsewhere(const char *address);

/* Connects to a port and hangs up. Returns 0 or the errno; ETIMEDOUT after `wait_ms`. */
int place_knock(const char *address, uint16_t port, int wait_ms);

/* True if the directory does not exist or is empty. */
bool place_is_empty(const char *dir);

/* Whether the directory exists and this user may write there. Root may write anywhere, so it asks
 * in the place of the user. */
bool place_can_write(const char *dir, const struct place_user *user);

/* Gives the directory to the user if it is root's, empty, and closed to the user. Anything else
 * stays as it is, even a link to such a directory. */
MUST_CHECK enum status place_take_if_empty(
    const char *dir, const struct place_user *user, struct err *err);

/* Makes the directories of `path` that are missing, for the user. REFUSED if it may not write to
 * the last one. */
MUST_CHECK enum status place_make_dirs(
    const char *path, const struct place_user *user, struct err *err);

/* Fails unless the settings are a regular file that can keep the key of an authority secret. */
MUST_CHECK enum status place_check_private(const char *path, struct err *err);

/* Writes and syncs a file that does not exist yet. Only root gives it to that user and group. */
MUST_CHECK enum status place_create(
    const char *path, const char *text, uid_t uid, gid_t gid, mode_t mode, struct err *err);

/*
 * Writes a new file that only the user can read. A file with these bytes may be there already. If
 * it has others, it stays as it is, and the status is REFUSED. `check` looks at the file before it
 * gets its name. NULL: nobody does.
 */
typedef enum status place_check(const char *path, struct err *err);
MUST_CHECK enum status place_file(
    const char *path, const char *text, const struct place_user *user, place_check *check,
    struct err *err);

/* The same, but the file takes the place of one that is there. */
MUST_CHECK enum status place_replace(
    const char *path, const char *text, const struct place_user *user, struct err *err);

/* Lets the service set the addresses of `vip`, for which it needs a right that it does not have
 * otherwise. Nothing happens on a machine without systemd. */
MUST_CHECK enum status place_allow_vip(struct err *err);

/* Takes that right away again. */
MUST_CHECK enum status place_forbid_vip(struct err *err);

/* Lets the service stop before the network volumes are unmounted, and so start after they are
 * mounted. The unit itself does not, because each boot would wait for a volume that is unreachable.
 * Nothing happens on a machine without systemd. */
MUST_CHECK enum status place_keep_volumes(struct err *err);

/* Takes that order away again. */
MUST_CHECK enum status place_forget_volumes(struct err *err);

/* Stops a service, also for the next start of the machine. NOT_FOUND as below. */
MUST_CHECK enum status place_stop(const char *service, struct err *err);

/* Starts the service, now and with the machine. It does not wait until it runs. NOT_FOUND if there
 * is no systemd. */
MUST_CHECK enum status place_start(struct err *err);

#endif
