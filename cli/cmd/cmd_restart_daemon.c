/*
 * Replaces the daemon of this node while PostgreSQL runs on. A daemon that is asked to end stops
 * its server, so this one is asked to become the next one (daemon/replace_sys.h). If it cannot, or
 * if the unit has changed, it is killed, and systemd starts the next. Everything that could keep
 * the next one from starting is checked first: without a daemon the guard fences a primary.
 */
#include <stdio.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/revision.h"
#include "base/text.h"
#include "base/time.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/await.h"
#include "cli/kit/digest_gnutls.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/unit_sys.h"
#include "cli/member.h"

#define OUTPUT_SIZE 4096
#define UNIT_SIZE   ((size_t)1 << 20)
#define PATIENCE_MS 30000
#define ANSWER_MS   5000
#define POLL_MS     100

#define NOTE "/run/" PRODUCT_NAME "-unit/sha256" /* In the RuntimeDirectory of the unit. */

/* Lines of "Name=value". The kill ends only the daemon, and the next one follows, if the service
 * has these. */
#define RUNS       "ActiveState=active\n"
#define RESTARTS   "Restart=always\n"
#define KEEPS_REST "KillMode=process\n"

/* What daemon/replace_sys.c tells systemd. */
#define OFFERS    "StatusText=running since "
#define REPLACING "StatusText=replacing "
#define GOES_ON   "; not replaced at "

enum outcome {
    REPLACED,
    REFUSED,
    NO_ANSWER,
    NONE_RUNS,
};

static bool show_service(char output[OUTPUT_SIZE])
{
    const char *const show[] = {
        "systemctl", "show", "--property=MainPID,ActiveState,Restart,KillMode,StatusText",
        PRODUCT_NAME, NULL};

    return run_program(show, output, OUTPUT_SIZE) == 0;
}

static int check_service(const char *service)
{
    if (strstr(service, RUNS) == NULL) {
        return ctl_error(
            "the " PRODUCT_NAME
            " service is not running on this machine; start it with `systemctl start " PRODUCT_NAME
            "`");
    }
    if (strstr(service, RESTARTS) == NULL || strstr(service, KEEPS_REST) == NULL) {
        return ctl_error("PostgreSQL would stop together with the daemon; set Restart=always and "
                         "KillMode=process for the " PRODUCT_NAME
                         " service, as in the packaged unit");
    }
    return CTL_OK;
}

static int check_settings(const char *path)
{
    const char *const validate[] = {PRODUCT_NAME, "--validate-config", path, NULL};
    char output[OUTPUT_SIZE];

    if (path == NULL) {
        return ctl_error("this command requires the daemon's settings file; specify it with -c");
    }
    if (run_program(validate, output, sizeof output) != 0) {
        (void)fputs(output, stderr);
        return ctl_error(
            "the daemon was not restarted, because a new one might fail to start; fix the errors "
            "that `" PRODUCT_NAME " --validate-config %s` reports",
            path);
    }
    return CTL_OK;
}

/*
 * A rolling upgrade works only from the previous release. The running daemon cannot know the rule
 * of the next one, so it is applied here. A silent member does not count, or one that never returns
 * would block every upgrade. Nor may a daemon that hangs block its own replacement.
 */
static int check_versions(struct ctl *ctl)
{
    struct node *state = NULL;
    struct err err;

    if (ctl_get(ctl, "/state", &state, NULL, &err) != STATUS_OK) {
        (void)fprintf(stderr, "Could not check the versions of the members: %s\n", err.text);
        return CTL_OK;
    }
    if (text_starts_with(member_field(state, "version"), PRODUCT_VERSION)) {
        return CTL_OK; /* This is not an upgrade. */
    }
    for (const struct node *at = member_first(state, "members"); at != NULL; at = at->next) {
        if (member_flag(at, "fresh") && product_is_too_old(member_field(at, "version"))) {
            return ctl_error(
                "the daemon was not restarted, because member %s runs " PRODUCT_NAME
                " %s, and a rolling upgrade to " PRODUCT_VERSION
                " requires " PRODUCT_PREVIOUS_VERSION
                " or later. Either install " PRODUCT_PREVIOUS_VERSION
                " on all nodes first, including this one, or stop the service on all older nodes, "
                "and then start it there with " PRODUCT_VERSION,
                member_field(at, "name"), member_field(at, "version"));
        }
    }
    return CTL_OK;
}

/*
 * Hashes what systemd would give to a new process, in the form of a line of sha256sum. The
 * service's own user makes the note, so a file that only root may read gives two hashes that
 * differ.
 */
static bool hash_unit(char hash[OUTPUT_SIZE])
{
    static char bytes[UNIT_SIZE];
    struct text unit;
    struct text line;

    text_init(&unit, bytes, sizeof bytes);
    text_init(&line, hash, OUTPUT_SIZE);
    if (!unit_describe(&unit) || !digest_add_sha256(&unit, &line)) {
        return false;
    }
    text_add(&line, "  -\n");
    return true;
}

/* Without a hash it leaves no note. One of an earlier start fits no later one. */
static int note_unit(void)
{
    char hash[OUTPUT_SIZE];
    struct err err;

    if (hash_unit(hash) && file_replace(NOTE, hash, strlen(hash), 0600, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}

static bool unit_is_as_noted(void)
{
    char noted[OUTPUT_SIZE];
    char hash[OUTPUT_SIZE];
    struct err err;

    return file_read(NOTE, noted, sizeof noted, NULL, &err) == STATUS_OK && hash_unit(hash) &&
           text_equal(hash, noted);
}

static int send_signal(const char *option)
{
    /* Newer versions call it --kill-whom, and take this for its abbreviation. */
    const char *const send[] = {"systemctl", "kill", "--kill-who=main", option, PRODUCT_NAME, NULL};
    char output[OUTPUT_SIZE];

    if (run_program(send, output, sizeof output) != 0) {
        output[strcspn(output, "\n")] = '\0';
        return ctl_error("could not stop the daemon (this requires root): %s", output);
    }
    return CTL_OK;
}

/* Waits for a new daemon. It gives up early if `answer_ms` pass and the old one has not stirred. */
static enum outcome await_daemon(const char *before, uint64_t answer_ms)
{
    struct await await = await_begin(NULL, PATIENCE_MS, POLL_MS);
    char now[OUTPUT_SIZE];

    while (await_more(&await)) {
        if (!show_service(now)) {
            continue;
        }
        if (text_equal(now, before)) {
            if (time_since(clock_boot_ms(), await.since_ms) >= answer_ms) {
                return NO_ANSWER;
            }
        } else if (strstr(now, RUNS) != NULL && strstr(now, REPLACING) == NULL) {
            return strstr(now, GOES_ON) != NULL ? REFUSED : REPLACED;
        }
    }
    return NONE_RUNS;
}

static int replace(const char *before)
{
    enum outcome outcome = NO_ANSWER;
    const char *why = "the running daemon is not responding";

    if (strstr(before, OFFERS) == NULL) {
        why = "the running daemon cannot replace itself";
    } else if (!unit_is_as_noted()) {
        why = "the unit's new settings require a new process";
    } else if (send_signal("--signal=USR2") == CTL_OK) {
        outcome = await_daemon(before, ANSWER_MS);
    } else {
        return CTL_FAILED;
    }
    if (outcome == NO_ANSWER) {
        if (send_signal("--signal=KILL") != CTL_OK) {
            return CTL_FAILED;
        }
        (void)fprintf(
            stderr,
            "The daemon was killed, because %s. PostgreSQL keeps running, so systemd's warnings "
            "about a killed main process and left-over processes are expected.\n",
            why);
        outcome = await_daemon(before, PATIENCE_MS);
    }
    if (outcome == REFUSED) {
        return ctl_error("the old daemon keeps running, because the installed program would not "
                         "start; `journalctl -u " PRODUCT_NAME "` shows why");
    }
    if (outcome != REPLACED) {
        return ctl_error("the new daemon is not running yet; `journalctl -u " PRODUCT_NAME
                         "` shows why");
    }
    (void)printf("A new daemon is running on this node.\n");
    return CTL_OK;
}

int cmd_restart_daemon(struct ctl *ctl, int argc, char **argv)
{
    char service[OUTPUT_SIZE];
    bool only_notes = false;
    const struct options_spec specs[] = {
        OPTION_FLAG("note-unit", 0, &only_notes, "do not restart; systemd runs this at each start"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!ctl_call_has(&call, 0, 0)) {
        return ctl_call_usage(&call, "restart-daemon [OPTION]...");
    }
    if (only_notes) {
        return note_unit();
    }
    if (!show_service(service)) {
        return ctl_error("this command requires systemd; without it, send SIGKILL to the daemon "
                         "process only, and start it again immediately");
    }
    if (check_service(service) != CTL_OK || check_settings(ctl->settings.path) != CTL_OK ||
        check_versions(ctl) != CTL_OK) {
        return CTL_FAILED;
    }
    return replace(service);
}
