#include "cli/restore/copy_logins_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/restore/copy_rules.h"
#include "conf/hba.h"

#define FILE_BYTES  ((size_t)4 << 20)
#define RULES_BYTES (2 * FILE_BYTES)

/* The parameter hba_file may name any place. */
static enum status read_file(const struct restore *restore, char **text, struct err *err)
{
    const char *program = DIRS_PATH("%s/postgres", restore->programs);
    const char *option = DIRS_PATH("--config_file=%s", restore->config.file);
    const char *const words[] = {program, "-C", "hba_file", "-D", restore->data, option, NULL};
    char path[DIRS_PATH_SIZE];
    char complaints[256];
    struct text output;
    struct text errors;
    const struct run run = {
        .argv = words, .limit_ms = RUN_SHORT_MS, .output = &output, .errors = &errors};

    text_init(&output, path, sizeof path);
    text_init(&errors, complaints, sizeof complaints);
    if (run_process(&run, err) != 0) {
        return err->status;
    }
    path[strcspn(path, "\n")] = '\0';
    return file_read_alloc(path, FILE_BYTES, text, NULL, err);
}

static enum status make_rules(struct restore *restore, bool *is_exact, struct err *err)
{
    static char bytes[RULES_BYTES];
    const char *own_stanza = restore->node.dynamic.backup.stanza;
    struct copy_rules_source source = {
        .major = restore->major, .configured = hba_lines(&restore->node.postgresql)};
    char *file = NULL;
    struct text rules;

    if (restore->recovery.live == NULL ||
        (own_stanza != NULL && !text_equal(own_stanza, restore->recovery.backup.stanza))) {
        return ERR(err, NOT_FOUND, "this machine is not a node of that cluster");
    }
    if (read_file(restore, &file, err) != STATUS_OK) {
        return err->status;
    }
    source.file = file;
    text_init(&rules, bytes, sizeof bytes);
    text_add(&rules, RECOVERY_SOCKET_RULE);
    *is_exact = copy_rules_add(&source, &rules);
    free(file);
    if (text_overflowed(&rules)) {
        *is_exact = false;
        return ERR(err, FULL, "there are too many rules");
    }
    restore->recovery.hba = bytes;
    return STATUS_OK;
}

void copy_logins_choose(struct restore *restore)
{
    bool is_exact = false;
    struct err err;

    if (make_rules(restore, &is_exact, &err) != STATUS_OK) {
        (void)printf(
            "The copy refuses logins over TCP, because the roles that the cluster rejects are not "
            "known: %s.\n",
            err.text);
    } else if (!is_exact) {
        (void)printf("The copy may refuse more logins over TCP than the cluster does, because the "
                     "cluster's pg_hba refers to a group, a pattern or another file.\n");
    }
    if (!is_exact) {
        (void)printf(
            "To allow a role, put \"host all ROLE 127.0.0.1/32 md5\" first in %s/pg_hba.conf, and "
            "reload the copy.\n",
            restore->recovery.dir);
    }
}
