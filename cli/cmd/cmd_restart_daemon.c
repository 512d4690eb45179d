/*
 * Replaces the daemon of this node while PostgreSQL runs on. A daemon that is asked to end stops
 * its server, so this one is killed, and systemd starts the next. Everything that could keep the
 * next one from starting is checked first: without a daemon the guard fences a primary.
 */
#include <stdio.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/name.h"
#include "base/text.h"
#include "base/time.h"
#include "cli/cmd.h"
#include "cli/prompt_sys.h"
#include "cli/run_sys.h"

#define OUTPUT_SIZE  4096
#define PATIENCE_MS  30000
#define POLL_SECONDS 0.1

/* Lines of "Name=value". The kill ends only the daemon, and the next one follows, if the service
 * has these. */
#define RUNS       "ActiveState=active\n"
#define RESTARTS   "Restart=always\n"
#define KEEPS_REST "KillMode=process\n"

static bool show_service(char output[OUTPUT_SIZE])
{
    const char *const show[] = {
        "systemctl", "show", "--property=MainPID,ActiveState,Restart,KillMode", PRODUCT_NAME, NULL};

    return run_program(show, output, OUTPUT_SIZE) == 0;
}

static int check_service(const char *service)
{
    if (strstr(service, RUNS) == NULL) {
        return ctl_error("the service " PRODUCT_NAME " does not run on this machine; start it with "
                         "`systemctl start " PRODUCT_NAME "`");
    }
    if (strstr(service, RESTARTS) == NULL || strstr(service, KEEPS_REST) == NULL) {
        return ctl_error("PostgreSQL would end with the daemon; give the service " PRODUCT_NAME
                         " Restart=always and KillMode=process, as it was shipped");
    }
    return CTL_OK;
}

static int check_settings(const char *path)
{
    const char *const validate[] = {PRODUCT_NAME, "--validate-config", path, NULL};
    char output[OUTPUT_SIZE];

    if (path == NULL) {
        return ctl_error("this command needs the settings file of the daemon; name it with -c");
    }
    if (run_program(validate, output, sizeof output) != 0) {
        (void)fputs(output, stderr);
        return ctl_error(
            "the daemon keeps running, because a new one may not start; correct what `" PRODUCT_NAME
            " --validate-config %s` says",
            path);
    }
    return CTL_OK;
}

static int replace(const char *before)
{
    /* Newer versions call it --kill-whom, and take this for its abbreviation. */
    const char *const end[] = {"systemctl",     "kill",       "--kill-who=main",
                               "--signal=KILL", PRODUCT_NAME, NULL};
    const uint64_t begun_ms = clock_boot_ms();
    char output[OUTPUT_SIZE];

    if (run_program(end, output, sizeof output) != 0) {
        output[strcspn(output, "\n")] = '\0';
        return ctl_error("could not end the daemon, which needs root: %s", output);
    }
    while (time_since(clock_boot_ms(), begun_ms) < PATIENCE_MS && prompt_pause(POLL_SECONDS)) {
        if (show_service(output) && strstr(output, RUNS) != NULL && !text_equal(output, before)) {
            (void)printf("A new daemon runs on this node.\n");
            return CTL_OK;
        }
    }
    return ctl_error("no new daemon runs yet; `journalctl -u " PRODUCT_NAME "` says why");
}

int cmd_restart_daemon(struct ctl *ctl, int argc, char **argv)
{
    char service[OUTPUT_SIZE];
    const struct ctl_call call = ctl_parse(argc, argv, NULL, 0);

    if (!call.ok || call.count != 0) {
        return ctl_call_usage(&call, "restart-daemon");
    }
    if (!show_service(service)) {
        return ctl_error("this command needs systemd; without it, kill the daemon alone with "
                         "SIGKILL, and start it again at once");
    }
    if (check_service(service) != CTL_OK || check_settings(ctl->settings.path) != CTL_OK) {
        return CTL_FAILED;
    }
    return replace(service);
}
