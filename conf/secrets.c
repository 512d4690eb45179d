#include "conf/secrets.h"

#include <ctype.h>
#include <string.h>

#include "base/text.h"
#include "conf/table.h"

#define LETTERS    "abcdefghijklmnopqrstuvwxyz"
#define DIGITS     "0123456789"
#define NAME_BYTES LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS "_-"
#define NAME_SIZE  128

#define SECRET_LEAST 4  /* Stars for a shorter one would hit every line, and so show what it is. */
#define WORD_LEAST   8  /* Of a word in a command that may be a key, if it has a digit ... */
#define WORD_LONG    16 /* ... and if it has none. */

/* --- Names. --- */

/* Only the end of a name that is too long counts. */
static void copy_lower(char name[NAME_SIZE], const char *from, size_t length)
{
    const size_t skipped = length < NAME_SIZE ? 0 : length - NAME_SIZE + 1;

    for (size_t i = skipped; i < length; i++) {
        name[i - skipped] = (char)tolower((unsigned char)from[i]);
    }
    name[length - skipped] = '\0';
}

static bool names_secret(const char *name)
{
    static const char *const endings[] = {
        "password", "passwd", "passphrase", "_pass",  "-pass",       "secrets",       "secret",
        "token",    "_key",   "-key",       "apikey", "credentials", "authorization",
    };

    for (size_t i = 0; i < ARRAY_SIZE(endings); i++) {
        if (text_ends_with(name, endings[i])) {
            return true;
        }
    }
    return text_equal(name, "auth");
}

/* Its value may have a secret anywhere. */
static bool names_command(const char *name)
{
    return text_ends_with(name, "_command") || text_ends_with(name, "conninfo");
}

/* --- Trees. --- */

enum value_kind {
    VALUE_PUBLIC,
    VALUE_DOUBTFUL,
    VALUE_SECRET,
};

static enum value_kind judge_names(const struct node *node)
{
    enum value_kind kind = VALUE_PUBLIC;
    char name[NAME_SIZE];

    for (; node != NULL; node = node->parent) {
        copy_lower(name, node->key, node->key == NULL ? 0 : strlen(node->key));
        if (names_secret(name)) {
            return VALUE_SECRET;
        }
        if (names_command(name) || text_equal(name, "environment")) {
            kind = VALUE_DOUBTFUL;
        }
    }
    return kind;
}

static enum value_kind judge_key(enum conf_table_id id, const char *path)
{
    const struct conf_key *key = conf_table_find(conf_table(id), path);

    if (key != NULL && key->type == CONF_TYPE_SECRET) {
        return VALUE_SECRET;
    }
    return (key != NULL && key->type == CONF_TYPE_COMMAND) ||
                   conf_table_match(conf_table(id), path) != CONF_MATCH_KEY
               ? VALUE_DOUBTFUL
               : VALUE_PUBLIC;
}

static bool skip_prefix(const char **path, const char *prefix)
{
    const bool has_it = text_starts_with(*path, prefix);

    *path += has_it ? strlen(prefix) : 0;
    return has_it;
}

static enum value_kind judge_place(const struct node *node, enum secrets_source source)
{
    char whole[TREE_PATH_MAX];
    const char *path = whole;
    bool is_dynamic;

    tree_path(node, whole);
    is_dynamic = source == SECRETS_IN_CONFIG || skip_prefix(&path, "bootstrap.dcs.");
    if (!skip_prefix(&path, "postgresql.")) {
        return judge_key(is_dynamic ? CONF_TABLE_DYNAMIC : CONF_TABLE_LOCAL, path);
    }
    /* Applications keep values of their own in parameters with a dot. */
    if (text_starts_with(path, "parameters") && node->key != NULL &&
        strchr(node->key, '.') != NULL) {
        return VALUE_DOUBTFUL;
    }
    return conf_table_match(conf_table(CONF_TABLE_POSTGRESQL_BOTH), path) == CONF_MATCH_KEY
               ? judge_key(CONF_TABLE_POSTGRESQL_BOTH, path)
               : judge_key(CONF_TABLE_POSTGRESQL_LOCAL, path);
}

static enum value_kind judge(const struct node *node, enum secrets_source source)
{
    const enum value_kind by_name = judge_names(node);
    const enum value_kind by_place =
        source == SECRETS_IN_ANSWER ? VALUE_PUBLIC : judge_place(node, source);
    const enum value_kind kind = by_name > by_place ? by_name : by_place;

    return kind == VALUE_DOUBTFUL && node->kind != NODE_STRING ? VALUE_PUBLIC : kind;
}

void secrets_init(struct secrets *secrets, struct tree *tree)
{
    *secrets = (struct secrets){.tree = tree, .values = tree_list(tree), .shown = tree_list(tree)};
}

void secrets_add(struct secrets *secrets, const char *value)
{
    if (value != NULL && strlen(value) >= SECRET_LEAST && !tree_full(secrets->tree)) {
        tree_append(secrets->values, tree_string(secrets->tree, value));
    }
}

/* Paths and options stay readable in the logs. */
static void add_odd_words(struct secrets *secrets, const char *text)
{
    static const char separators[] = " \t\n\"'=;";

    while (*text != '\0') {
        const size_t length = strcspn(text, separators);

        if (strchr("/-%", text[0]) == NULL &&
            length >= (strcspn(text, DIGITS ":") < length ? WORD_LEAST : WORD_LONG)) {
            secrets_add(secrets, tree_text_n(secrets->tree, text, length));
        }
        text += length;
        text += strspn(text, separators);
    }
}

static void add_shown(struct secrets *secrets, const char *text)
{
    if (text != NULL && !tree_full(secrets->tree)) {
        tree_append(secrets->shown, tree_string(secrets->tree, text));
    }
}

static void hide_one(struct secrets *secrets, struct node *node, enum secrets_source source)
{
    const enum value_kind kind = judge(node, source);
    const char *colon = strchr(node->text, ':');

    if (kind == VALUE_PUBLIC) {
        add_shown(secrets, node->text);
        return;
    }
    if (kind == VALUE_SECRET) {
        secrets_add(secrets, node->text);
        secrets_add(secrets, colon == NULL ? NULL : colon + 1); /* "name:password" */
    } else {
        add_odd_words(secrets, node->text);
    }
    node->kind = NODE_STRING;
    node->text = SECRETS_STARS;
}

void secrets_hide(struct secrets *secrets, struct node *root, enum secrets_source source)
{
    struct tree_walk walk;

    tree_walk_init(&walk, root);
    while (tree_walk_next(&walk)) {
        for (struct node *child = walk.leaving ? NULL : walk.node->first; child != NULL;
             child = child->next) {
            add_shown(secrets, child->key);
            if (child->text != NULL && child->text[0] != '\0') {
                hide_one(secrets, child, source);
            }
        }
    }
}

/* --- Texts. --- */

/* Stars in the place of each "postgres" would tell everybody that this is the password. */
static bool is_common_word(const struct secrets *secrets, const char *value)
{
    if (value[strspn(value, LETTERS)] != '\0') {
        return false;
    }
    for (const struct node *shown = secrets->shown->first; shown != NULL; shown = shown->next) {
        if (text_starts_with(shown->text, value)) {
            return true;
        }
    }
    return false;
}

static void mark(bool *marks, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        marks[i] = true;
    }
}

static bool skip_word(const char **at, const char *word)
{
    char name[NAME_SIZE];
    const size_t length = strspn(*at, NAME_BYTES);

    copy_lower(name, *at, length);
    if (!text_equal(name, word)) {
        return false;
    }
    *at += length + strspn(*at + length, " ");
    return true;
}

/* SQL may go on in a later line, which begins with the words of the journal. A log in JSON has its
 * line breaks as escapes. NULL if this line goes on, or if the next one has no string. */
static const char *find_string_below(const char *at)
{
    const char *const first = at;

    for (;;) {
        if (text_starts_with(at, "--") || text_starts_with(at, "/*")) {
            at += strcspn(at, "\n'$");
        } else if (at[0] == '\\' && at[1] != '\0' && strchr("nrt", at[1]) != NULL) {
            at += 2;
        } else if (strspn(at, " \t\r\n") > 0) {
            at++;
        } else {
            break;
        }
    }
    if (at == first + strspn(first, " ")) {
        return NULL;
    }
    at += strcspn(at, "\n'$");
    return *at == '\'' || *at == '$' ? at : NULL;
}

/* A log in JSON has a backslash before each double quote. */
static bool begins_double_quote(const char *at)
{
    return at[strspn(at, "\\")] == '"';
}

static bool begins_sql_string(const char *at)
{
    return *at == '\'' || *at == '$' || text_starts_with(at, "E'") || text_starts_with(at, "e'");
}

/* Where the value of the name at `word` begins; NULL if it is only a word of a sentence. */
static const char *find_value(const char *word, size_t length, bool begins_line)
{
    const char *end = word + length;
    const char *at = end + strspn(end, "\"\\");
    const bool is_field = begins_line || at != end;
    char name[NAME_SIZE];

    copy_lower(name, word, length);
    at += strspn(at, " ");
    if (text_equal(name, "command")) {
        if (text_starts_with(at, "was: ")) { /* The failed archive command was: ... */
            return at + strlen("was: ");
        }
        return begins_double_quote(at) ? at : NULL; /* command "..." failed */
    }
    if (!names_secret(name) && !names_command(name)) {
        return NULL;
    }
    if (*at == '=' || (*at == ':' && (is_field || text_equal(name, "authorization")))) {
        at += 1 + strspn(at + 1, " ");
        return strspn(at, "\r\n") > 0 ? find_string_below(at) : at;
    }
    if (word[0] == '-' && at != end) {
        return at;
    }
    (void)skip_word(&at, "changed");
    if (skip_word(&at, "to")) {
        return begins_double_quote(at) || begins_sql_string(at) ? at : find_string_below(at);
    }
    return at != end && begins_sql_string(at) ? at : find_string_below(end);
}

/* "://name:password@host" */
static void mark_login(const char *at, bool *marks)
{
    const size_t host_end = strcspn(at, " \t\n/\"'");
    const size_t colon = strcspn(at, ": \t\n");

    for (size_t sign = host_end; sign > colon; sign--) {
        if (at[sign] == '@') {
            mark(&marks[colon + 1], sign - colon - 1);
            return;
        }
    }
}

/* Nobody knows how a value is quoted, so the rest of its line goes with it. */
static void mark_named_values(const char *text, bool *marks)
{
    bool begins_line = true;

    for (const char *at = text; *at != '\0';) {
        const size_t length = strspn(at, NAME_BYTES);
        const char *value = length == 0 ? NULL : find_value(at, length, begins_line);

        if (value != NULL) {
            at = value + strcspn(value, "\n");
            mark(&marks[value - text], (size_t)(at - value));
            continue;
        }
        if (text_starts_with(at, "://")) {
            mark_login(at + 3, &marks[at + 3 - text]);
        }
        begins_line = *at == '\n' || (begins_line && *at == ' ');
        at += length == 0 ? 1 : length;
    }
}

void secrets_scrub(const struct secrets *secrets, const char *text, bool *marks, struct text *out)
{
    mark_named_values(text, marks);
    for (const struct node *value = secrets->values->first; value != NULL; value = value->next) {
        const char *at = is_common_word(secrets, value->text) ? NULL : strstr(text, value->text);

        for (; at != NULL; at = strstr(at + 1, value->text)) {
            mark(&marks[at - text], strlen(value->text));
        }
    }
    for (size_t i = 0; text[i] != '\0'; i++) {
        if (!marks[i]) {
            text_add_bytes(out, &text[i], 1);
        } else if (i == 0 || !marks[i - 1]) {
            text_add(out, SECRETS_STARS);
        }
    }
}
