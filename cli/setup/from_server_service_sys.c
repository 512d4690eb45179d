/*
 * Stops and starts the server of `setup --from-server` outside the daemon.
 */
#include <errno.h>
#include <ifaddrs.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/ip_sys.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/setup/from_server_impl.h"

struct task {
    const struct server *server;
    server_work *work;
};

static int do_task(void *argument)
{
    const struct task *task = argument;
    struct err err;

    return task->work(task->server, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

int server_as_owner(const struct server *server, server_work *work)
{
    struct task task = {server, work};
    const struct run run = {
        .work = do_task, .argument = &task, .user = server->dir, .dir = server->dir};
    struct err err;
    const int status = run_process(&run, &err);

    /* A process that has ended by itself has said what fails. */
    return status < 0 ? ctl_fail(&err) : status;
}

/* The program prints to our output, and takes as long as it needs. */
static enum status run_openly(const char *const argv[], struct err *err)
{
    return run_process(&(struct run){.argv = argv}, err) == 0 ? STATUS_OK : err->status;
}

static enum status stop_by_hand(const struct server *server, struct err *err)
{
    return server_stop(
        server_former(server, "programs"), server->dir, SERVER_WAIT_SECONDS, false, err);
}

int server_stop_with(const struct server *server, const char *unit)
{
    struct err err;

    if (unit[0] != '\0' && place_stop(unit, &err) == STATUS_REFUSED &&
        server_may_run(server->dir)) {
        return ctl_fail(&err);
    }
    return server_may_run(server->dir) ? server_as_owner(server, stop_by_hand) : CTL_OK;
}

/* Debian's units are enabled by start.conf, which systemd reads at a reload. */
static enum status start_unit(const struct server *server, struct err *err)
{
    const char *const reload[] = {"systemctl", "daemon-reload", NULL};
    const char *const enable[] = {"systemctl", "enable", server->unit, NULL};
    const char *const start[] = {"systemctl", "start", server->unit, NULL};

    if (run_openly(reload, err) != STATUS_OK ||
        (!server_is_debians(server) && run_openly(enable, err) != STATUS_OK)) {
        return err->status;
    }
    return run_openly(start, err);
}

/* Only `pg_ctl restart` takes the former command line from postmaster.opts. */
static enum status start_by_hand(const struct server *server, struct err *err)
{
    const char *pg_ctl = DIRS_PATH("%s/pg_ctl", server_former(server, "programs"));
    const char *limit = DIRS_PATH("--timeout=%d", SERVER_WAIT_SECONDS);
    const char *const restart[] = {pg_ctl, "restart",   "--silent",         limit,
                                   "-D",   server->dir, "--log=server.log", NULL};
    const char *const start[] = {"pg_ctlcluster", server_former(server, "debian"), "start", NULL};

    if (server_is_debians(server)) {
        return run_openly(start, err);
    }
    /* After a power cut this file may name another process, which pg_ctl would stop. */
    if (file_remove("postmaster.pid", err) != STATUS_OK) {
        return err->status;
    }
    return run_openly(restart, err);
}

int server_start_as_before(const struct server *server)
{
    struct err err;

    if (server->unit[0] != '\0' && start_unit(server, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return server_may_run(server->dir) ? CTL_OK : server_as_owner(server, start_by_hand);
}

static enum status drop_from_interface(
    const struct ifaddrs *found, const struct ip *ip, struct err *err)
{
    char address[IP_TEXT_SIZE];
    struct ip mask;
    int bits = 0;

    ip_print(ip, address, sizeof address);
    if (!ip_of_socket_address(found->ifa_netmask, &mask)) {
        return ERR(err, IO, "%s has no netmask; remove it with `ip address del`", address);
    }
    for (size_t i = ip_is_v4(ip) ? IP_V4_OFFSET : 0; i < sizeof mask.bytes; i++) {
        bits += __builtin_popcount(mask.bytes[i]);
    }
    return run_openly(
        (const char *const[]){
            "ip", "address", "del", DIRS_PATH("%s/%d", address, bits), "dev", found->ifa_name,
            NULL},
        err);
}

int server_drop_address(const char *vip)
{
    struct ifaddrs *all = NULL;
    enum status status = STATUS_OK;
    struct ip wanted;
    struct err err;

    if (!ip_parse(DIRS_PATH("%.*s", (int)strcspn(vip, "/"), vip), &wanted)) {
        return ctl_error("the vip \"%s\" is not an address; correct it in the settings file", vip);
    }
    if (getifaddrs(&all) != 0) {
        return ctl_error("could not list the addresses of this machine: %s", strerror(errno));
    }
    for (const struct ifaddrs *at = all; at != NULL && status == STATUS_OK; at = at->ifa_next) {
        struct ip found;

        if (ip_of_socket_address(at->ifa_addr, &found) && ip_equal(&found, &wanted)) {
            status = drop_from_interface(at, &found, &err);
        }
    }
    freeifaddrs(all);
    return status == STATUS_OK ? CTL_OK : ctl_fail(&err);
}
