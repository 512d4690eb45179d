/*
 * The clock and the disks of one node, preloaded into all its programs: somebody sets the wall
 * clock, and syncs are slow or fail. The file that HARDWARE names says how, from moment to moment
 * (hardware.py). Nobody can set the boot clock, but it is always a little fast or slow.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#define SECOND_NS 1000000000LL
#define MILLION   1000000LL

struct hardware {
    _Atomic int64_t clock_ahead_ns;
    _Atomic int64_t sync_ns;
    _Atomic int64_t sync_errno; /* 0: a sync succeeds. */
    _Atomic int64_t fast_ppm;   /* Of the boot clock. It never changes. */
};

static struct hardware as_it_is;
static struct hardware *hardware = &as_it_is;

__attribute__((constructor)) static void find_hardware(void)
{
    const char *path = getenv("HARDWARE");
    const int fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    void *map = fd != -1 ? mmap(NULL, sizeof *hardware, PROT_READ, MAP_SHARED, fd, 0) : MAP_FAILED;

    if (map == MAP_FAILED) {
        abort(); /* A drill would believe that it had set a clock. */
    }
    (void)close(fd);
    hardware = map;
}

/* Rounds up, so that no timer ends early. */
static struct timespec scaled(struct timespec span, int64_t times, int64_t by)
{
    const int64_t old = span.tv_sec * SECOND_NS + span.tv_nsec;
    const int64_t ns = old / by * times + (old % by * times + by - 1) / by;

    return (struct timespec){.tv_sec = ns / SECOND_NS, .tv_nsec = ns % SECOND_NS};
}

/* Only the guard sets timers to an absolute time, and it means the boot clock. */
static struct itimerspec for_kernel(struct itimerspec when, int is_absolute)
{
    if (is_absolute != 0) {
        when.it_value = scaled(when.it_value, MILLION, MILLION + hardware->fast_ppm);
    }
    return when;
}

int timerfd_settime(int fd, int flags, const struct itimerspec *when, struct itimerspec *old)
{
    const struct itimerspec real = for_kernel(*when, flags & TFD_TIMER_ABSTIME);

    return (int)syscall(SYS_timerfd_settime, fd, flags, &real, old);
}

int timer_settime(
    timer_t timer, int flags, const struct itimerspec *restrict when,
    struct itimerspec *restrict old)
{
    const struct itimerspec real = for_kernel(*when, flags & TIMER_ABSTIME);
    const union {
        void *address;
        int (*call)(timer_t, int, const struct itimerspec *, struct itimerspec *);
    } next = {.address = dlsym(RTLD_NEXT, "timer_settime")};

    return next.call(timer, flags, &real, old);
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
    const int rc = (int)syscall(SYS_clock_gettime, clock, now);

    if (rc == 0 && clock == CLOCK_BOOTTIME) {
        *now = scaled(*now, MILLION + hardware->fast_ppm, MILLION);
    }
    if (rc == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) {
        const int64_t ns = now->tv_sec * SECOND_NS + now->tv_nsec + hardware->clock_ahead_ns;

        now->tv_sec = ns / SECOND_NS;
        now->tv_nsec = ns % SECOND_NS;
    }
    return rc;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone)
{
    struct timespec exact;
    const int rc = clock_gettime(CLOCK_REALTIME, &exact);

    (void)zone; /* Obsolete, and always NULL. */
    now->tv_sec = exact.tv_sec;
    now->tv_usec = exact.tv_nsec / 1000;
    return rc;
}

time_t time(time_t *result)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (result != NULL) {
        *result = now.tv_sec;
    }
    return now.tv_sec;
}

static int sync_slowly(long call, int fd)
{
    const int64_t ns = hardware->sync_ns;
    const struct timespec pause = {.tv_sec = ns / SECOND_NS, .tv_nsec = ns % SECOND_NS};

    if (ns > 0) {
        (void)nanosleep(&pause, NULL);
    }
    if (hardware->sync_errno != 0) {
        errno = (int)hardware->sync_errno;
        return -1;
    }
    return (int)syscall(call, fd);
}

int fsync(int fd)
{
    return sync_slowly(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    return sync_slowly(SYS_fdatasync, fd);
}
