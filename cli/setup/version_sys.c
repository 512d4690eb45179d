#include "cli/setup/version_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/layout_sys.h"
#include "cli/kit/installed_sys.h"
#include "pgctl/os/programs_sys.h"
#include "pgctl/version.h"

#define ELSEWHERE "If its binaries are elsewhere, specify their directory with --bin-dir"

static uint32_t wanted_major(const struct choice *choice)
{
    return choice->major == NULL ? 0 : (uint32_t)strtoul(choice->major, NULL, 10);
}

static enum status take_directory(
    const struct choice *choice, struct version *version, struct err *err)
{
    char *dir = version->programs;

    if (choice->bin_dir[0] != '/' || !text_copy(dir, sizeof version->programs, choice->bin_dir)) {
        return ERR(err, INVALID, "--bin-dir \"%s\": specify an absolute path", choice->bin_dir);
    }
    for (size_t length = strlen(dir); length > 1 && dir[length - 1] == '/'; length--) {
        dir[length - 1] = '\0';
    }
    if (!programs_are_in(dir, "postgres")) {
        return ERR(
            err, NOT_FOUND,
            "--bin-dir \"%s\": the program \"postgres\" was not found; specify the directory that "
            "contains it",
            dir);
    }
    version->major = installed_ask_major(dir);
    if (version->major < PG_MAJOR_MIN) {
        return ERR(
            err, INVALID,
            "--bin-dir \"%s\": `postgres --version` there does not report PostgreSQL %d or later; "
            "specify the directory of a supported version",
            dir, PG_MAJOR_MIN);
    }
    if (choice->major != NULL && wanted_major(choice) != version->major) {
        return ERR(
            err, INVALID, "--bin-dir \"%s\" has PostgreSQL %u; specify the directory of version %s",
            dir, (unsigned)version->major, choice->major);
    }
    return STATUS_OK;
}

static enum status refuse_without_server(const struct choice *choice, struct err *err)
{
    const struct layout *layout = layout_find("");
    const uint32_t major = wanted_major(choice);
    char bytes[2 * LAYOUT_TEXT_SIZE];
    struct text command;

    text_init(&command, bytes, sizeof bytes);
    /* Where a system has one version at a time, the name of a package does not choose it. */
    if (layout != NULL && (choice->major == NULL || major >= PG_MAJOR_MIN) &&
        layout_has_versions(layout) == (major != 0)) {
        installed_add_command(layout, major, &command);
    }
    if (choice->major == NULL) {
        return ERR(
            err, NOT_FOUND,
            "this machine has no PostgreSQL %d or later; install it first%s. " ELSEWHERE,
            PG_MAJOR_MIN, bytes);
    }
    return ERR(
        err, NOT_FOUND, "this machine has no PostgreSQL %s; install it first%s. " ELSEWHERE,
        choice->major, bytes);
}

static enum status take_installed(
    const struct choice *choice, struct version *version, struct err *err)
{
    struct installed installed;

    installed_list(&installed);
    for (uint32_t i = 0; i < installed.count; i++) {
        const struct installed_server *server = &installed.servers[i];

        if (choice->major == NULL || server->major == wanted_major(choice)) {
            version->major = server->major;
            text_copy_cut(version->programs, sizeof version->programs, server->programs);
            return STATUS_OK;
        }
    }
    return refuse_without_server(choice, err);
}

enum status version_choose(const struct choice *choice, struct version *version, struct err *err)
{
    const enum status status = choice->bin_dir != NULL ? take_directory(choice, version, err)
                                                       : take_installed(choice, version, err);

    return status == STATUS_OK ? installed_check_complete(version->programs, err) : status;
}

void version_tell(const struct choice *choice, const struct plan *plan)
{
    struct installed installed;
    char bytes[INSTALLED_MAX * sizeof ", 99"];
    struct text others;
    uint32_t last = plan->major;

    (void)printf(
        "The cluster will use PostgreSQL %u from %s.\n", (unsigned)plan->major, plan->bin_dir);
    if (choice->major != NULL || choice->bin_dir != NULL) {
        return;
    }
    text_init(&others, bytes, sizeof bytes);
    installed_list(&installed);
    for (uint32_t i = 0; i < installed.count; i++) {
        if (installed.servers[i].major != last) {
            last = installed.servers[i].major;
            text_addf(&others, "%s%u", others.length == 0 ? "" : ", ", (unsigned)last);
        }
    }
    if (others.length > 0) {
        (void)printf(
            "That is the newest installed version. This machine also has %s. To use another "
            "version, run\n"
            "`sudo " CTL_NAME " setup --undo`, and run setup again with --postgresql VERSION.\n",
            bytes);
    }
}
