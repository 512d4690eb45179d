/*
 * This node forgets its cluster, so that the nodes can begin a new one with the data that they have
 * then. Patroni's command does that for all nodes at once, because they share one store.
 */
#include <stdio.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/node_sys.h"
#include "cli/prompt_sys.h"
#include "conf/load_sys.h"
#include "pgctl/record.h"
#include "raft/disk_sys.h"

#define ANSWER_SIZE 128
#define AWARE       "Yes I am aware"

/* Playbooks wait for these words of patronictl, and answer them. */
static int ask(const char *scope)
{
    char answer[ANSWER_SIZE];

    if (!prompt_text("Please confirm the cluster name to remove", "", answer, sizeof answer)) {
        return CTL_FAILED;
    }
    if (!text_equal(answer, scope)) {
        return ctl_error("Cluster names specified do not match");
    }
    if (!prompt_text(
            "You are about to remove all information in DCS on this node. Type \"" AWARE "\"", "",
            answer, sizeof answer)) {
        return CTL_FAILED;
    }
    return text_equal(answer, AWARE) ? CTL_OK : ctl_error("You did not exactly type \"" AWARE "\"");
}

/* The lock keeps a daemon out that is started meanwhile. */
static enum status set_store_aside(const char *dir, struct err *err)
{
    int lock = -1;
    enum status status = disk_lock(dir, &lock, err);

    if (status != STATUS_OK) {
        return status;
    }
    status = disk_set_aside(dir, "data.mdb", "data.mdb.removed", err);
    if (status == STATUS_OK) {
        status = disk_set_aside(dir, "lock.mdb", "lock.mdb.removed", err);
    }
    disk_unlock(lock);
    return status;
}

/* The node no longer waits for these members, but its data keep their configuration. */
static enum status set_members_aside(const char *data_dir, struct err *err)
{
    const char *path = DIRS_PATH("%s/" RECORD_MEMBERS_FILE_NAME, data_dir);

    return file_is_missing(path)
               ? STATUS_OK
               : file_rename(path, DIRS_PATH("%s/" RECORD_REMOVED_FILE_NAME, data_dir), err);
}

static int forget(struct ctl *ctl, const struct conf *conf, const char *scope, bool force)
{
    const char *dir = conf->raft.data_dir;
    struct node *answer = NULL;
    struct err err;

    if (conf->scope == NULL || conf->name == NULL) {
        return ctl_error(
            "this machine has no node settings; run this command on a node of the cluster");
    }
    if (!text_equal(scope, conf->scope)) {
        return ctl_error("this node belongs to cluster \"%s\", not \"%s\"", conf->scope, scope);
    }
    if (this_node_runs(dir) || ctl_get(ctl, "/patroni", &answer, NULL, &err) == STATUS_OK) {
        return ctl_error("the cluster is still running; stop the daemons on all nodes first. To "
                         "remove only one node, use \"member remove NAME\"");
    }
    if (!force && ask(scope) != CTL_OK) {
        return CTL_FAILED;
    }
    if ((this_node_was_member(dir) && set_store_aside(dir, &err) != STATUS_OK) ||
        (!conf->witness && conf->postgresql.data_dir != NULL &&
         set_members_aside(conf->postgresql.data_dir, &err) != STATUS_OK)) {
        return ctl_fail(&err);
    }
    (void)printf(
        "The cluster state was removed from \"%s\". PostgreSQL's data was kept, and so was the "
        "configuration in its patroni.dynamic.json.\n"
        "Run this command on EVERY other node too, before you start any daemon. Otherwise those "
        "nodes continue with the old cluster, and may overwrite this node's data.\n",
        conf->name);
    return CTL_OK;
}

int cmd_remove(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "remove [OPTION]... CLUSTER";
    const char *format = NULL;
    bool force = false;
    const struct options_spec specs[] = {
        OPTION_VALUE("format", 'f', &format, "FORMAT", "has no effect, because no table is shown"),
        OPTION_FLAG("force", 0, &force, "do not ask for confirmation"),
    };
    struct conf_file file;
    struct problems problems;
    int status;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!ctl_call_has(&call, 1, 1)) {
        return ctl_call_usage(&call, usage);
    }
    problems_init(&problems);
    if (conf_load(&file, ctl->settings.path, this_node_environment(), CONF_CHECK_CTL, &problems) !=
        STATUS_OK) {
        return ctl_error(
            "this command requires the settings file of this node; `" CTL_NAME
            " check` shows what is wrong with it. To remove a node, use \"member remove NAME\"");
    }
    status = forget(ctl, &file.conf, call.words[0], force);
    conf_unload(&file);
    return status;
}
