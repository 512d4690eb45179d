#include "cli/kit/rivals_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/installed_sys.h"
#include "cli/kit/pgconf_sys.h"
#include "conf/value.h"

#define DEFAULT_PORT 5432

struct search {
    struct tree *tree;
    uint16_t port;
    uint32_t major; /* Of the servers that are being visited. */
    char *service;  /* "" until one is found. */
};

/* --- Debian has a folder for each server, and one service for all of them --- */

/* The file has one word, and comments. Without the file, the word is "auto". */
static bool start_is(const char *dir, const char *word)
{
    char text[4096];
    const char *at = text;
    struct err err;

    if (file_read(DIRS_PATH("%s/start.conf", dir), text, sizeof text, NULL, &err) != STATUS_OK) {
        return text_equal(word, "auto");
    }
    for (at += strspn(at, " \t\r\n"); *at == '#'; at += strspn(at, " \t\r\n")) {
        at += strcspn(at, "\n");
    }
    return text_starts_with(at, word);
}

/* A file that cannot be read may name any port. */
static bool may_have_port(const struct search *search, const char *file)
{
    struct pgconf conf = {.tree = search->tree};
    const char *port;
    struct err err;

    if (pgconf_read(&conf, file, &err) != STATUS_OK) {
        return true;
    }
    port = node_text(tree_child(conf.parameters, "port"));
    return (port == NULL ? DEFAULT_PORT : strtoul(port, NULL, 10)) == search->port;
}

static enum status visit_server(const char *dir, const char *name, void *context, struct err *err)
{
    const struct search *search = context;
    const char *file = DIRS_PATH("%s/postgresql.conf", dir);
    const char *own = DIRS_PATH("postgresql@%u-%s", (unsigned)search->major, name);

    (void)err;
    if (!file_exists(file) || start_is(dir, "disabled") || !may_have_port(search, file)) {
        return STATUS_OK;
    }
    if (start_is(dir, "auto") && installed_service_is("postgresql", "enabled")) {
        text_copy_cut(search->service, LAYOUT_TEXT_SIZE, "postgresql");
    } else if (installed_service_is(own, "enabled")) {
        text_copy_cut(search->service, LAYOUT_TEXT_SIZE, own);
    }
    return STATUS_OK;
}

static void search_debian(struct search *search)
{
    struct err err;

    /* If the servers cannot be listed, the service may start any. */
    if (dirs_each(
            DIRS_PATH(LAYOUT_DEBIAN_SERVERS "/%u", (unsigned)search->major), visit_server, search,
            &err) != STATUS_OK &&
        installed_service_is("postgresql", "enabled")) {
        text_copy_cut(search->service, LAYOUT_TEXT_SIZE, "postgresql");
    }
}

/* --- All systems --- */

bool rivals_find(struct tree *tree, uint16_t port, char service[LAYOUT_TEXT_SIZE])
{
    struct search search = {.tree = tree, .port = port, .service = service};
    struct installed installed;

    service[0] = '\0';
    installed_list(&installed);
    for (uint32_t i = 0; i < installed.count && service[0] == '\0'; i++) {
        const struct installed_server *server = &installed.servers[i];
        char name[LAYOUT_TEXT_SIZE];

        search.major = server->major;
        installed_name_service(server->layout, server->major, name);
        if (server->layout == layout_get(LAYOUT_DEBIAN)) {
            search_debian(&search);
        } else if (port == DEFAULT_PORT && installed_service_is(name, "enabled")) {
            text_copy_cut(service, LAYOUT_TEXT_SIZE, name);
        }
    }
    return service[0] != '\0';
}

void rivals_warn(struct tree *tree, const struct node *root)
{
    const char *listen = node_text(tree_get(root, "postgresql.listen"));
    char service[LAYOUT_TEXT_SIZE];
    struct conf_address address;

    if (listen != NULL && value_listen(listen, DEFAULT_PORT, &address) &&
        rivals_find(tree, address.port, service)) {
        (void)printf(
            "Warning: PostgreSQL's own service is enabled, so after the next boot its server may "
            "occupy port %u, which this node needs.\n"
            "If you do not need that service, run: sudo systemctl disable %s\n",
            (unsigned)address.port, service);
    }
}
