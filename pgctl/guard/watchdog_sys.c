#include "pgctl/guard/watchdog_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/watchdog.h>
#include <stdalign.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/log.h"
#include "base/text.h"

#define MISC_MAJOR 10 /* Of /dev/watchdog, which is another name for the first watchdog. */

void watchdog_make_shelf(int shelf[2])
{
    const int rc = socketpair(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, shelf);

    ASSERT(rc == 0);
}

void watchdog_init(struct watchdog *watchdog, const int shelf[2])
{
    *watchdog = (struct watchdog){
        .fd = -1, .shelf = {shelf[0], shelf[1]}
    };
}

/* A message that has one descriptor. */
struct parcel {
    char byte;
    struct iovec data;
    alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
    struct msghdr message;
};

static void make_parcel(struct parcel *parcel)
{
    *parcel = (struct parcel){
        .data = {.iov_base = &parcel->byte, .iov_len = 1}
    };
    parcel->message = (struct msghdr){
        .msg_iov = &parcel->data,
        .msg_iovlen = 1,
        .msg_control = parcel->control,
        .msg_controllen = sizeof parcel->control,
    };
}

static void put_on_shelf(const struct watchdog *watchdog)
{
    struct parcel parcel;
    struct cmsghdr *head;

    make_parcel(&parcel);
    head = CMSG_FIRSTHDR(&parcel.message);
    ASSERT(head != NULL); /* There is room for one. */
    head->cmsg_len = CMSG_LEN(sizeof watchdog->fd);
    head->cmsg_level = SOL_SOCKET;
    head->cmsg_type = SCM_RIGHTS;
    memcpy(CMSG_DATA(head), &watchdog->fd, sizeof watchdog->fd);
    if (sendmsg(watchdog->shelf[0], &parcel.message, 0) == -1) {
        log_warning("watchdog: could not share it with the reaper: %s", strerror(errno));
    }
}

static void take_off_shelf(const struct watchdog *watchdog)
{
    struct parcel parcel;
    int fd;

    make_parcel(&parcel);
    if (recvmsg(watchdog->shelf[1], &parcel.message, MSG_CMSG_CLOEXEC) == 1 &&
        parcel.message.msg_controllen >= CMSG_LEN(sizeof fd)) {
        memcpy(&fd, CMSG_DATA(CMSG_FIRSTHDR(&parcel.message)), sizeof fd);
        (void)close(fd);
    }
}

PRINTF(2, 3) static void note(struct watchdog *watchdog, const char *format, ...)
{
    char before[GUARD_TEXT_MAX];
    struct text text;
    va_list args;

    memcpy(before, watchdog->text, sizeof before);
    text_init(&text, watchdog->text, sizeof watchdog->text);
    va_start(args, format);
    text_addv(&text, format, args);
    va_end(args);
    /* It is opened again and again while it fails; once is enough for the log. */
    if (!text_equal(before, watchdog->text)) {
        log_warning("watchdog: %s", watchdog->text);
    }
}

static void set_timeout_testing(struct watchdog *watchdog)
{
    char line[32];
    const int length = snprintf(line, sizeof line, "Ctimeout=%u\n", watchdog->wanted.timeout_s);

    if (write(watchdog->fd, line, (size_t)length) != length) {
        note(watchdog, "could not set the timeout: %s", strerror(errno));
        return;
    }
    watchdog->timeout_s = watchdog->wanted.timeout_s;
}

static void set_timeout_device(struct watchdog *watchdog)
{
    int seconds = (int)watchdog->wanted.timeout_s;

    if (ioctl(watchdog->fd, WDIOC_SETTIMEOUT, &seconds) == -1) {
        note(watchdog, "could not set the timeout: %s", strerror(errno));
    }
    /* Devices round, and some have one timeout only: what counts is what they say. */
    if (ioctl(watchdog->fd, WDIOC_GETTIMEOUT, &seconds) == -1 || seconds < 0) {
        note(watchdog, "could not read the timeout: %s", strerror(errno));
        seconds = 0;
    }
    watchdog->timeout_s = (uint32_t)seconds;
}

static void set_timeout(struct watchdog *watchdog)
{
    watchdog->timeout_s = 0;
    watchdog->asked_s = watchdog->wanted.timeout_s;
    if (watchdog->wanted.driver == GUARD_WATCHDOG_TESTING) {
        set_timeout_testing(watchdog);
    } else {
        set_timeout_device(watchdog);
    }
}

/* True if the kernel says that the device has `nowayout`. Not every kernel tells it. Whether the
 * device knows the magic "V" does not matter: one that does not is stopped by every close. */
static bool has_no_way_out(const struct watchdog *watchdog)
{
    char path[64] = "/sys/class/watchdog/watchdog0/nowayout";
    struct stat device;
    char value = '0';
    int fd;

    if (stat(watchdog->wanted.device, &device) == -1 || !S_ISCHR(device.st_mode)) {
        return false;
    }
    if (major(device.st_rdev) != MISC_MAJOR) {
        (void)snprintf(
            path, sizeof path, "/sys/dev/char/%u:%u/nowayout", major(device.st_rdev),
            minor(device.st_rdev));
    }
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd != -1) {
        (void)!read(fd, &value, 1);
        (void)close(fd);
    }
    return value == '1';
}

static void note_no_way_out(struct watchdog *watchdog, const char *result)
{
    note(watchdog, "it cannot be stopped, so %s; load its driver with nowayout=0", result);
}

/* Whether the device acts in time. A timeout it did not tell does not count as one. */
static bool is_quick_enough(const struct watchdog *watchdog)
{
    return watchdog->timeout_s > 0 && watchdog->timeout_s <= watchdog->wanted.timeout_s;
}

static bool refuses_to_stop(const struct watchdog *watchdog)
{
    int options = WDIOS_DISABLECARD;

    return watchdog->wanted.driver == GUARD_WATCHDOG_DEFAULT &&
           ioctl(watchdog->fd, WDIOC_SETOPTIONS, &options) == -1 && errno == EBUSY;
}

static void keep(struct watchdog *watchdog)
{
    watchdog->is_kept = true;
    if (write(watchdog->fd, "1", 1) != 1) {
        note(watchdog, "could not feed it: %s", strerror(errno));
    } else {
        note_no_way_out(
            watchdog, "the guard keeps feeding it, and the machine resets if the guard exits");
    }
}

/* Closes without having become of use, or not being so any more. */
static void disarm(struct watchdog *watchdog)
{
    if (watchdog->is_kept || refuses_to_stop(watchdog)) {
        keep(watchdog);
        return;
    }
    if (write(watchdog->fd, "V", 1) != 1) {
        log_error("watchdog: could not disarm it: %s", strerror(errno));
    }
    take_off_shelf(watchdog);
    (void)close(watchdog->fd);
    watchdog->fd = -1;
    watchdog->timeout_s = 0;
}

static bool open_device(struct watchdog *watchdog)
{
    watchdog->state = GUARD_WATCHDOG_IS_FAILED;
    if (watchdog->wanted.mode != GUARD_WATCHDOG_REQUIRED && has_no_way_out(watchdog)) {
        note_no_way_out(watchdog, "it is not used");
        return false;
    }
    /* O_NONBLOCK for the FIFO: without a reader it is not usable, rather than worth a wait. */
    watchdog->fd = open(watchdog->wanted.device, O_WRONLY | O_CLOEXEC | O_NONBLOCK);
    if (watchdog->fd == -1) {
        note(watchdog, "could not open \"%.128s\": %s", watchdog->wanted.device, strerror(errno));
        return false;
    }
    put_on_shelf(watchdog);
    watchdog->text[0] = '\0';
    watchdog->state = GUARD_WATCHDOG_IS_ARMED;
    return true;
}

bool watchdog_open(struct watchdog *watchdog)
{
    const bool required = watchdog->wanted.mode == GUARD_WATCHDOG_REQUIRED;
    const bool was_open = watchdog->fd != -1;

    if (watchdog->wanted.mode == GUARD_WATCHDOG_OFF) {
        return true;
    }
    if (!was_open && !open_device(watchdog)) {
        return !required;
    }
    if (!was_open || watchdog->asked_s != watchdog->wanted.timeout_s) {
        set_timeout(watchdog);
    }
    if (!is_quick_enough(watchdog)) {
        note(
            watchdog, "its timeout is %u seconds instead of the requested %u", watchdog->timeout_s,
            watchdog->wanted.timeout_s);
        if (required) {
            watchdog->state = GUARD_WATCHDOG_IS_FAILED;
            if (!was_open) {
                disarm(watchdog); /* Nothing depends on it yet. */
            }
            return false;
        }
    }
    return watchdog->state == GUARD_WATCHDOG_IS_ARMED || !required;
}

void watchdog_feed(struct watchdog *watchdog)
{
    if (watchdog->wanted.mode == GUARD_WATCHDOG_OFF) {
        return;
    }
    /* A failure is in the status; the daemon decides what becomes of a running primary. */
    (void)!watchdog_open(watchdog);
    if (watchdog->fd == -1) {
        return;
    }
    watchdog->is_kept = false;
    if (write(watchdog->fd, "1", 1) != 1) {
        watchdog->state = GUARD_WATCHDOG_IS_FAILED;
        note(watchdog, "could not feed it: %s", strerror(errno));
    } else if (is_quick_enough(watchdog) || watchdog->wanted.mode != GUARD_WATCHDOG_REQUIRED) {
        watchdog->state = GUARD_WATCHDOG_IS_ARMED;
    }
}

void watchdog_close(struct watchdog *watchdog)
{
    if (watchdog->fd == -1) {
        return;
    }
    disarm(watchdog);
    if (!watchdog->is_kept) {
        watchdog->state = GUARD_WATCHDOG_IS_OFF;
        watchdog->text[0] = '\0';
    }
}

void watchdog_configure(struct watchdog *watchdog, const struct guard_watchdog *wanted)
{
    const bool other = wanted->driver != watchdog->wanted.driver ||
                       !text_equal(wanted->device, watchdog->wanted.device);

    if (wanted->mode == GUARD_WATCHDOG_OFF || other) {
        watchdog_close(watchdog);
        if (!watchdog->is_kept) {
            watchdog->state = GUARD_WATCHDOG_IS_OFF;
            watchdog->text[0] = '\0';
        }
    }
    watchdog->wanted = *wanted;
}
