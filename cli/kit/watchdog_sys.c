#include "cli/kit/watchdog_sys.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "base/text.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/run_sys.h"

#define DEVICE      "/dev/watchdog"
#define STATE_FILE  "/sys/class/watchdog/watchdog0/state"
#define UDEV_SOCKET "/run/udev/control"
#define RULES_DIR   "/etc/udev/rules.d"
#define RULE_FILE   RULES_DIR "/60-" PRODUCT_NAME ".rules"
#define DRIVERS_DIR "/etc/modules-load.d"
#define DRIVER_FILE DRIVERS_DIR "/" PRODUCT_NAME ".conf"
#define HEAD        "# Made by " CTL_NAME ", for the watchdog of the guard.\n"
#define OUTPUT_SIZE 256

static enum status run(const char *const words[], struct err *err)
{
    char output[OUTPUT_SIZE];
    const int code = run_program(words, output, sizeof output);

    output[strcspn(output, "\n")] = '\0';
    return code == 0 ? STATUS_OK
                     : ERR(err, REFUSED, "`%s %s` failed: %s", words[0], words[1],
                           code == -1 ? "the program is not installed" : output);
}

static enum status put_file(const char *dir, const char *path, const char *text, struct err *err)
{
    const enum status status = file_make_dirs(dir, 0755, err);

    return status == STATUS_OK ? file_replace_if_changed(path, text, strlen(text), 0644, NULL, err)
                               : status;
}

static bool is_owner(const struct place_user *user)
{
    struct stat info;

    return stat(DEVICE, &info) == 0 && info.st_uid == user->uid;
}

static bool is_armed(void)
{
    char state[16];
    struct err unknown; /* Not every kernel tells it. */

    return file_read(STATE_FILE, state, sizeof state, NULL, &unknown) == STATUS_OK &&
           text_starts_with(state, "active");
}

/* NULL if nothing speaks against it. */
static const char *why_not(const struct node *settings, const struct place_user *user)
{
    const char *device = node_text(tree_get(settings, "watchdog.device"));
    const struct node *mode = tree_get(settings, "watchdog.mode");
    bool is_on = true;

    if (mode != NULL && node_bool(mode, &is_on) && !is_on) {
        return "watchdog.mode is off";
    }
    if (device != NULL && !text_equal(device, DEVICE)) {
        return "watchdog.device is set to a custom device";
    }
    if (file_exists("/run/systemd/container") || file_exists("/run/.containerenv") ||
        file_exists("/.dockerenv")) {
        return "this is a container, and a watchdog would reset its host";
    }
    if (!file_exists(UDEV_SOCKET)) {
        return "this machine does not run udev";
    }
    if (geteuid() != 0) {
        return "only root can give the guard access to the device; run the command with sudo";
    }
    /* One that the guard may open is armed on the primary. */
    return is_armed() && !is_owner(user)
               ? "another program is using it, such as systemd with RuntimeWatchdogSec"
               : NULL;
}

static enum status change_owner(const struct place_user *user, struct err *err)
{
    const char *const reload[] = {"udevadm", "control", "--reload", NULL};
    const char *const trigger[] = {"udevadm", "trigger", "--settle", DEVICE, NULL};

    if (put_file(RULES_DIR, RULE_FILE, HEAD "KERNEL==\"watchdog\", OWNER=\"postgres\"\n", err) !=
            STATUS_OK ||
        run(reload, err) != STATUS_OK || run(trigger, err) != STATUS_OK) {
        return err->status;
    }
    return is_owner(user) ? STATUS_OK
                          : ERR(err, REFUSED,
                                "udev did not make postgres the owner of " DEVICE ", as " RULE_FILE
                                " specifies; look for a later rule that sets another owner");
}

enum status watchdog_give(const struct node *settings, struct err *err)
{
    const char *const load_as_at_boot[] = {"modprobe", "softdog", "--use-blacklist", NULL};
    const char *const load[] = {"modprobe", "softdog", NULL};
    /* A service may open only devices that existed when systemd read its unit. */
    const char *const allow[] = {"systemctl", "daemon-reload", NULL};
    const bool had_device = file_exists(DEVICE);
    struct place_user user = {.uid = 0};
    const enum status status = geteuid() == 0 ? place_find_user(&user, err) : STATUS_OK;
    const bool was_given = is_owner(&user) && file_exists(RULE_FILE);
    const char *why = why_not(settings, &user);

    if (status != STATUS_OK || tree_get(settings, "postgresql") == NULL) {
        return status; /* A witness has no guard. */
    }
    if (why != NULL) {
        (void)printf("The watchdog was not changed: %s.\n", why);
        return STATUS_OK;
    }
    if (!had_device && (run(load_as_at_boot, err) != STATUS_OK || !file_exists(DEVICE))) {
        if (run(load, err) != STATUS_OK) {
            (void)printf("This machine has no watchdog, and %s.\n", err->text);
            return STATUS_OK;
        }
        (void)printf(
            "Warning: softdog is loaded now, but the next boot will not load it. Remove the\n"
            "line \"blacklist softdog\" from the files in /lib/modprobe.d and /etc/modprobe.d.\n");
    }
    if ((!had_device && put_file(DRIVERS_DIR, DRIVER_FILE, HEAD "softdog\n", err) != STATUS_OK) ||
        (!was_given && change_owner(&user, err) != STATUS_OK)) {
        return err->status;
    }
    if (file_exists("/run/systemd/system") && run(allow, err) != STATUS_OK) {
        (void)printf("Warning: %s.\n", err->text);
    }
    /* The Ansible role knows a change by the first four words. */
    (void)printf(
        "The guard %s has the file permissions for " DEVICE "%s.\n"
        "In a minute, `check` shows whether the service can use it. If both the daemon and the "
        "guard\n"
        "hang on the primary, the watchdog resets the machine before there can be a second "
        "primary.\n"
        "To disable this, set `watchdog.mode: off` in the settings.\n",
        was_given ? "already" : "now", had_device ? "" : ", the kernel's softdog");
    return STATUS_OK;
}

enum status watchdog_take_back(struct err *err)
{
    const enum status status = file_exists(RULE_FILE) ? file_remove(RULE_FILE, err) : STATUS_OK;

    return status == STATUS_OK && file_exists(DRIVER_FILE) ? file_remove(DRIVER_FILE, err) : status;
}
