#include "conf/compat.h"

#include <string.h>

#include "base/log_format.h"
#include "base/text.h"

/* --- log.format --- */

static void add_field(
    struct text *format, const struct node *name, const char *other, struct problems *problems)
{
    const char *field = name->key != NULL ? name->key : name->text;

    if (strpbrk(field, "():") != NULL || (other != NULL && strchr(other, ')') != NULL)) {
        problem_error(problems, name, "\"%s\" is not a log field", field);
        return;
    }
    text_addf(format, "%%(%s%s%s)s", field, other == NULL ? "" : ":", other == NULL ? "" : other);
}

/* "message", or {levelname: severity}. */
static void add_item(struct text *format, const struct node *item, struct problems *problems)
{
    if (item->kind != NODE_MAP) {
        if (node_text(item) == NULL) {
            problem_error(problems, item, "%s is not a field", node_kind_text(item->kind));
        } else {
            add_field(format, item, NULL, problems);
        }
        return;
    }
    for (const struct node *at = item->first; at != NULL; at = at->next) {
        if (node_text(at) == NULL) {
            problem_error(problems, at, "%s is not a field name", node_kind_text(at->kind));
        } else {
            add_field(format, at, at->text, problems);
        }
    }
}

const char *compat_log_format(
    struct tree *tree, const struct node *fields, bool is_json, struct problems *problems)
{
    char buffer[LOG_FORMAT_SIZE];
    struct text format;

    if (fields == NULL || fields->text != NULL) {
        return fields == NULL || fields->text[0] == '\0' ? NULL : fields->text;
    }
    if (!is_json) {
        problem_warning(
            problems, fields,
            "is ignored, because a list of fields requires type: json; the default format is used");
        return NULL;
    }
    text_init(&format, buffer, sizeof buffer);
    if (fields->kind == NODE_MAP) {
        add_item(&format, fields, problems);
    }
    for (const struct node *at = fields->kind == NODE_LIST ? fields->first : NULL; at != NULL;
         at = at->next) {
        add_item(&format, at, problems);
    }
    if (text_overflowed(&format)) {
        problem_error(problems, fields, "has too many fields");
        return NULL;
    }
    return format.length == 0 ? NULL : tree_text(tree, buffer);
}

/* --- restapi.ciphers --- */

/* The words that a priority string of GnuTLS begins with. */
static bool is_priority_string(const char *text)
{
    static const char *const words[] = {
        "NORMAL",    "PERFORMANCE", "PFS",       "LEGACY", "NONE",      "SYSTEM",   "@SYSTEM",
        "SECURE128", "SECURE192",   "SECURE256", "SECURE", "SUITEB128", "SUITEB192"};
    const size_t length = strcspn(text, ":,");

    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        if (strlen(words[i]) == length && memcmp(words[i], text, length) == 0) {
            return true;
        }
    }
    return false;
}

const char *compat_ciphers(const struct node *ciphers, struct problems *problems)
{
    const char *text = node_text(ciphers);

    if (text == NULL || text[0] == '\0') {
        return NULL;
    }
    if (is_priority_string(text)) {
        return text;
    }
    /* Whoever gives a list of OpenSSL wants weak ciphers out: so they are. */
    problem_warning(
        problems, ciphers,
        "is an OpenSSL cipher list, which is treated as TLS 1.2 or later with strong ciphers; to "
        "choose the ciphers, specify a GnuTLS priority string");
    return "SECURE128:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2";
}
