#include "pgctl/datadir/files_sys.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/layout.h"
#include "base/log.h"
#include "base/name.h"
#include "base/path.h"
#include "base/text.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_places_sys.h"
#include "pgctl/datadir/files_volume_sys.h"
#include "pgctl/format/settings.h"
#include "pgctl/format/wal.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/record.h"
#include "pgfiles/controldata.h"
#include "pgfiles/postmaster_pid.h"
#include "pgfiles/version_file.h"

#define CONF_LIMIT_BYTES   ((size_t)1024 * 1024)
#define OBSERVED_FILE_NAME "pgbaton.observed.log"
#define OBSERVED_BYTES_MAX ((size_t)16 * 1024 * 1024)

/*
 * setfsuid() is per thread and cannot fail for root; it returns the old id, even when it did
 * nothing. Without the right ids the accesses that follow fail, and say so.
 */
void files_act_begin(const struct files *files)
{
    if (files->change_user) {
        (void)setfsgid(files->user.gid);
        (void)setfsuid(files->user.uid);
    }
}

void files_act_end(const struct files *files)
{
    if (files->change_user) {
        (void)setfsuid(geteuid());
        (void)setfsgid(getegid());
    }
}

enum status files_sys_err(struct err *err, const char *what, const char *path)
{
    const int cause = errno;

    if (cause == ENOSPC || cause == EDQUOT) {
        return ERR(err, FULL, "could not %s \"%s\": %s", what, path, strerror(cause));
    }
    return ERR(err, IO, "could not %s \"%s\": %s", what, path, strerror(cause));
}

enum status files_path(
    char path[FILES_PATH_SIZE], const char *dir, const char *name, struct err *err)
{
    if (!path_print(path, FILES_PATH_SIZE, "%s/%s", dir, name)) {
        return ERR(err, INVALID, "path \"%s/%s\" is too long", dir, name);
    }
    return STATUS_OK;
}

/* Cuts the last component off; false if there is none left. */
static bool to_parent(char *path)
{
    char *slash = strrchr(path, '/');

    if (slash == NULL || slash == path) {
        return false;
    }
    *slash = '\0';
    return true;
}

static bool take_owner(struct files *files, const char *path)
{
    struct stat info;

    if (stat(path, &info) == -1 || info.st_uid == 0) {
        return false;
    }
    files->user.uid = info.st_uid;
    files->user.gid = info.st_gid;
    return true;
}

static enum status find_ids(struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    const struct passwd *user;

    files->user.uid = geteuid();
    files->user.gid = getegid();
    files->change_user = files->user.uid == 0;
    if (!files->change_user) {
        return STATUS_OK;
    }
    text_copy_cut(path, sizeof path, files->data_dir);
    if (take_owner(files, path) || (to_parent(path) && take_owner(files, path))) {
        return STATUS_OK;
    }
    errno = 0;
    user = getpwnam(LAYOUT_USER);
    if (user == NULL || user->pw_uid == 0) {
        return ERR(
            err, NOT_FOUND,
            "PostgreSQL cannot run as root: \"%s\" is owned by root, and there is no user "
            "\"postgres\"",
            files->data_dir);
    }
    files->user.uid = user->pw_uid;
    files->user.gid = user->pw_gid;
    return STATUS_OK;
}

/* Looks up the name, the home and the groups of `uid`. May wait for a directory service. */
static void find_groups(struct proc_user *user)
{
    const struct passwd *entry = getpwuid(user->uid);
    int count = PROC_GROUPS_MAX;

    text_copy_cut(user->name, sizeof user->name, entry == NULL ? "" : entry->pw_name);
    text_copy_cut(user->home, sizeof user->home, entry == NULL ? "/" : entry->pw_dir);
    user->group_count = 1;
    user->groups[0] = user->gid;
    if (entry != NULL) {
        /* -1: there are more, and the first ones are there. */
        (void)getgrouplist(user->name, user->gid, user->groups, &count);
        user->group_count = count < PROC_GROUPS_MAX ? (uint32_t)count : PROC_GROUPS_MAX;
    }
}

enum status files_find_owner(struct files *files, struct err *err)
{
    const enum status status = find_ids(files, err);

    if (status == STATUS_OK) {
        find_groups(&files->user);
    }
    return status;
}

static enum status make_one_dir(const struct files *files, const char *path, struct err *err)
{
    if (mkdir(path, 0700) == -1) {
        return errno == EEXIST ? STATUS_OK : files_sys_err(err, "create directory", path);
    }
    if (files->change_user && chown(path, files->user.uid, files->user.gid) == -1) {
        return files_sys_err(err, "make PostgreSQL's user the owner of", path);
    }
    return STATUS_OK;
}

static enum status close_dir(const struct files *files, struct err *err)
{
    struct stat info;

    if (stat(files->data_dir, &info) == -1) {
        return files_sys_err(err, "stat directory", files->data_dir);
    }
    if (info.st_uid != files->user.uid) {
        return ERR(
            err, INVALID,
            "\"%s\" is owned by user %ju instead of PostgreSQL's user: run chown %ju \"%s\"",
            files->data_dir, (uintmax_t)info.st_uid, (uintmax_t)files->user.uid, files->data_dir);
    }
    if ((info.st_mode & 07777) != 0700 && !files_has_group_access(files->data_dir) &&
        chmod(files->data_dir, 0700) == -1) {
        return files_sys_err(err, "set the mode of", files->data_dir);
    }
    return STATUS_OK;
}

/* As root: the directories above may be root's, only what is created here is given away. */
enum status files_make_dir(const struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status made;

    text_copy_cut(path, sizeof path, files->data_dir);
    for (char *at = &path[1]; *at != '\0'; at++) {
        if (*at == '/') {
            enum status status;

            *at = '\0';
            status = make_one_dir(files, path, err);
            *at = '/';
            if (status != STATUS_OK) {
                return status;
            }
        }
    }
    made = make_one_dir(files, path, err);
    if (made == STATUS_OK) {
        files_act_begin(files);
        made = close_dir(files, err);
        files_act_end(files);
    }
    return made;
}

enum status files_shut_dir(const struct files *files, struct err *err)
{
    enum status status = STATUS_OK;
    struct stat info;

    files_act_begin(files);
    if (stat(files->data_dir, &info) == 0 && (info.st_mode & (S_IWGRP | S_IRWXO)) != 0) {
        log_warning(
            "\"%s\" was accessible to other users, which prevents PostgreSQL from starting: "
            "setting its mode to 0700",
            files->data_dir);
        status = close_dir(files, err);
    }
    files_act_end(files);
    return status;
}

enum content {
    CONTENT_NOTHING, /* Or there is no directory. */
    CONTENT_OURS,    /* Only what the daemon puts there again and again while a server runs. */
    CONTENT_FILES,
};

static bool is_kept_there(const char *name)
{
    return text_equal(name, "standby.signal") || text_equal(name, "promote") ||
           text_starts_with(name, RECORD_FILE_NAME) || text_starts_with(name, FILES_RESERVE_NAME) ||
           text_starts_with(name, FILES_STORE_NOTE_NAME) ||
           text_starts_with(name, FILES_DYNAMIC_NAME);
}

/* -1 with errno if it cannot be read. With CONTENT_FILES, `example` names one of them. */
static int find_content(const char *path, char example[PG_NAME_SIZE])
{
    DIR *dir = opendir(path);
    const struct dirent *entry = NULL;
    int found = CONTENT_NOTHING;
    int cause = 0;

    if (dir == NULL) {
        return errno == ENOENT ? CONTENT_NOTHING : -1;
    }
    while (found != CONTENT_FILES && (entry = file_next_entry(dir)) != NULL) {
        if (is_kept_there(entry->d_name)) {
            found = CONTENT_OURS;
        } else if (
            !text_equal(entry->d_name, ".") && !text_equal(entry->d_name, "..") &&
            !files_is_lost_and_found(entry->d_name)) {
            found = CONTENT_FILES;
            text_copy_short(example, PG_NAME_SIZE, entry->d_name);
        }
    }
    if (entry == NULL) {
        cause = errno;
    }
    (void)closedir(dir);
    errno = cause;
    return cause == 0 ? found : -1;
}

static bool has_file(const struct files *files, const char *name)
{
    char path[FILES_PATH_SIZE];
    struct err err;

    return files_path(path, files->data_dir, name, &err) == STATUS_OK && file_exists(path);
}

/* An error leaves the record without an id: then there is none that could be trusted. */
static void read_record(const struct files *files, struct files_look *look)
{
    char path[FILES_PATH_SIZE];
    char text[RECORD_TEXT_SIZE];
    struct err err;

    if (files_path(path, files->data_dir, RECORD_FILE_NAME, &err) != STATUS_OK ||
        file_read(path, text, sizeof text, NULL, &err) != STATUS_OK) {
        return;
    }
    look->has_record = true;
    if (record_parse(text, &look->record, &err) != STATUS_OK) {
        text_print(look->broken, sizeof look->broken, "%s", err.text);
    }
}

struct pg_record files_peek_record(const char *data_dir)
{
    struct files files = {.daemon_id = 0};
    struct files_look look = {.has_record = false};

    text_copy_cut(files.data_dir, sizeof files.data_dir, data_dir);
    read_record(&files, &look);
    return look.record;
}

enum files_signal files_read_signal(const struct files *files)
{
    char path[FILES_PATH_SIZE];
    char text[sizeof FILES_PRIMARY_TEXT + 1];
    struct err err;
    enum status status = files_path(path, files->data_dir, "standby.signal", &err);

    if (status == STATUS_OK) {
        status = file_read(path, text, sizeof text, NULL, &err);
    }
    if (status == STATUS_NOT_FOUND) {
        return FILES_SIGNAL_NONE;
    }
    return status == STATUS_OK && text_equal(text, FILES_PRIMARY_TEXT) ? FILES_SIGNAL_PRIMARY
                                                                       : FILES_SIGNAL_STANDBY;
}

bool files_has_own_signal(const struct files *files)
{
    char path[FILES_PATH_SIZE];
    char text[sizeof FILES_STANDBY_TEXT + 1];
    struct err err;

    return files_path(path, files->data_dir, "standby.signal", &err) == STATUS_OK &&
           file_read(path, text, sizeof text, NULL, &err) == STATUS_OK &&
           text_equal(text, FILES_STANDBY_TEXT);
}

static bool is_closed(const struct files *files)
{
    char path[FILES_PATH_SIZE];
    char *text = NULL;
    struct err err;
    bool closed = false;

    if (files_path(path, files->data_dir, "postgresql.auto.conf", &err) == STATUS_OK &&
        file_read_alloc(path, CONF_LIMIT_BYTES, &text, NULL, &err) == STATUS_OK) {
        closed = settings_is_closed(text);
    }
    free(text);
    return closed;
}

/* `restores` becomes true if it has a restore_command. */
static bool file_sets_upstream(const char *dir, const char *name, bool *restores)
{
    char path[FILES_PATH_SIZE];
    char *text = NULL;
    struct err err;
    bool found = false;

    if (files_path(path, dir, name, &err) == STATUS_OK &&
        file_read_alloc(path, CONF_LIMIT_BYTES, &text, NULL, &err) == STATUS_OK) {
        *restores = *restores || settings_has_value(text, "restore_command");
        found = *restores || settings_has_value(text, "primary_conninfo");
    }
    free(text);
    return found;
}

static void read_upstream(const struct files *files, struct files_look *look)
{
    char name[96];
    bool restores = false;
    bool in_auto;

    (void)snprintf(name, sizeof name, "%s.conf", files->base_name);
    in_auto = file_sets_upstream(files->data_dir, "postgresql.auto.conf", &restores);
    look->conninfo_set = file_sets_upstream(files->config_dir, name, &restores) || in_auto;
    look->restores_wal = restores;
    look->wants_recovery = restores && has_file(files, "recovery.signal");
}

static int64_t mtime_ns(const struct files *files, const char *name)
{
    char path[FILES_PATH_SIZE];
    struct stat info;
    struct err err;

    if (files_path(path, files->data_dir, name, &err) != STATUS_OK || stat(path, &info) == -1) {
        return 0;
    }
    return info.st_mtim.tv_sec * INT64_C(1000000000) + info.st_mtim.tv_nsec;
}

uint32_t files_read_version(const struct files *files)
{
    char path[FILES_PATH_SIZE];
    char text[32];
    struct err err;

    if (files_path(path, files->data_dir, "PG_VERSION", &err) != STATUS_OK ||
        file_read(path, text, sizeof text, NULL, &err) != STATUS_OK) {
        return 0;
    }
    return version_file_parse(text).major;
}

#define MARKER_SIZE 96
#define MARKER_NEXT "next" /* See files_remove_empty_dir(). */

static bool marks_next_dir(const struct files *files)
{
    char found[MARKER_SIZE] = "";

    return readlink(files->marker_path, found, sizeof found - 1) != -1 &&
           text_equal(found, MARKER_NEXT);
}

/*
 * "<device>:<inode> <born>:<inode>" of the data directory as it is now, or only the first word if
 * the file system does not know when the directory was made. A device may get another number at the
 * next boot. Without the second word, a clone that a power cut has broken off would then be taken
 * for a complete directory.
 */
static bool marker_text(const struct files *files, char *text, size_t size)
{
    struct statx info;
    struct text out;

    if (statx(AT_FDCWD, files->data_dir, 0, STATX_INO | STATX_BTIME, &info) == -1) {
        return false;
    }
    text_init(&out, text, size);
    text_addf(
        &out, "%ju:%ju", (uintmax_t)makedev(info.stx_dev_major, info.stx_dev_minor),
        (uintmax_t)info.stx_ino);
    if ((info.stx_mask & STATX_BTIME) != 0) {
        text_addf(
            &out, " %jd.%u:%ju", (intmax_t)info.stx_btime.tv_sec, (unsigned)info.stx_btime.tv_nsec,
            (uintmax_t)info.stx_ino);
    }
    return true;
}

/* An older daemon wrote a file: the first word, a space, and the path. Or a link without a space.
 */
static bool is_marked_partial(const struct files *files)
{
    char expected[MARKER_SIZE];
    char found[FILES_PATH_SIZE + MARKER_SIZE] = "";
    const char *born;
    const char *found_born;
    struct err err;

    if (!marker_text(files, expected, sizeof expected)) {
        return false;
    }
    if (readlink(files->marker_path, found, sizeof found - 1) == -1 &&
        file_read(files->marker_path, found, sizeof found, NULL, &err) != STATUS_OK) {
        return false;
    }
    born = strchr(expected, ' ');
    found_born = strchr(found, ' ');
    if (born != NULL && found_born != NULL && found_born[1] != '/') {
        return text_equal(born, found_born);
    }
    expected[strcspn(expected, " ")] = '\0';
    found[strcspn(found, " ")] = '\0';
    return text_equal(expected, found);
}

/* PostgreSQL would refuse it, and what is in there it could not read. The same is true of the files
 * if root has copied them into a directory of the right owner. */
static bool is_somebody_elses(const struct files *files, struct files_look *look)
{
    char path[FILES_PATH_SIZE];
    struct stat info;
    struct err err;
    bool is_file = false;

    if (stat(files->data_dir, &info) == -1) {
        return false;
    }
    if (info.st_uid == files->user.uid) {
        is_file = look->version == 0 &&
                  files_path(path, files->data_dir, "PG_VERSION", &err) == STATUS_OK &&
                  stat(path, &info) == 0 && info.st_uid != files->user.uid;
        if (!is_file) {
            return false;
        }
    }
    text_print(
        look->broken, sizeof look->broken,
        "%s to user %ju, but PostgreSQL runs as user %ju (%s); change the owner",
        is_file ? "its files belong" : "it belongs", (uintmax_t)info.st_uid,
        (uintmax_t)files->user.uid, files->user.name);
    return true;
}

/* A power cut may leave the control file short or blank. If we cannot tell, it is not lost. */
static bool is_control_lost(const struct files *files)
{
    uint8_t head[CONTROLDATA_HEAD_BYTES];
    char path[FILES_PATH_SIZE];
    struct stat info;
    struct err err;
    bool is_lost = false;
    int fd;

    if (files_path(path, files->data_dir, "global/pg_control", &err) != STATUS_OK) {
        return false;
    }
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd == -1) {
        return errno == ENOENT;
    }
    if (fstat(fd, &info) == 0 && info.st_size < CONTROLDATA_FILE_BYTES) {
        is_lost = true;
    } else if (read(fd, head, sizeof head) == (ssize_t)sizeof head) {
        is_lost = controldata_read_head(head, sizeof head).system_identifier == 0;
    }
    (void)close(fd); /* Was only read. */
    return is_lost;
}

/* True if the directory has a segment, whatever is in it, or if we cannot tell. */
static bool has_wal(int dir_fd)
{
    const int fd = openat(dir_fd, "pg_wal", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = fd == -1 ? NULL : fdopendir(fd);
    const struct dirent *entry;
    uint32_t timeline;
    bool found = false;

    if (dir == NULL) {
        return errno != ENOENT;
    }
    while (!found && (entry = file_next_entry(dir)) != NULL) {
        /* Recovery to a point in time keeps only the segment that it reads, by this name. */
        found = wal_segment_timeline(entry->d_name, &timeline) ||
                text_equal(entry->d_name, "RECOVERYXLOG");
    }
    found = found || errno != 0;
    (void)closedir(dir);
    return found;
}

static bool lacks_wal(const struct files *files)
{
    const int dir = open(files->data_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    const bool lacks = dir != -1 && !has_wal(dir);

    if (dir != -1) {
        (void)close(dir); /* Nothing was written. */
    }
    return lacks;
}

static bool is_link(const struct files *files, const char *name)
{
    char path[FILES_PATH_SIZE];
    struct stat info;
    struct err err;

    return files_path(path, files->data_dir, name, &err) == STATUS_OK && lstat(path, &info) == 0 &&
           S_ISLNK(info.st_mode);
}

/* While a server runs it says itself what it lacks, and DROP TABLESPACE may be half done. An error
 * is told when the places are remembered. */
static bool lacks_tablespace(const struct files *files, struct files_look *look)
{
    char folder[FILES_PATH_SIZE];
    struct err err;

    if (look->server_runs || files_find_unmounted(files, folder, &err) != STATUS_OK ||
        folder[0] == '\0') {
        return false;
    }
    if (files_check_volumes(files, folder, &err) == STATUS_OK) {
        text_print(
            look->broken, sizeof look->broken,
            "the files of a tablespace are missing from \"%s\": mount its disk", folder);
    } else {
        text_print(
            look->broken, sizeof look->broken,
            "the tablespace in \"%s\" is on a volume that is not mounted: mount its disk; or, if "
            "you have permanently copied it off that volume, check with `diff -r` that the copy is "
            "complete (a partial copy silently loses rows), and then delete \"%s\"",
            folder, files->volume_path);
    }
    return true;
}

/* Without these files no server starts, or it starts without some tables. */
static void find_lost(const struct files *files, struct files_look *look)
{
    const char *what = "";

    look->lost = PG_LOST_FILES;
    if (look->version == 0) {
        what = "PG_VERSION is missing or empty";
    } else if (is_control_lost(files)) {
        what = has_file(files, "global/pg_control.old")
                   ? "pg_upgrade has renamed the control file; if the upgrade was interrupted, "
                     "`" CTL_NAME " upgrade --to VERSION --back` restores it"
                   : "the control file is missing or truncated";
    } else if (!look->server_runs && files_wal_is_unmounted(files)) {
        look->lost = PG_LOST_DISK;
        what = "pg_wal is on a volume that is not mounted: mount its disk; or, if you have "
               "permanently moved the WAL off that volume, delete the daemon's list of mount "
               "points, the file \"volume\" in raft.data_dir";
    } else if (look->is_backup || !lacks_wal(files)) { /* An archive may have a backup's WAL. */
        look->lost = lacks_tablespace(files, look) ? PG_LOST_DISK : PG_LOST_NOTHING;
        return;
    } else if (is_link(files, "pg_wal")) {
        look->lost = PG_LOST_DISK;
        what = "the target of the link pg_wal contains no WAL: mount its disk";
    } else {
        what = "pg_wal is missing, or has no WAL";
    }
    text_copy_cut(look->broken, sizeof look->broken, what);
}

static enum pg_data unreadable(struct files_look *look)
{
    (void)snprintf(
        look->broken, sizeof look->broken, "the data directory cannot be read: %s",
        strerror(errno));
    return PG_DATA_BROKEN;
}

/* False with errno if there may be such a file, and the disk does not give it. */
static bool can_tell(const struct files *files, const char *name)
{
    char path[FILES_PATH_SIZE];
    struct err err;
    int fd;

    if (files_path(path, files->data_dir, name, &err) != STATUS_OK) {
        return true;
    }
    /* Of a disk that is gone, stat() still tells what the kernel remembers. */
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd != -1) {
        (void)close(fd);
    }
    return fd != -1 || errno == ENOENT || errno == ENOTDIR || errno == EACCES;
}

static enum pg_data judge(const struct files *files, struct files_look *look)
{
    char example[PG_NAME_SIZE] = "";
    const int content = find_content(files->data_dir, example);

    if (content == -1) {
        return unreadable(look);
    }
    if (content == CONTENT_NOTHING) {
        return PG_DATA_EMPTY;
    }
    if (is_somebody_elses(files, look)) {
        return PG_DATA_BROKEN;
    }
    if (!can_tell(files, "global/pg_control") || !can_tell(files, "PG_VERSION")) {
        return unreadable(look);
    }
    if (content == CONTENT_OURS) {
        return PG_DATA_PARTIAL; /* Somebody has emptied it while the server ran. */
    }
    if (look->record.partial || is_marked_partial(files) || marks_next_dir(files) ||
        has_file(files, FILES_NEW_NAME)) {
        return PG_DATA_PARTIAL;
    }
    /* A base backup gets its control file last. */
    if (look->control_mtime_ns == 0 && look->version != 0 && look->is_backup) {
        return PG_DATA_PARTIAL;
    }
    if (look->record.data_dir_id == 0 && (look->control_mtime_ns == 0 || look->version == 0)) {
        (void)snprintf(
            look->broken, sizeof look->broken,
            "the directory has files such as \"%s\", but no control file", example);
        return PG_DATA_BROKEN; /* It may be something else. */
    }
    find_lost(files, look);
    return look->lost == PG_LOST_NOTHING ? PG_DATA_VALID : PG_DATA_BROKEN;
}

/* A directory without a database is filled anew, and that must not happen below a mount point. */
static void look_at_volumes(const struct files *files, struct files_look *look)
{
    struct err err;

    if ((look->data == PG_DATA_EMPTY || look->data == PG_DATA_PARTIAL) &&
        (files_check_volumes(files, NULL, &err) != STATUS_OK ||
         files_check_listed_volume(FILES_FSTAB, files->data_dir, &err) != STATUS_OK)) {
        look->data = PG_DATA_BROKEN;
        look->lost = PG_LOST_DISK;
        text_copy_cut(look->broken, sizeof look->broken, err.text);
    }
}

/* Blanks make it always as long, so it can be written in place: that needs no room, and is one
 * sector. Older versions read no more than that. */
#define HIGH_WATER_FORMAT "%016" PRIx64 " %" PRIx64 " %" PRIx64 " %" PRIx32
#define HIGH_WATER_SIZE   52

static int print_high_water(struct pg_high_water high_water, char text[HIGH_WATER_SIZE])
{
    char numbers[2 * HIGH_WATER_SIZE];

    (void)snprintf(
        numbers, sizeof numbers, HIGH_WATER_FORMAT, high_water.data_dir_id, high_water.marker_epoch,
        high_water.lsn, high_water.timeline);
    return snprintf(
        text, HIGH_WATER_SIZE, "%-*.*s\n", HIGH_WATER_SIZE - 2, HIGH_WATER_SIZE - 2, numbers);
}

static void read_high_water(const struct files *files, struct pg_high_water *high_water)
{
    char text[HIGH_WATER_SIZE + 1];
    char *rest = text;
    struct err err;

    if (file_read(files->high_water_path, text, sizeof text, NULL, &err) == STATUS_OK) {
        high_water->data_dir_id = strtoull(rest, &rest, 16);
        high_water->marker_epoch = strtoull(rest, &rest, 16);
        high_water->lsn = strtoull(rest, &rest, 16);
        high_water->timeline = (uint32_t)strtoul(rest, &rest, 16);
    }
}

enum status files_write_high_water(
    const struct files *files, struct pg_high_water high_water, struct err *err)
{
    char text[HIGH_WATER_SIZE];
    const int length = print_high_water(high_water, text);
    const int fd = open(files->high_water_path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    const bool is_written = fd != -1 && write(fd, text, (size_t)length) == length;
    const enum status status =
        is_written ? STATUS_OK : files_sys_err(err, "write", files->high_water_path);

    if (fd != -1) {
        (void)sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE); /* Else it takes half a minute. */
        (void)close(fd);
    }
    return status;
}

void files_look_at(const struct files *files, struct files_look *look)
{
    pid_t pid;

    *look = (struct files_look){0};
    files_act_begin(files);
    read_record(files, look);
    look->control_mtime_ns = mtime_ns(files, "global/pg_control");
    look->mount_id = files_find_mount(files);
    look->version = files_read_version(files);
    look->has_own_signal = files_has_own_signal(files);
    look->signal = files_read_signal(files);
    look->is_backup = has_file(files, "backup_label");
    look->is_closed = is_closed(files);
    read_upstream(files, look);
    files_act_end(files);
    read_high_water(files, &look->high_water);
    look->server_runs = files_running_postmaster(files, &pid);
    look->data = judge(files, look); /* The marker is the daemon's own. */
    look_at_volumes(files, look);
}

enum status files_write_record(
    const struct files *files, const struct pg_record *record, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char text[RECORD_TEXT_SIZE];
    enum status status = files_path(path, files->data_dir, RECORD_FILE_NAME, err);

    if (status != STATUS_OK) {
        return status;
    }
    record_print(record, text);
    files_act_begin(files);
    do {
        status = file_replace_if_changed(path, text, strlen(text), files_mode_at(path), NULL, err);
    } while (status == STATUS_FULL && files_use_reserve(files));
    files_act_end(files);
    return status;
}

enum status files_keep_record(
    const struct files *files, pid_t pid, const struct pg_record *record, bool *was_missing,
    struct err *err)
{
    struct files_socket socket;

    files_act_begin(files);
    *was_missing = !has_file(files, RECORD_FILE_NAME) && can_tell(files, RECORD_FILE_NAME) &&
                   files_ask_server(files, pid, &socket) == FILES_SERVER_READY;
    files_act_end(files);
    return *was_missing ? files_write_record(files, record, err) : STATUS_OK;
}

enum status files_remove_record(const struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, RECORD_FILE_NAME, err);

    if (status == STATUS_OK) {
        files_act_begin(files);
        status = file_remove(path, err);
        files_act_end(files);
    }
    return status;
}

enum status files_observed_path(
    const struct files *files, char path[FILES_PATH_SIZE], struct err *err)
{
    return files_path(path, files->data_dir, OBSERVED_FILE_NAME, err);
}

bool files_is_observed(const struct files *files)
{
    return has_file(files, OBSERVED_FILE_NAME);
}

enum status files_remove_observed(const struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_observed_path(files, path, err);

    if (status == STATUS_OK) {
        files_act_begin(files);
        status = file_remove(path, err);
        files_act_end(files);
    }
    return status;
}

enum status files_read_observed(const struct files *files, char **log, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_observed_path(files, path, err);

    if (status == STATUS_OK) {
        files_act_begin(files);
        status = file_read_alloc(path, OBSERVED_BYTES_MAX, log, NULL, err);
        files_act_end(files);
    }
    return status;
}

enum status files_set_partial(const struct files *files, struct err *err)
{
    char text[MARKER_SIZE];

    if (!marker_text(files, text, sizeof text)) {
        return files_sys_err(err, "stat directory", files->data_dir);
    }
    /* A volume for Raft that is full is no reason to leave a replica as it is. */
    return file_replace_by_link(files->marker_path, text, err);
}

enum status files_follow_partial(const struct files *files, struct err *err)
{
    return !file_exists(files->data_dir) || is_marked_partial(files)
               ? STATUS_OK
               : files_set_partial(files, err);
}

/* A mount point or a subvolume would come back as something else. */
static bool is_plain_dir(const struct files *files)
{
    char parent[FILES_PATH_SIZE];
    struct stat above;
    struct stat info;

    files_dir_of(files->data_dir, parent);
    return lstat(files->data_dir, &info) == 0 && S_ISDIR(info.st_mode) &&
           stat(parent, &above) == 0 && info.st_dev == above.st_dev;
}

enum status files_remove_empty_dir(const struct files *files, struct err *err)
{
    enum status status;
    bool is_removed;

    if (!is_plain_dir(files)) {
        return STATUS_OK;
    }
    status = file_replace_by_link(files->marker_path, MARKER_NEXT, err);
    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    is_removed = rmdir(files->data_dir) == 0;
    files_act_end(files);
    return is_removed ? STATUS_OK : files_set_partial(files, err);
}

bool files_awaits_dir(const struct files *files)
{
    return marks_next_dir(files) && !file_exists(files->data_dir);
}

enum status files_clear_partial(const struct files *files, struct err *err)
{
    return file_remove(files->marker_path, err);
}

static enum status make_empty(const struct files *files, const char *name, struct err *err)
{
    char path[FILES_PATH_SIZE];
    const enum status status = files_path(path, files->data_dir, name, err);
    int fd;

    if (status != STATUS_OK) {
        return status;
    }
    fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, files_mode_at(path));
    if (fd == -1) {
        return files_sys_err(err, "create", path);
    }
    (void)close(fd); /* Nothing was written. */
    return STATUS_OK;
}

/* Its first part is no directory. `ls -l` shows the text to a person who wonders. */
#define PROMOTE_LINK "only " PRODUCT_NAME " promotes this server/use " CTL_NAME " switchover"

enum status files_block_promotion(const struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, "promote", err);
    struct stat info;

    files_act_begin(files);
    /* Most often it is there. To ask first does not wait for a file system that is frozen. */
    if (status == STATUS_OK && lstat(path, &info) == -1 && symlink(PROMOTE_LINK, path) == -1 &&
        errno != EEXIST) {
        status = files_sys_err(err, "create", path);
    }
    files_act_end(files);
    return status;
}

static enum status make_promote(const struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    const enum status status = files_path(path, files->data_dir, "promote", err);

    if (status == STATUS_OK && unlink(path) == -1 && errno != ENOENT) {
        return files_sys_err(err, "remove", path);
    }
    return status == STATUS_OK ? make_empty(files, "promote", err) : status;
}

/* We do not wait for the disk here. PostgreSQL syncs the directory when it removes standby.signal,
 * and that includes the files that were created before. */
enum status files_make_promote(const struct files *files, struct err *err)
{
    enum status status;

    files_act_begin(files);
    status = make_empty(files, "recovery.signal", err);
    if (status == STATUS_OK) {
        status = make_promote(files, err);
    }
    files_act_end(files);
    return status;
}

/* PostgreSQL does not start without them. make_empty() does not touch a file that is there. */
static enum status ensure_conf(const struct files *files, struct err *err)
{
    static const char access[] = "local all all peer\n";
    char path[FILES_PATH_SIZE];
    char conf[sizeof files->base_name + 8];
    enum status status;

    (void)snprintf(conf, sizeof conf, "%s.conf", files->base_name);
    status = make_empty(files, conf, err);
    if (status == STATUS_OK) {
        status = files_path(path, files->data_dir, "pg_hba.conf", err);
    }
    return status != STATUS_OK || file_exists(path)
               ? status
               : file_replace(path, access, sizeof access - 1, files_mode_at(path), err);
}

enum status files_prepare_recovery(const struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, "standby.signal", err);

    files_act_begin(files);
    if (status == STATUS_OK) {
        status = file_remove(path, err);
    }
    if (status == STATUS_OK) {
        status = make_empty(files, "recovery.signal", err);
    }
    if (status == STATUS_OK && text_equal(files->config_dir, files->data_dir)) {
        status = ensure_conf(files, err);
    }
    files_act_end(files);
    return status;
}

bool files_running_postmaster(const struct files *files, pid_t *pid)
{
    char path[FILES_PATH_SIZE];
    char text[1024];
    struct postmaster_pid file;
    struct err err;

    if (files_path(path, files->data_dir, "postmaster.pid", &err) != STATUS_OK ||
        file_read(path, text, sizeof text, NULL, &err) != STATUS_OK) {
        return false;
    }
    file = postmaster_pid_parse(text);
    /* A number that PostgreSQL left there may be another process's after a reboot. */
    if (file.is_single || file.pid <= 1 ||
        !proc_is_postmaster(file.pid, files->data_dir, files->program)) {
        return false;
    }
    *pid = file.pid;
    return true;
}

bool files_is_in_production(const struct files *files)
{
    uint8_t head[CONTROLDATA_HEAD_BYTES];
    char path[FILES_PATH_SIZE];
    struct err err;
    ssize_t length;
    int fd;

    if (files_path(path, files->data_dir, "global/pg_control", &err) != STATUS_OK) {
        return false;
    }
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd == -1) {
        return false;
    }
    length = read(fd, head, sizeof head);
    (void)close(fd); /* Was only read. */
    return length > 0 &&
           controldata_read_head(head, (size_t)length).state == CONTROL_STATE_IN_PRODUCTION;
}

bool files_has_left_replay(const struct files *files)
{
    char path[FILES_PATH_SIZE];
    struct err err;

    return files_path(path, files->data_dir, "standby.signal", &err) == STATUS_OK &&
           !file_exists(path);
}

/* The samples of Patroni have a relative one. */
static void take_socket_dir(
    const struct files *files, const struct postmaster_pid *file,
    char socket_dir[FILES_SOCKET_DIR_SIZE])
{
    struct text text;

    text_init(&text, socket_dir, FILES_SOCKET_DIR_SIZE);
    postmaster_pid_add_socket_dir(file, files->data_dir, &text);
    if (text_overflowed(&text)) {
        socket_dir[0] = '\0';
    }
}

enum files_server files_ask_server(
    const struct files *files, pid_t pid, struct files_socket *socket)
{
    char path[FILES_PATH_SIZE];
    char text[2048];
    struct postmaster_pid file;
    struct err err;
    ssize_t length;
    int fd;

    *socket = (struct files_socket){.port = 0};
    if (files_path(path, files->data_dir, "postmaster.pid", &err) != STATUS_OK) {
        return FILES_SERVER_COMING;
    }
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd == -1) {
        return FILES_SERVER_COMING;
    }
    length = read(fd, text, sizeof text - 1);
    (void)close(fd); /* Was only read. */
    text[length > 0 ? length : 0] = '\0';
    file = postmaster_pid_parse(text);
    if (length > 0 && (file.is_single || file.pid != pid)) {
        return FILES_SERVER_ANOTHER;
    }
    take_socket_dir(files, &file, socket->dir);
    socket->port = file.port;
    socket->since_wall_ms = file.start_wall_ms;
    if (file.state == POSTMASTER_STOPPING) {
        return FILES_SERVER_ENDING;
    }
    return file.state == POSTMASTER_READY || file.state == POSTMASTER_STANDBY ? FILES_SERVER_READY
                                                                              : FILES_SERVER_COMING;
}

bool files_open_wal_is_deleted(const struct files *files, pid_t pid)
{
    bool is_deleted;

    files_act_begin(files);
    is_deleted = proc_has_deleted_wal(pid);
    files_act_end(files);
    return is_deleted;
}

static bool is_unreadable(int dir, const char *name)
{
    struct stat stat;
    int fd;

    /* The programs skip links and sockets. */
    if (text_equal(name, "..") || fstatat(dir, name, &stat, AT_SYMLINK_NOFOLLOW) == -1 ||
        !(S_ISREG(stat.st_mode) || S_ISDIR(stat.st_mode))) {
        return false;
    }
    fd = openat(dir, name, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    if (fd == -1) {
        return errno == EACCES;
    }
    (void)close(fd); /* Nothing was written. */
    return false;
}

void files_find_unreadable(const struct files *files, char name[PG_NAME_SIZE])
{
    const struct dirent *entry;
    DIR *dir;

    name[0] = '\0';
    files_act_begin(files);
    dir = opendir(files->data_dir);
    while (dir != NULL && name[0] == '\0' && (entry = readdir(dir)) != NULL) {
        if (is_unreadable(dirfd(dir), entry->d_name)) {
            text_copy_cut(name, PG_NAME_SIZE, entry->d_name);
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    files_act_end(files);
}

void files_find_lost(const struct files *files, pid_t pid, char name[PG_NAME_SIZE])
{
    static const char *const needed[] = {"base", "global/pg_control", "pg_xact"};
    char folder[FILES_PATH_SIZE];
    struct stat stat;
    struct err err;
    char path[64];
    int dir;

    name[0] = '\0';
    (void)snprintf(path, sizeof path, "/proc/%ld/cwd", (long)pid);
    files_act_begin(files);
    dir = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    for (size_t i = 0; dir != -1 && name[0] == '\0' && i < ARRAY_SIZE(needed); i++) {
        if (fstatat(dir, needed[i], &stat, 0) == -1 && errno == ENOENT) {
            text_copy_cut(name, PG_NAME_SIZE, needed[i]);
        }
    }
    if (dir != -1 && name[0] == '\0' && !has_wal(dir)) {
        text_copy_cut(name, PG_NAME_SIZE, "pg_wal");
    }
    files_act_end(files);
    if (dir != -1 && name[0] == '\0' && files_wal_is_unmounted(files)) {
        text_copy_cut(name, PG_NAME_SIZE, "pg_wal");
    }
    if (dir != -1 && name[0] == '\0' &&
        files_find_unmounted(files, folder, &err) == STATUS_OK) { /* Else see lacks_tablespace(). */
        text_copy_cut(name, PG_NAME_SIZE, folder);
    }
    if (dir != -1) {
        (void)close(dir); /* Nothing was written. */
    }
}
