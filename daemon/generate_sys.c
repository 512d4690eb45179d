#include "daemon/generate_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/ip_sys.h"
#include "base/name.h"
#include "base/text.h"
#include "daemon/source_pq.h"

#define OWN_VALUES   5
#define ADDRESS_SIZE 64

static int write_out(const char *path, const struct text *text)
{
    const int fd =
        path == NULL ? STDOUT_FILENO : open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    FILE *file = fd == -1 ? NULL : fdopen(fd, "w");
    const bool written = file != NULL && fwrite(text->data, 1, text->length, file) == text->length;

    if (file == NULL || fclose(file) != 0 || !written) {
        (void)fprintf(
            stderr, "could not write %s: %s\n", path == NULL ? "the settings" : path,
            strerror(errno));
        return 1;
    }
    return 0;
}

int generate_sample(const char *path)
{
    static char data[SAMPLE_BYTES];
    struct text text;

    text_init(&text, data, sizeof data);
    sample_add_all(&text);
    return write_out(path, &text);
}

/* The first address that other machines may know; an example if there is none. */
static void find_address(char address[IP_TEXT_SIZE])
{
    struct ifaddrs *all = NULL;

    text_copy_cut(address, IP_TEXT_SIZE, "10.0.0.1");
    if (getifaddrs(&all) != 0) {
        return;
    }
    for (const struct ifaddrs *at = all; at != NULL; at = at->ifa_next) {
        struct ip ip;

        if (ip_of_socket_address(at->ifa_addr, &ip) && ip_is_v4(&ip) &&
            (at->ifa_flags & IFF_LOOPBACK) == 0 && (at->ifa_flags & IFF_UP) != 0) {
            ip_print(&ip, address, IP_TEXT_SIZE);
            break;
        }
    }
    freeifaddrs(all);
}

static void add_file(const struct source *source, struct text *text)
{
    struct sample_value values[SOURCE_VALUES_MAX + OWN_VALUES];
    char address[IP_TEXT_SIZE];
    char name[64] = "n1";
    char api[ADDRESS_SIZE];
    char raft[ADDRESS_SIZE];
    char postgresql[ADDRESS_SIZE];
    size_t count = source->count;

    find_address(address);
    (void)gethostname(name, sizeof name - 1);
    name[strcspn(name, ".")] = '\0';
    (void)snprintf(api, sizeof api, "%s:8008", address);
    (void)snprintf(raft, sizeof raft, "%s:2222", address);
    (void)snprintf(postgresql, sizeof postgresql, "%s:%s", address, source->port);
    memcpy(values, source->values, count * sizeof values[0]);
    values[count++] = (struct sample_value){"name", name};
    values[count++] = (struct sample_value){"restapi.connect_address", api};
    values[count++] = (struct sample_value){"raft.self_addr", raft};
    values[count++] = (struct sample_value){"postgresql.connect_address", postgresql};
    text_add(
        text, "# With these settings, " PRODUCT_NAME
              " takes over the PostgreSQL server that is running here.\n"
              "# First set raft.partner_addrs, raft.password and the passwords of the two roles.\n"
              "# " PRODUCT_NAME " --generate-sample-config shows all settings.\n"
              "\n");
    sample_add_filled(values, count, text);
}

int generate_config(const char *path, const char *dsn)
{
    static char data[SAMPLE_BYTES];
    struct source source;
    struct text text;
    struct err err;
    int status = 1;

    text_init(&text, data, sizeof data);
    if (source_open(&source, dsn, &err) != STATUS_OK) {
        (void)fprintf(stderr, "could not read the settings from PostgreSQL: %s\n", err.text);
    } else {
        add_file(&source, &text);
        status = write_out(path, &text);
    }
    source_close(&source);
    return status;
}
