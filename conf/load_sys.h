/*
 * conf/load_sys.h - loads the settings of a node from files and the environment.
 */
#ifndef PGBATON_CONF_LOAD_SYS_H
#define PGBATON_CONF_LOAD_SYS_H

#include "base/status.h"
#include "conf/conf.h"
#include "conf/problem.h"
#include "conf/tree.h"

/* Memory for the texts of all files and for the trees that are made from them. */
#define CONF_MEMORY_BYTES ((size_t)24 << 20)

/* The largest size of one file. */
#define CONF_FILE_BYTES ((size_t)1 << 20)

/* It owns the memory into which `conf` points. */
struct conf_file {
    struct conf conf;
    struct tree tree;
    struct node *root; /* Everything that the files and the environment say. */
    void *memory;      /* NULL if nothing is loaded. */
};

/*
 * `path` is a file or a directory. In a directory all files *.yml and *.yaml are read in the order
 * of their names. A later file wins over an earlier one, and null deletes a setting. The variables
 * in `environment` (which has the form of `environ`) win over the files.
 *
 * Passwords that are given as files are read too (secret_sys.h).
 *
 * If `path` is NULL, the settings are the text in PGBATON_CONFIGURATION or PATRONI_CONFIGURATION,
 * and all other variables are ignored. If neither is set, the variables are the only settings.
 *
 * The status is OK even if the problems contain warnings. Otherwise it is INVALID, NOT_FOUND or IO,
 * and the problems contain the reasons as errors. Call conf_unload() after OK, and only then.
 */
MUST_CHECK enum status conf_load(
    struct conf_file *file, const char *path, const char *const *environment, enum conf_check check,
    struct problems *problems);

/* Only parses the files and the variables, as conf_load() takes them, and judges nothing. An error
 * is the first one of them. `path` may be NULL. */
MUST_CHECK enum status conf_gather(
    struct tree *tree, const char *path, const char *const *environment, struct node **root,
    struct err *err);

/* Frees what conf_load() allocated. Allowed on a zeroed struct, and twice. */
void conf_unload(struct conf_file *file);

/*
 * Does the work of `pgbaton --validate-config`: it loads the settings, with strict checks unless
 * the node is a member already, and prints one line per problem to standard error. Returns the exit
 * status of the program, which is 1 if there was an error. If there was none and `print` is set, it
 * prints the settings as YAML, with stars for passwords. `check_files` adds the problems with files
 * that the settings name; NULL: none.
 */
typedef void conf_check_files(const struct conf *conf, struct problems *problems);
int conf_check_main(
    const char *path, const char *const *environment, conf_check_files *check_files, bool print);

#endif
