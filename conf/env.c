#include "conf/env.h"

#include <string.h>

#include "base/text.h"

#define PATRONI "PATRONI_"
#define PGBATON "PGBATON_"

static enum env_prefix prefix_of(const char *name)
{
    return text_starts_with(name, PATRONI)   ? ENV_PREFIX_PATRONI
           : text_starts_with(name, PGBATON) ? ENV_PREFIX_PGBATON
                                             : ENV_PREFIX_NONE;
}

struct env_variable env_split(const char *assignment)
{
    const char *equals = strchr(assignment, '=');
    struct env_variable variable = {.value = ""};

    if (equals == NULL || (size_t)(equals - assignment) >= sizeof variable.name) {
        return variable;
    }
    memcpy(variable.name, assignment, (size_t)(equals - assignment));
    variable.value = equals + 1;
    variable.prefix = prefix_of(variable.name);
    return variable;
}

/* Such a value has the name of its variable in place of a file, and no line. */
enum env_prefix env_origin(const struct node *node)
{
    return node->line == 0 && node->file != NULL ? prefix_of(node->file) : ENV_PREFIX_NONE;
}

static const char *suffix_of(const struct env_variable *variable)
{
    return variable->prefix == ENV_PREFIX_NONE ? "" : variable->name + strlen(PATRONI);
}

/* Names that Patroni had once and still reads. */
static const char *modern_name(const char *suffix)
{
    static const struct {
        const char *old;
        const char *now;
    } names[] = {
        {"LOGLEVEL",    "LOG_LEVEL"     },
        {"LOGFORMAT",   "LOG_FORMAT"    },
        {"LOG_DATEFMT", "LOG_DATEFORMAT"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (text_equal(names[i].old, suffix)) {
            return names[i].now;
        }
    }
    return suffix;
}

static bool names_file_of(const char *suffix, const struct conf_key *key)
{
    return key->type == CONF_TYPE_SECRET && key->env[0] != '\0' &&
           text_starts_with(suffix, key->env) &&
           text_equal(&suffix[strlen(key->env)], ENV_FILE_VARIABLE);
}

const struct conf_key *env_find(const struct env_variable *variable, char path[TREE_PATH_MAX])
{
    static const struct {
        enum conf_table_id id;
        const char *prefix;
    } tables[] = {
        {CONF_TABLE_LOCAL,            ""           },
        {CONF_TABLE_POSTGRESQL_LOCAL, "postgresql."},
        {CONF_TABLE_POSTGRESQL_BOTH,  "postgresql."},
    };
    const char *suffix = modern_name(suffix_of(variable));

    for (size_t i = 0; i < ARRAY_SIZE(tables) && suffix[0] != '\0'; i++) {
        const struct conf_table table = conf_table(tables[i].id);

        for (size_t j = 0; j < table.count; j++) {
            const bool is_file = names_file_of(suffix, &table.keys[j]);
            struct text text;

            if (is_file || text_equal(table.keys[j].env, suffix)) {
                text_init(&text, path, TREE_PATH_MAX);
                text_addf(
                    &text, "%s%s%s", tables[i].prefix, table.keys[j].path,
                    is_file ? ENV_FILE_KEY : "");
                return &table.keys[j];
            }
        }
    }
    return NULL;
}

const char *env_near(const struct env_variable *variable)
{
    static const enum conf_table_id ids[] = {
        CONF_TABLE_LOCAL, CONF_TABLE_POSTGRESQL_LOCAL, CONF_TABLE_POSTGRESQL_BOTH};
    const char *suffix = suffix_of(variable);

    for (size_t i = 0; i < ARRAY_SIZE(ids); i++) {
        const struct conf_table table = conf_table(ids[i]);

        for (size_t j = 0; j < table.count; j++) {
            if (table.keys[j].env[0] != '\0' && text_is_near(suffix, table.keys[j].env)) {
                return table.keys[j].env;
            }
        }
    }
    return NULL;
}

bool env_is_dcs(const struct env_variable *variable)
{
    static const char *const stores[] = {"ETCD_",      "ETCD3_",      "CONSUL_", "ZOOKEEPER_",
                                         "EXHIBITOR_", "KUBERNETES_", "CITUS_"};
    const char *suffix = suffix_of(variable);

    for (size_t i = 0; i < ARRAY_SIZE(stores); i++) {
        if (text_starts_with(suffix, stores[i])) {
            return true;
        }
    }
    return false;
}

bool env_is_role(const struct env_variable *variable)
{
    const char *suffix = suffix_of(variable);

    return text_ends_with(suffix, "_PASSWORD") || text_ends_with(suffix, "_OPTIONS");
}

bool env_is_configuration(const struct env_variable *variable)
{
    return text_equal(suffix_of(variable), "CONFIGURATION");
}

void env_check_variables(const struct node *variables, struct problems *problems)
{
    for (const struct node *at = tree_first_entry(variables); at != NULL; at = at->next) {
        if (at->key[0] == '\0' || strchr(at->key, '=') != NULL || at->text == NULL) {
            problem_error(problems, at, "is not a valid variable; specify NAME: text");
        } else if (text_starts_with(at->key, PATRONI) || text_starts_with(at->key, PGBATON)) {
            problem_error(
                problems, at,
                "corresponds to a setting; specify that setting in this file instead");
        }
    }
}
