#include "cli/kit/daemon_sys.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "base/words.h"
#include "cli/kit/await.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/member.h"
#include "cli/told_findings.h"
#include "conf/env.h"
#include "pgctl/os/proc_sys.h"

#define PATIENCE_MS   30000
#define SIGNAL_MS     10000
#define POLL_MS       250
#define VARIABLES_MAX 4096
#define SEE_LOG       "; see its log: journalctl -u " PRODUCT_NAME

/* --- The process --- */

/* A number of /proc/PID/status, such as that after "\nPPid:"; 0 if the process is gone. */
static uint64_t read_status(pid_t pid, const char *label, int base)
{
    char status[16384];
    const char *at;
    struct err gone;

    if (file_read(DIRS_PATH("/proc/%d/status", (int)pid), status, sizeof status, NULL, &gone) !=
        STATUS_OK) {
        return 0;
    }
    at = strstr(status, label);
    return at == NULL ? 0 : strtoull(at + strlen(label), NULL, base);
}

static bool is_daemon(pid_t pid, const struct stat *lock)
{
    bool has_lock = false;
    char name[32];
    struct err gone;
    DIR *files;

    if (file_read(DIRS_PATH("/proc/%d/comm", (int)pid), name, sizeof name, NULL, &gone) !=
            STATUS_OK ||
        !text_equal(name, PRODUCT_NAME "\n")) {
        return false;
    }
    files = opendir(DIRS_PATH("/proc/%d/fd", (int)pid));
    if (files == NULL) {
        return false;
    }
    for (const struct dirent *at = file_next_entry(files); at != NULL && !has_lock;
         at = file_next_entry(files)) {
        struct stat info;

        has_lock = fstatat(dirfd(files), at->d_name, &info, 0) == 0 &&
                   info.st_dev == lock->st_dev && info.st_ino == lock->st_ino;
    }
    (void)closedir(files);
    return has_lock;
}

/* 0: none is to be seen. A child has the files of the daemon until it runs its program. */
static pid_t find_pid(const char *store_dir)
{
    struct stat lock;
    pid_t found = 0;
    DIR *all;

    if (stat(DIRS_PATH("%s/owner.lock", store_dir), &lock) != 0) {
        return 0;
    }
    all = opendir("/proc");
    if (all == NULL) {
        return 0;
    }
    for (const struct dirent *at = file_next_entry(all); at != NULL && found == 0;
         at = file_next_entry(all)) {
        const pid_t pid = (pid_t)strtol(at->d_name, NULL, 10);

        if (pid > 0 && is_daemon(pid, &lock) &&
            !is_daemon((pid_t)read_status(pid, "\nPPid:", 10), &lock)) {
            found = pid;
        }
    }
    (void)closedir(all);
    return found;
}

static enum status read_environment(struct own_daemon *daemon, struct err *err)
{
    static char bytes[(size_t)2 << 20];
    static const char *variables[VARIABLES_MAX + 1];
    size_t length = 0;
    size_t count = 0;

    if (file_read(
            DIRS_PATH("/proc/%d/environ", (int)daemon->pid), bytes, sizeof bytes, &length, err) !=
        STATUS_OK) {
        return err->status;
    }
    for (size_t at = 0; at < length; at += strlen(&bytes[at]) + 1) {
        if (count == VARIABLES_MAX) {
            return ERR(
                err, FULL, "the daemon has more than %d environment variables", VARIABLES_MAX);
        }
        variables[count++] = &bytes[at];
    }
    variables[count] = NULL;
    daemon->environment = variables;
    return STATUS_OK;
}

/* The lock is on the directory, because each change replaces the file. */
static enum status lock_settings(const char *path, struct err *err)
{
    char real[DIRS_PATH_SIZE];
    char dir[DIRS_PATH_SIZE];
    int fd;

    dirs_resolve(path, real);
    dirs_find_parent(real, dir);
    fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd == -1) {
        return ERR(err, IO, "could not open \"%s\": %s", dir, strerror(errno));
    }
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        (void)close(fd);
        return ERR(
            err, REFUSED,
            "another command is changing the settings in \"%s\"; wait for it, or stop it", dir);
    }
    return STATUS_OK;
}

enum status own_daemon_find(struct ctl *ctl, struct own_daemon *daemon, struct err *err)
{
    *daemon = (struct own_daemon){
        .ctl = ctl, .path = ctl->settings.path, .environment = this_node_environment()};
    if (conf_gather(&ctl->tree, daemon->path, daemon->environment, &daemon->root, err) !=
        STATUS_OK) {
        return err->status;
    }
    daemon->store_dir = node_text(tree_get(daemon->root, "raft.data_dir"));
    if (daemon->path == NULL || daemon->store_dir == NULL) {
        return ERR(
            err, INVALID,
            "this command requires a node's settings file, including raft.data_dir; run it on a "
            "node with sudo, or specify the file with -c");
    }
    if (lock_settings(daemon->path, err) != STATUS_OK) {
        return err->status;
    }
    daemon->pid = find_pid(daemon->store_dir);
    if (daemon->pid == 0 && this_node_runs(daemon->store_dir)) {
        return ERR(
            err, REFUSED,
            "a daemon is using \"%s\", but this user cannot see its process; use sudo. In a "
            "container, change its environment variables instead",
            daemon->store_dir);
    }
    if (daemon->pid != 0 && read_environment(daemon, err) != STATUS_OK) {
        return err->status;
    }
    return conf_gather(&ctl->tree, daemon->path, daemon->environment, &daemon->root, err);
}

enum status own_daemon_check_variables(
    const struct own_daemon *daemon, const char *key, struct err *err)
{
    for (const char *const *at = daemon->environment; *at != NULL; at++) {
        const struct env_variable variable = env_split(*at);
        char path[TREE_PATH_MAX];

        if (variable.prefix == ENV_PREFIX_NONE || variable.value[0] == '\0' ||
            env_find(&variable, path) == NULL) {
            continue;
        }
        if (text_equal(path, key) || text_starts_with(path, DIRS_PATH("%s.", key)) ||
            text_equal(path, DIRS_PATH("%s" ENV_FILE_KEY, key)) ||
            text_equal(key, DIRS_PATH("%s" ENV_FILE_KEY, path))) {
            return ERR(
                err, REFUSED,
                "%s comes from the daemon's environment variable %s, which overrides the settings "
                "file; change or remove that variable",
                path, variable.name);
        }
    }
    return STATUS_OK;
}

bool own_daemon_may_set_addresses(const struct own_daemon *daemon)
{
    return (read_status(daemon->pid, "\nCapPrm:", 16) & ((uint64_t)1 << CAP_NET_ADMIN)) != 0;
}

bool own_daemon_is_service(const struct own_daemon *daemon)
{
    const char *const show[] = {"systemctl",          "show",       "--value",
                                "--property=MainPID", PRODUCT_NAME, NULL};
    char output[256];

    return geteuid() == 0 && run_program(show, output, sizeof output) == 0 &&
           text_equal(output, DIRS_PATH("%d\n", (int)daemon->pid));
}

/* --- New settings --- */

enum outcome {
    OUTCOME_TAKEN,
    OUTCOME_WAITS, /* A key needs a new daemon. */
    OUTCOME_REFUSED,
    OUTCOME_UNHEARD, /* The API does not answer, or does not let us in. */
};

static enum outcome need_new_daemon(struct err *err)
{
    (void)ERR(err, REFUSED, "the daemon did not restart" SEE_LOG);
    return OUTCOME_WAITS;
}

/* The change stays, because a node whose disk hangs may need it most. Such an answer names no key
 * that needs a new daemon, so the findings must tell that. */
static enum outcome judge_without_verdict(const struct own_daemon *daemon, struct err *err)
{
    struct ctl *ctl = daemon->ctl;
    struct node *cluster = NULL;
    const struct node *self;

    if (ctl_get_at(ctl, ctl->settings.own_url, "/cluster", &cluster, NULL, err) != STATUS_OK) {
        return OUTCOME_UNHEARD;
    }
    self = member_find(cluster, node_text(tree_get(daemon->root, "name")));
    if (self != NULL && told_has(cluster, self, FINDING_DAEMON_NEEDS_RESTART)) {
        return need_new_daemon(err);
    }
    (void)printf("Warning: " WORDS_RELOAD_NO_VERDICT
                 " See the daemon's log for details. If they are rejected later, `" CTL_NAME
                 " list` shows it.\n");
    return OUTCOME_TAKEN;
}

static enum outcome judge(
    const struct own_daemon *daemon, struct client_answer *answer, struct err *err)
{
    const char *words = ctl_answer_text(answer);

    if (answer->code != 202) {
        (void)ERR(err, REFUSED, "the daemon did not reload: %ld, %s", answer->code, words);
        return OUTCOME_UNHEARD;
    }
    if (ctl_answer_code(answer) == ANSWER_RELOAD_FAILED) {
        (void)fprintf(stderr, "%s\n", words);
        (void)ERR(err, REFUSED, "the daemon rejected the settings");
        return OUTCOME_REFUSED;
    }
    if (strstr(words, WORDS_RELOAD_WAITS) != NULL) {
        return need_new_daemon(err);
    }
    if (ctl_answer_code(answer) == ANSWER_UNKNOWN) {
        return judge_without_verdict(daemon, err);
    }
    if (ctl_answer_code(answer) == ANSWER_RELOAD_IN_PART) {
        (void)printf("Warning: %s\n", words);
    }
    return OUTCOME_TAKEN;
}

static enum outcome reload(const struct own_daemon *daemon, struct err *err)
{
    const struct ctl *ctl = daemon->ctl;
    const struct client_request request = {
        .method = "POST",
        .url = DIRS_PATH("%s/reload", ctl->settings.own_url),
        .body = "{\"wait_for_postgresql\": true}",
        .cluster = node_text(tree_get(daemon->root, "scope")),
        .member = node_text(tree_get(daemon->root, "name")),
        .timeout_ms = CTL_ACTION_MS,
    };
    struct client_answer answer = {0};
    enum outcome outcome = OUTCOME_UNHEARD;

    if (client_call(ctl->client, &request, &answer, err) == STATUS_OK) {
        outcome = judge(daemon, &answer, err);
    }
    client_answer_deinit(&answer);
    return outcome;
}

static enum status renew_client(const struct own_daemon *daemon, struct err *err)
{
    struct ctl *ctl = daemon->ctl;
    struct client_settings settings;
    struct client *client = NULL;
    struct node *root = NULL;

    if (conf_gather(&ctl->tree, daemon->path, daemon->environment, &root, err) != STATUS_OK ||
        settings_take(&ctl->tree, root, NULL, &ctl->settings, &ctl->nodes, err) != STATUS_OK) {
        return err->status;
    }
    settings = settings_of_client(&ctl->settings);
    if (client_create(&settings, &client, err) != STATUS_OK) {
        return err->status;
    }
    client_destroy(ctl->client);
    ctl->client = client;
    return STATUS_OK;
}

/* It waits for a daemon that is starting, which would miss the signal or die of it. */
static enum status send_signal(struct own_daemon *daemon, int number, struct err *err)
{
    struct await await = await_begin(NULL, SIGNAL_MS, POLL_MS);

    do {
        daemon->pid = find_pid(daemon->store_dir);
        if (daemon->pid != 0 && !proc_lacks_handler(daemon->pid, number) &&
            proc_signal(daemon->pid, number)) {
            return STATUS_OK;
        }
    } while (await_more(&await));
    return ERR(err, IO, "no daemon is running on this machine to apply the settings" SEE_LOG);
}

/* 0 if it does not answer. */
static uint64_t count_peers(struct ctl *ctl)
{
    struct node *state = NULL;
    struct err silent;

    if (ctl_get_at(ctl, ctl->settings.own_url, "/state", &state, NULL, &silent) != STATUS_OK) {
        return 0;
    }
    return member_number(tree_child(state, "raft"), "peers_up");
}

static enum status replace(struct own_daemon *daemon, uint64_t peers, struct err *err)
{
    struct await await = await_begin(daemon->ctl, PATIENCE_MS, POLL_MS);
    enum outcome outcome = OUTCOME_WAITS;

    if (send_signal(daemon, SIGUSR2, err) != STATUS_OK) {
        return err->status;
    }
    daemon->was_replaced = true;
    while (outcome != OUTCOME_TAKEN) {
        if (outcome == OUTCOME_REFUSED || !await_more(&await)) {
            return err->status;
        }
        if (read_status(daemon->pid, "\nVmSize:", 10) == 0) {
            return ERR(err, IO, "the new daemon exited" SEE_LOG);
        }
        outcome = reload(daemon, err);
    }
    while (count_peers(daemon->ctl) < peers) {
        if (!await_more(&await)) {
            return ERR(err, TIMEOUT, "the new daemon reaches fewer nodes than the old one" SEE_LOG);
        }
    }
    (void)printf("A new daemon is running on this node.\n");
    return STATUS_OK;
}

/* The daemon may still have a login that neither the file nor this process knows any more. */
static enum outcome reload_by_signal(struct own_daemon *daemon, struct err *err)
{
    enum outcome outcome = OUTCOME_UNHEARD;
    struct await await;

    if (send_signal(daemon, SIGHUP, err) != STATUS_OK) {
        return OUTCOME_REFUSED;
    }
    await = await_begin(NULL, SIGNAL_MS, POLL_MS);
    while (outcome == OUTCOME_UNHEARD && await_more(&await)) {
        outcome = reload(daemon, err);
    }
    return outcome;
}

static enum status apply(struct own_daemon *daemon, bool replaces_unheard, struct err *err)
{
    const uint64_t peers = count_peers(daemon->ctl);
    enum outcome outcome = reload(daemon, err);

    if (renew_client(daemon, err) != STATUS_OK) {
        return err->status;
    }
    if (outcome == OUTCOME_UNHEARD) {
        outcome = reload_by_signal(daemon, err);
    }
    if (outcome == OUTCOME_WAITS || (outcome == OUTCOME_UNHEARD && replaces_unheard)) {
        return replace(daemon, peers, err);
    }
    if (outcome == OUTCOME_UNHEARD) {
        err_add_context(
            err, "no response from the daemon (if its REST API has a new address or certificate, "
                 "run `" CTL_NAME " restart-daemon`)");
    }
    return outcome == OUTCOME_TAKEN ? STATUS_OK : err->status;
}

enum status own_daemon_apply(struct own_daemon *daemon, struct err *err)
{
    return apply(daemon, false, err);
}

enum status own_daemon_take_back(struct own_daemon *daemon, struct err *err)
{
    return apply(daemon, daemon->was_replaced, err);
}
