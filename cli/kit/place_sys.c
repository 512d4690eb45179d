#include "cli/kit/place_sys.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <poll.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/ip_sys.h"
#include "base/layout.h"
#include "base/name.h"
#include "base/text.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/run_sys.h"

#define UNIT_DIR      "/etc/systemd/system/" PRODUCT_NAME ".service.d"
#define SYSTEMD_RUNS  "/run/systemd/system"
#define FILE_SIZE_MAX ((size_t)1 << 20)
#define OUTPUT_SIZE   256

/* A machine that is there answers at any port, if only with a refusal. */
#define ANY_PORT  5432
#define ANSWER_MS 300

enum status place_find_user(struct place_user *user, struct err *err)
{
    const struct passwd *found = getpwnam(LAYOUT_USER);

    if (found == NULL) {
        return ERR(
            err, NOT_FOUND,
            "this machine has no user \"" LAYOUT_USER "\"; install PostgreSQL first");
    }
    if (geteuid() != 0 && geteuid() != found->pw_uid) {
        return ERR(err, INVALID, "this command requires root; run it with sudo");
    }
    *user = (struct place_user){.uid = found->pw_uid, .gid = found->pw_gid};
    text_copy_cut(user->home, sizeof user->home, found->pw_dir);
    return STATUS_OK;
}

/* --- Addresses --- */

enum status place_read_address(const char *text, char *address, size_t size, struct err *err)
{
    struct ip ip;

    if (ip_parse(text, &ip) && ip_is_of_one_machine(&ip)) {
        ip_print(&ip, address, size);
        return STATUS_OK;
    }
    return ERR(
        err, INVALID,
        "\"%s\" is not an IP address that other machines can reach; specify one such as 10.0.0.1",
        text);
}

/* Debian gives the name of a machine the address 127.0.1.1, beside its true one. */
static int rank(const struct addrinfo *found)
{
    struct ip ip;

    if (!ip_of_socket_address(found->ai_addr, &ip) || !ip_is_of_one_machine(&ip)) {
        return 0;
    }
    return ip_is_v4(&ip) ? 2 : 1;
}

bool place_find_address(const char *host, char *address, size_t size)
{
    const struct addrinfo wanted = {.ai_socktype = SOCK_STREAM};
    const struct addrinfo *best;
    struct addrinfo *found = NULL;
    char name[NI_MAXHOST];
    bool is_found;

    /* "[fd00::1]" is the form of a URL. */
    text_copy_cut(name, sizeof name, host[0] == '[' ? host + 1 : host);
    name[strcspn(name, "]")] = '\0';
    if (getaddrinfo(name, NULL, &wanted, &found) != 0) {
        return false;
    }
    best = found;
    for (const struct addrinfo *at = found->ai_next; at != NULL; at = at->ai_next) {
        best = rank(at) > rank(best) ? at : best;
    }
    is_found = getnameinfo(
                   best->ai_addr, best->ai_addrlen, address, (socklen_t)size, NULL, 0,
                   NI_NUMERICHOST) == 0;
    freeaddrinfo(found);
    return is_found;
}

static bool print_address(const struct ifaddrs *at, char *text, size_t size)
{
    struct ip ip;

    if ((at->ifa_flags & IFF_UP) == 0 || !ip_of_socket_address(at->ifa_addr, &ip) ||
        ip_is_link_local(&ip)) {
        return false;
    }
    ip_print(&ip, text, size);
    return true;
}

/* `name` gets the interface, if there is one. */
static bool find_interface(const char *address, char *name, size_t size)
{
    struct ifaddrs *all = NULL;
    bool is_here = false;

    if (getifaddrs(&all) == 0) {
        for (const struct ifaddrs *at = all; at != NULL && !is_here; at = at->ifa_next) {
            char text[IP_TEXT_SIZE];

            is_here = print_address(at, text, sizeof text) && text_equal(text, address);
            if (is_here) {
                text_copy_cut(name, size, at->ifa_name);
            }
        }
        freeifaddrs(all);
    }
    return is_here;
}

bool place_is_here(const char *address)
{
    char name[IF_NAMESIZE];

    return find_interface(address, name, sizeof name);
}

void place_interface_of(const char *address, char *name, size_t size)
{
    if (!find_interface(address, name, size)) {
        text_copy_cut(name, size, "eth0");
    }
}

void place_own_address(char *address, size_t size)
{
    struct ifaddrs *all = NULL;

    address[0] = '\0';
    if (getifaddrs(&all) == 0) {
        for (const struct ifaddrs *at = all; at != NULL && address[0] == '\0'; at = at->ifa_next) {
            if ((at->ifa_flags & IFF_LOOPBACK) != 0 || !print_address(at, address, size)) {
                address[0] = '\0';
            }
        }
        freeifaddrs(all);
    }
}

bool place_is_near(const char *address)
{
    struct ifaddrs *all = NULL;
    struct ip wanted;
    bool is_near = false;

    if (ip_parse(address, &wanted) && getifaddrs(&all) == 0) {
        for (const struct ifaddrs *at = all; at != NULL && !is_near; at = at->ifa_next) {
            struct ip own;
            struct ip netmask;

            is_near = (at->ifa_flags & IFF_UP) != 0 && ip_of_socket_address(at->ifa_addr, &own) &&
                      ip_of_socket_address(at->ifa_netmask, &netmask) &&
                      ip_is_in_network(&wanted, &own, &netmask);
        }
        freeifaddrs(all);
    }
    return is_near;
}

int place_knock(const char *address, uint16_t port, int wait_ms)
{
    struct sockaddr_storage to;
    const socklen_t to_size = ip_socket_address(address, port, &to);
    struct pollfd one = {.events = POLLOUT};
    socklen_t size = sizeof(int);
    int error;

    if (to_size == 0) {
        return EINVAL;
    }
    one.fd = socket(to.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (one.fd == -1) {
        return errno;
    }
    error = connect(one.fd, (struct sockaddr *)&to, to_size) == 0 ? 0 : errno;
    if (error == EINPROGRESS && poll(&one, 1, wait_ms) == 1) {
        (void)getsockopt(one.fd, SOL_SOCKET, SO_ERROR, &error, &size);
    }
    (void)close(one.fd);
    return error == EINPROGRESS ? ETIMEDOUT : error;
}

bool place_is_elsewhere(const char *address)
{
    const int error = place_knock(address, ANY_PORT, ANSWER_MS);

    return error == 0 || error == ECONNREFUSED;
}

/* --- Files --- */

bool place_is_empty(const char *dir)
{
    DIR *stream = opendir(dir);
    uint32_t count = 0;
    bool is_read;

    if (stream == NULL) {
        return errno == ENOENT;
    }
    while (file_next_entry(stream) != NULL) {
        count++;
    }
    is_read = errno == 0;
    (void)closedir(stream);
    return is_read && count <= 2; /* "." and ".." */
}

static enum status make_dir(const char *path, const struct place_user *user, struct err *err)
{
    if (mkdir(path, 0700) != 0) {
        return errno == EEXIST
                   ? STATUS_OK
                   : ERR(err, IO, "could not create directory \"%s\": %s", path, strerror(errno));
    }
    if (lchown(path, user->uid, user->gid) != 0) {
        return ERR(
            err, IO, "could not change the owner of \"%s\" to " LAYOUT_USER ": %s", path,
            strerror(errno));
    }
    return STATUS_OK;
}

bool place_can_write(const char *dir, const struct place_user *user)
{
    const uid_t uid = geteuid();
    const gid_t gid = getegid();
    bool can;

    if (uid == 0 && (setegid(user->gid) != 0 || seteuid(user->uid) != 0)) {
        return true; /* Then the daemon tells it. */
    }
    can = faccessat(AT_FDCWD, dir, W_OK | X_OK, AT_EACCESS) == 0;
    if (uid == 0) {
        ASSERT(seteuid(uid) == 0 && setegid(gid) == 0);
    }
    return can;
}

enum status place_take_if_empty(const char *dir, const struct place_user *user, struct err *err)
{
    struct stat info;

    if (geteuid() != 0 || lstat(dir, &info) != 0 || !S_ISDIR(info.st_mode) || info.st_uid != 0 ||
        !place_is_empty(dir) || place_can_write(dir, user)) {
        return STATUS_OK;
    }
    return chmod(dir, 0700) == 0 && lchown(dir, user->uid, user->gid) == 0
               ? STATUS_OK
               : ERR(err, IO, "could not change the owner of \"%s\" to " LAYOUT_USER ": %s", dir,
                     strerror(errno));
}

/* `usermod -u` changes the owner of the home, and of nothing else. */
static enum status refuse_closed_dir(const char *dir, struct err *err)
{
    struct stat info;

    if (stat(dir, &info) == 0 && getpwuid(info.st_uid) == NULL) {
        return ERR(
            err, REFUSED,
            "the user \"%s\" cannot write to \"%s\": it is owned by uid %u, which does not exist. "
            "If that was the uid of \"%s\", run: sudo chown -R %s %s",
            LAYOUT_USER, dir, (unsigned)info.st_uid, LAYOUT_USER, LAYOUT_USER, dir);
    }
    return ERR(
        err, REFUSED,
        "the user \"%s\" cannot write to \"%s\"; use a subdirectory that this user owns, such as "
        "%s/%s/data",
        LAYOUT_USER, dir, text_equal(dir, "/") ? "" : dir, LAYOUT_USER);
}

enum status place_make_dirs(const char *path, const struct place_user *user, struct err *err)
{
    char dir[PLACE_PATH_SIZE];
    enum status status = STATUS_OK;

    if (!text_copy(dir, sizeof dir, path) || dir[0] != '/') {
        return ERR(err, INVALID, "\"%s\" is not an absolute path", path);
    }
    for (char *slash = strchr(dir + 1, '/'); slash != NULL && status == STATUS_OK;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        status = make_dir(dir, user, err);
        *slash = '/';
    }
    if (status == STATUS_OK) {
        status = make_dir(dir, user, err);
    }
    return status == STATUS_OK && !place_can_write(dir, user) ? refuse_closed_dir(dir, err)
                                                              : status;
}

enum status place_check_private(const char *path, struct err *err)
{
    struct stat info;

    if (lstat(path, &info) != 0 || !S_ISREG(info.st_mode)) {
        return ERR(
            err, INVALID,
            "\"%s\" is not a regular file, so this command cannot add the tls section to it; "
            "specify a file with -c, or set the keys yourself, as docs/tls.md shows",
            path);
    }
    return (info.st_mode & S_IROTH) == 0
               ? STATUS_OK
               : ERR(err, REFUSED,
                     "\"%s\" is world-readable, and the CA's key would be written to it; use chmod "
                     "o-rwx, and run this command again",
                     path);
}

enum status place_create(
    const char *path, const char *text, uid_t uid, gid_t gid, mode_t mode, struct err *err)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    enum status status = STATUS_OK;

    if (fd == -1 || (geteuid() == 0 && fchown(fd, uid, gid) != 0) || fchmod(fd, mode) != 0 ||
        dprintf(fd, "%s", text) < 0 || fsync(fd) != 0) {
        status = ERR(err, IO, "could not write \"%s\": %s", path, strerror(errno));
    }
    if (fd != -1) {
        (void)close(fd);
    }
    return status;
}

/* Others do not know this name, so nobody reads the file before it is complete. */
#define HIDDEN(path) DIRS_PATH("%s.new-%ld", (path), (long)getpid())

/* Something has the name already. */
static enum status compare(const char *path, const char *text, struct err *err)
{
    struct err ignored;
    char *found = NULL;
    bool is_same;

    is_same = file_read_alloc(path, FILE_SIZE_MAX, &found, NULL, &ignored) == STATUS_OK &&
              text_equal(found, text);
    free(found);
    return is_same ? STATUS_OK
                   : ERR(err, REFUSED,
                         "\"%s\" already exists and was not changed. To start over on this "
                         "machine, run: sudo " CTL_NAME " setup --undo",
                         path);
}

enum status place_file(
    const char *path, const char *text, const struct place_user *user, place_check *check,
    struct err *err)
{
    const char *hidden = HIDDEN(path);
    enum status status = place_create(hidden, text, user->uid, user->gid, 0600, err);

    if (status == STATUS_OK && check != NULL) {
        status = check(hidden, err);
    }
    /* Unlike rename(), link() replaces nothing. */
    if (status == STATUS_OK && link(hidden, path) != 0) {
        status = errno == EEXIST
                     ? compare(path, text, err)
                     : ERR(err, IO, "could not write \"%s\": %s", path, strerror(errno));
    }
    (void)unlink(hidden);
    return status;
}

enum status place_replace(
    const char *path, const char *text, const struct place_user *user, struct err *err)
{
    const char *hidden = HIDDEN(path);
    enum status status = place_create(hidden, text, user->uid, user->gid, 0600, err);

    if (status == STATUS_OK) {
        status = file_rename(hidden, path, err);
    }
    (void)unlink(hidden);
    return status;
}

/* --- The service --- */

static enum status run_systemctl(const char *const arguments[], struct err *err)
{
    char output[OUTPUT_SIZE];
    struct text text;
    int code;

    text_init(&text, output, sizeof output);
    /* A stop may take minutes, and the unit has its own limit. */
    code = run_process(&(struct run){.argv = arguments, .output = &text}, err);
    output[strcspn(output, "\n")] = '\0';
    if (code == RUN_FAILED) {
        text_copy_short(output, sizeof output, err->text);
    }
    if (code == RUN_MISSING) {
        return ERR(err, NOT_FOUND, "this machine has no systemd");
    }
    return code == 0 ? STATUS_OK
                     : ERR(err, REFUSED, "systemctl %s failed: %s", arguments[1], output);
}

static enum status reload_units(struct err *err)
{
    const char *const reload[] = {"systemctl", "daemon-reload", NULL};

    return run_systemctl(reload, err);
}

static enum status add_to_unit(const char *path, const char *text, struct err *err)
{
    enum status status;

    if (geteuid() != 0 || !file_exists("/etc/systemd/system")) {
        return STATUS_OK;
    }
    status = file_make_dirs(UNIT_DIR, 0755, err);
    if (status == STATUS_OK) {
        status = file_replace_if_changed(path, text, strlen(text), 0644, NULL, err);
    }
    return status == STATUS_OK ? reload_units(err) : status;
}

static enum status remove_from_unit(const char *path, struct err *err)
{
    enum status status;

    if (!file_exists(path)) {
        return STATUS_OK;
    }
    status = file_remove(path, err);
    return status == STATUS_OK ? reload_units(err) : status;
}

enum status place_allow_vip(struct err *err)
{
    /* This is conf/vip.conf. */
    static const char rights[] =
        "# Lets the daemon set the addresses of vip. Its place is " UNIT_DIR "/.\n"
        "[Service]\n"
        "AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW\n"
        "CapabilityBoundingSet=CAP_NET_ADMIN CAP_NET_RAW\n"
        "RestrictAddressFamilies=AF_PACKET\n";

    return add_to_unit(UNIT_DIR "/vip.conf", rights, err);
}

enum status place_forbid_vip(struct err *err)
{
    return remove_from_unit(UNIT_DIR "/vip.conf", err);
}

enum status place_keep_volumes(struct err *err)
{
    static const char order[] =
        "# Made by " CTL_NAME ". In a shutdown, the volume of the backups must stay until\n"
        "# PostgreSQL has archived its last WAL to it.\n"
        "[Unit]\n"
        "After=remote-fs.target\n";

    return file_exists(SYSTEMD_RUNS) ? add_to_unit(UNIT_DIR "/pgbatonctl-backup.conf", order, err)
                                     : STATUS_OK;
}

enum status place_forget_volumes(struct err *err)
{
    return remove_from_unit(UNIT_DIR "/pgbatonctl-backup.conf", err);
}

enum status place_stop(const char *service, struct err *err)
{
    const char *const stop[] = {"systemctl", "disable", "--now", service, NULL};

    return run_systemctl(stop, err);
}

enum status place_start(struct err *err)
{
    const char *const start[] = {"systemctl", "enable", "--now", "--no-block", PRODUCT_NAME, NULL};

    return run_systemctl(start, err);
}
