#include "cli/kit/installed_sys.h"

#include <string.h>

#include "cli/kit/dirs_sys.h"
#include "cli/kit/run_sys.h"
#include "pgctl/os/programs_sys.h"
#include "pgctl/version.h"

#define SERVER "postgres"

uint32_t installed_ask_major(const char *dir)
{
    const char *const arguments[] = {DIRS_PATH("%s/" SERVER, dir), "--version", NULL};
    char version[256];

    return run_program(arguments, version, sizeof version) == 0 ? programs_major(version) : 0;
}

void installed_list(struct installed *installed)
{
    uint32_t only_major[LAYOUT_COUNT] = {0};

    for (enum layout_id id = 0; id < LAYOUT_COUNT; id++) {
        const struct layout *layout = layout_get(id);

        if (!layout_has_versions(layout) && programs_are_in(layout->programs, SERVER)) {
            only_major[id] = installed_ask_major(layout->programs);
        }
    }
    installed->count = 0;
    for (uint32_t major = PROGRAMS_MAJOR_LAST; major >= PG_MAJOR_MIN; major--) {
        for (enum layout_id id = 0; id < LAYOUT_COUNT && installed->count < INSTALLED_MAX; id++) {
            struct installed_server server = {.layout = layout_get(id), .major = major};

            (void)layout_fill(server.layout->programs, major, server.programs);
            if (layout_has_versions(server.layout) ? programs_are_in(server.programs, SERVER)
                                                   : only_major[id] == major) {
                installed->servers[installed->count++] = server;
            }
        }
    }
}

bool installed_find(uint32_t major, char *dir, size_t size)
{
    struct installed installed;

    installed_list(&installed);
    for (uint32_t i = 0; i < installed.count; i++) {
        if (major == 0 || installed.servers[i].major == major) {
            return text_copy(dir, size, installed.servers[i].programs);
        }
    }
    return false;
}

void installed_add_command(const struct layout *layout, uint32_t major, struct text *out)
{
    char package[LAYOUT_TEXT_SIZE];

    if (layout == NULL || (major == 0 && layout_has_versions(layout))) {
        return;
    }
    text_addf(
        out, ": sudo %s install %s", layout->installer,
        layout_fill(layout->server_package, major, package));
    if (!text_equal(layout->contrib_package, layout->server_package)) {
        text_addf(out, " %s", layout_fill(layout->contrib_package, major, package));
    }
}

enum status installed_check_complete(const char *dir, struct err *err)
{
    static const char *const names[] = {SERVER,          "initdb",    "pg_controldata",
                                        "pg_basebackup", "pg_rewind", "pg_waldump"};
    uint32_t major = 0;
    const struct layout *layout = layout_of_programs(dir, &major);
    char bytes[2 * LAYOUT_TEXT_SIZE];
    struct text command;

    text_init(&command, bytes, sizeof bytes);
    installed_add_command(layout, major, &command);
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (!programs_are_in(dir, names[i])) {
            return ERR(
                err, NOT_FOUND,
                "\"%s\" does not contain the program %s, which the daemon requires; install it%s",
                dir, names[i], bytes);
        }
    }
    return STATUS_OK;
}

void installed_name_service(
    const struct layout *layout, uint32_t major, char name[LAYOUT_TEXT_SIZE])
{
    (void)layout_fill(layout->server_unit, major, name);
    name[strcspn(name, ".")] = '\0';
}

bool installed_service_is(const char *name, const char *state)
{
    const char *const arguments[] = {"systemctl", DIRS_PATH("is-%s", state), name, NULL};
    char output[64];

    (void)run_program(arguments, output, sizeof output);
    return text_equal(output, DIRS_PATH("%s\n", state));
}

bool installed_find_service(const char *state, char name[LAYOUT_TEXT_SIZE])
{
    struct installed installed;
    char asked[LAYOUT_TEXT_SIZE] = "";

    installed_list(&installed);
    if (installed.count == 0) { /* Most other systems have the same name as Debian. */
        installed.servers[installed.count++] =
            (struct installed_server){.layout = layout_get(LAYOUT_DEBIAN)};
    }
    for (uint32_t i = 0; i < installed.count; i++) {
        installed_name_service(installed.servers[i].layout, installed.servers[i].major, name);
        if (!text_equal(name, asked) && installed_service_is(name, state)) {
            return true;
        }
        text_copy_cut(asked, sizeof asked, name);
    }
    installed_name_service(installed.servers[0].layout, installed.servers[0].major, name);
    return false;
}
