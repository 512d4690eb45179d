/*
 * Which package of PgBouncer this machine has, and where the daemon keeps its files for it.
 */
#include <pwd.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/layout_sys.h"
#include "base/path.h"
#include "cli/pgbouncer/pooling.h"

#define HOME_MAX (THIS_NODE_PATH_SIZE - 64) /* The names of the files must fit behind it. */

/* The program decides, because a machine may fit no layout, or have a PgBouncer from elsewhere. */
static const struct layout *find_package(void)
{
    const struct layout *own = layout_find("");

    if (own != NULL && file_exists(own->pgbouncer_program)) {
        return own;
    }
    for (enum layout_id id = 0; id < LAYOUT_COUNT; id++) {
        if (file_exists(layout_get(id)->pgbouncer_program)) {
            return layout_get(id);
        }
    }
    return own != NULL ? own : layout_get(LAYOUT_DEBIAN);
}

/* On Debian the directory does not follow the user's home, because releases have stored it so. */
static const char *find_home(const struct layout *layout)
{
    const struct passwd *user = getpwnam(LAYOUT_USER);

    return layout != layout_get(LAYOUT_DEBIAN) && user != NULL && user->pw_dir[0] == '/' &&
                   user->pw_dir[1] != '\0' && strlen(user->pw_dir) < HOME_MAX
               ? user->pw_dir
               : layout->home;
}

static void name_files(const char *home, struct pooling_files *files)
{
    const size_t size = THIS_NODE_PATH_SIZE;

    path_print(files->directory, size, "%s/pgbouncer", home);
    path_print(files->databases, size, "%s/databases.ini", files->directory);
    path_print(files->hba, size, "%s/" POOLER_HBA_FILE, files->directory);
    path_print(files->users, size, "%s/" POOLER_USERS_FILE, files->directory);
    path_print(files->members, size, "%s/" POOLER_MEMBERS_FILE, files->directory);
    path_print(files->greeting, size, "%s/" POOLER_GREETING_FILE, files->directory);
}

/*
 * The directory of an earlier run stays ours, even if the home has moved since, or if that release
 * knew only Debian. The settings name it. After a `disable` that was killed, only its files do.
 */
void pooling_find_places(struct pooling *job)
{
    const struct layout *layout = find_package();
    const char *const homes[] = {find_home(layout), layout->home, layout_get(LAYOUT_DEBIAN)->home};
    const char *stored = job->node.file.conf.pgbouncer.directory;

    job->layout = layout;
    for (size_t i = 0; i < ARRAY_SIZE(homes); i++) {
        name_files(homes[i], &job->files);
        if (stored != NULL ? text_equal(stored, job->files.directory)
                           : file_exists(job->files.hba)) {
            return;
        }
    }
    name_files(homes[0], &job->files);
}
