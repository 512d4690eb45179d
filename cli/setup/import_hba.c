#include "cli/setup/import_hba.h"

#include <string.h>
#include <unistr.h>

#include "pgfiles/hba_line.h"

#define MARK "NOT UTF-8 in "

bool import_is_utf8(const char *text)
{
    return u8_check((const uint8_t *)text, strlen(text)) == NULL;
}

static struct node *make_item(
    struct ctl *ctl, char *rule, const char *file, uint32_t major, unsigned number)
{
    struct text marked = ctl->text;

    if (!import_is_utf8(rule)) {
        rule[hba_without_comment(hba_first_line(rule, major).span).length] = '\0';
    }
    if (import_is_utf8(rule)) {
        return tree_string(&ctl->tree, rule);
    }
    text_addf(&marked, MARK "%s, line %u: ", file, number);
    for (const char *at = rule; *at != '\0'; at++) {
        text_add_bytes(&marked, (unsigned char)*at < 0x80 ? at : "?", 1);
    }
    return tree_string(&ctl->tree, marked.data);
}

struct node *import_read_lines(struct ctl *ctl, const char *file, char *text, uint32_t major)
{
    struct hba_reader reader = hba_reader_begin(text, major);
    struct node *lines = tree_list(&ctl->tree);
    struct hba_line line;

    while (lines != NULL && hba_next_line(&reader, &line)) {
        struct hba_span rest = line.span;
        const struct hba_span first = hba_take_word(&rest);
        char *rule = &text[first.text - text];

        if (first.length > 0) {
            hba_join(
                (struct hba_span){rule, (size_t)(rest.text - rule) + rest.length, major}, rule);
            tree_append(lines, make_item(ctl, rule, file, major, line.number));
        }
    }
    return lines;
}

enum status import_check_lines(const struct node *lines, struct err *err)
{
    for (const struct node *at = lines == NULL ? NULL : lines->first; at != NULL; at = at->next) {
        if (node_text(at) != NULL && text_starts_with(at->text, MARK)) {
            return ERR(
                err, REFUSED,
                "a rule has the prefix \"%.*s:\"; write its names in UTF-8, and remove the prefix",
                (int)strcspn(at->text, ":"), at->text);
        }
    }
    return STATUS_OK;
}
