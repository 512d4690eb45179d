#include "cli/kit/run_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/time.h"
#include "conf/environment_sys.h"
#include "pgctl/os/proc_sys.h"

#define NOT_RUN 127
#define TICK_MS 1000
#define REAP_MS 5
#define LOOKS   30 /* Within a limit on standstill. */

enum status run_become(const char *user, struct err *err)
{
    const bool is_named = text_equal(user, RUN_POSTGRES);
    const struct passwd *found;
    struct stat info = {0};

    if (geteuid() != 0) {
        return STATUS_OK;
    }
    if (!is_named && stat(user, &info) != 0) {
        return ERR(err, NOT_FOUND, "could not find the owner of \"%s\": %s", user, strerror(errno));
    }
    found = is_named ? getpwnam(&RUN_POSTGRES[1]) : getpwuid(info.st_uid);
    if (found != NULL) {
        info = (struct stat){.st_uid = found->pw_uid, .st_gid = found->pw_gid};
    } else if (is_named) {
        return ERR(err, INVALID, "this machine has no user \"postgres\"; install PostgreSQL first");
    }
    /* libpq looks for certificates in the home directory. */
    if (info.st_uid != 0 &&
        ((found != NULL ? initgroups(found->pw_name, info.st_gid) : setgroups(0, NULL)) != 0 ||
         setgid(info.st_gid) != 0 || setuid(info.st_uid) != 0 ||
         setenv("HOME", found != NULL ? found->pw_dir : "/", 1) != 0)) {
        return ERR(err, IO, "could not switch to the owner of \"%s\": %s", user, strerror(errno));
    }
    return STATUS_OK;
}

/* --- The child --- */

/* Both processes have this memory, so it needs no room on a disk. */
struct shared {
    struct err err; /* Why the child could not begin. */
    char result[];
};

static enum status prepare(const struct run *run, int output, int errors, struct err *err)
{
    if ((run->user != NULL && run_become(run->user, err) != STATUS_OK) ||
        environment_set(run->environment, err) != STATUS_OK) {
        return err->status;
    }
    if (run->dir != NULL && chdir(run->dir) != 0) {
        return ERR(err, IO, "could not change to directory \"%s\": %s", run->dir, strerror(errno));
    }
    /* If the command is killed, pg_upgrade must not go on behind the back of the next one. A change
     * of the user would undo this setting. */
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 ||
        (run->password != NULL && setenv("PGPASSWORD", run->password, 1) != 0) ||
        (run->variable != NULL && setenv(run->variable, run->value, 1) != 0) ||
        (output != -1 && (setenv("LC_ALL", "C", 1) != 0 || dup2(output, STDOUT_FILENO) == -1 ||
                          dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO) == -1)) ||
        (errors != -1 && dup2(errors, STDERR_FILENO) == -1)) {
        return ERR(err, IO, "could not prepare a process: %s", strerror(errno));
    }
    return STATUS_OK;
}

static int be_child(const struct run *run, int output, int errors, struct shared *shared)
{
    const union {
        const char *const *given;
        char *const *taken; /* execvp() changes nothing, but does not promise it. */
    } argv = {run->argv};
    int status;

    if (prepare(run, output, errors != -1 ? errors : output, &shared->err) != STATUS_OK) {
        return EXIT_FAILURE;
    }
    if (argv.taken != NULL) {
        (void)execvp(argv.taken[0], argv.taken);
        return NOT_RUN;
    }
    status = run->work(run->argument);
    if (run->result != NULL) {
        memcpy(shared->result, run->result, run->result_size);
    }
    (void)fflush(NULL);
    return status;
}

/* --- The parent --- */

static void close_end(int *fd)
{
    if (*fd != -1) {
        (void)close(*fd);
    }
    *fd = -1;
}

/* What does not fit is read too, or the program would wait. */
static void read_ready(const struct run *run, struct pollfd *end, struct text *text)
{
    char chunk[4096];
    const ssize_t count = end->revents == 0 ? 0 : read(end->fd, chunk, sizeof chunk);

    if (count > 0) {
        text_add_bytes(text, chunk, (size_t)count);
        if (run->take != NULL && text == run->output) {
            run->take(run->argument, chunk, (size_t)count);
        }
    } else if (end->revents != 0) {
        close_end(&end->fd);
    }
}

struct patience {
    uint64_t since_ms;
    uint64_t looked_ms;
    uint32_t work;
};

static bool is_late(const struct run *run, pid_t pid, struct patience *patience)
{
    const uint64_t now_ms = clock_boot_ms();

    if (run->limits_standstill &&
        time_since(now_ms, patience->looked_ms) >= run->limit_ms / LOOKS) {
        const uint32_t work = proc_hash_work(pid);

        if (work != patience->work) {
            patience->since_ms = now_ms;
        }
        patience->work = work;
        patience->looked_ms = now_ms;
    }
    return time_since(now_ms, patience->since_ms) >= run->limit_ms;
}

/* False if the caller gives the process up. */
static bool tick(const struct run *run, pid_t pid, struct err *err)
{
    if (run->tick != NULL) {
        run->tick(run->argument);
    }
    return run->gives_up == NULL || !run->gives_up(run->argument, pid, err);
}

static int judge_end(const char *name, int how, struct err *err)
{
    if (!WIFEXITED(how)) {
        (void)ERR(err, IO, "%s was killed: %s", name, strsignal(WTERMSIG(how)));
        return RUN_FAILED;
    }
    if (WEXITSTATUS(how) == NOT_RUN) {
        (void)ERR(err, NOT_FOUND, "%s, or a program that it needs, is not installed", name);
        return RUN_MISSING;
    }
    if (WEXITSTATUS(how) != 0) {
        (void)ERR(err, REFUSED, "%s failed with status %d", name, WEXITSTATUS(how));
    }
    return WEXITSTATUS(how);
}

static int watch(const struct run *run, pid_t pid, struct pollfd ends[2], struct err *err)
{
    const char *name = run->argv != NULL ? run->argv[0] : "the process of this step";
    const uint64_t begun_ms = clock_boot_ms();
    struct patience patience = {.since_ms = begun_ms, .looked_ms = begun_ms};
    const bool polls = run->limit_ms != 0 || run->tick != NULL || run->gives_up != NULL;
    uint64_t ticked_ms = begun_ms;
    int how = 0;

    for (pid_t ended = 0; ended != pid;) {
        const bool is_open = ends[0].fd != -1 || ends[1].fd != -1;

        if (run->limit_ms != 0 && is_late(run, pid, &patience)) {
            (void)kill(pid, SIGKILL); /* One that waits for a disk does not end, so nobody waits. */
            (void)ERR(
                err, TIMEOUT, "%s timed out after %u s", name, (unsigned)(run->limit_ms / 1000));
            return RUN_TIMED_OUT;
        }
        if (time_since(clock_boot_ms(), ticked_ms) >= TICK_MS) {
            ticked_ms = clock_boot_ms();
            if (!tick(run, pid, err)) {
                (void)kill(pid, SIGKILL);
                return RUN_TIMED_OUT;
            }
        }
        ended = is_open ? 0 : waitpid(pid, &how, polls ? WNOHANG : 0);
        if (ended == -1 && errno != EINTR) {
            (void)ERR(err, IO, "could not wait for %s: %s", name, strerror(errno));
            return RUN_FAILED;
        }
        if (ended == 0 && poll(ends, 2, is_open ? TICK_MS : REAP_MS) > 0) {
            if (run->limits_standstill) {
                patience.since_ms = clock_boot_ms();
            }
            read_ready(run, &ends[0], run->output);
            read_ready(run, &ends[1], run->errors);
        }
    }
    return judge_end(name, how, err);
}

static int start_and_watch(const struct run *run, struct shared *shared, struct err *err)
{
    int output[2] = {-1, -1};
    int errors[2] = {-1, -1};
    const bool has_pipes = (run->output == NULL || pipe2(output, O_CLOEXEC) == 0) &&
                           (run->errors == NULL || pipe2(errors, O_CLOEXEC) == 0);
    struct pollfd ends[2] = {
        {output[0], POLLIN, 0},
        {errors[0], POLLIN, 0}
    };
    const pid_t pid = has_pipes ? fork() : -1;
    int status;

    if (pid == 0) {
        _exit(be_child(run, output[1], errors[1], shared));
    }
    if (pid == -1) {
        (void)ERR(err, IO, "could not start a process: %s", strerror(errno));
    }
    close_end(&output[1]);
    close_end(&errors[1]);
    status = pid == -1 ? RUN_FAILED : watch(run, pid, ends, err);
    close_end(&ends[0].fd);
    close_end(&ends[1].fd);
    return status;
}

static void do_nothing(int number)
{
    (void)number;
}

int run_process(const struct run *run, struct err *err)
{
    static const int signals[] = {SIGINT, SIGQUIT, SIGHUP, SIGTERM};
    const struct sigaction action = {.sa_handler = do_nothing};
    struct sigaction before[ARRAY_SIZE(signals)];
    const size_t size = sizeof(struct shared) + run->result_size;
    struct shared *shared =
        mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    int status;

    if (shared == MAP_FAILED) {
        (void)ERR(err, FULL, "out of memory");
        return RUN_FAILED;
    }
    (void)fflush(NULL); /* Or both processes print it. */
    /* A program inherits what is ignored, but no handler. What nohup ignores stays so. */
    for (size_t i = 0; i < ARRAY_SIZE(signals); i++) {
        (void)sigaction(signals[i], NULL, &before[i]);
        if (run->outlives_signals && before[i].sa_handler != SIG_IGN) {
            (void)sigaction(signals[i], &action, NULL);
        }
    }
    status = start_and_watch(run, shared, err);
    for (size_t i = 0; i < ARRAY_SIZE(signals); i++) {
        (void)sigaction(signals[i], &before[i], NULL);
    }
    if (shared->err.status != STATUS_OK) {
        (void)ERR(err, IO, "%.*s", (int)sizeof err->text - 1, shared->err.text);
        status = RUN_FAILED;
    } else if (status == 0 && run->result != NULL) {
        memcpy(run->result, shared->result, run->result_size);
    }
    (void)munmap(shared, size);
    return status;
}

int run_program(const char *const arguments[], char *output, size_t size)
{
    struct text text;
    struct err err;
    int status;

    text_init(&text, output, size);
    status = run_process(
        &(struct run){.argv = arguments, .limit_ms = RUN_SHORT_MS, .output = &text}, &err);
    if (status == RUN_TIMED_OUT || status == RUN_FAILED) {
        text_addf(&text, "%s\n", err.text);
    }
    return status < 0 ? -1 : status;
}

void run_become_owner(const char *path)
{
    struct err err;

    if (run_become(path, &err) == STATUS_IO) {
        (void)fprintf(stderr, "Error: %s\n", err.text);
        exit(EXIT_FAILURE);
    }
}
