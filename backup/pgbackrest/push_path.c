#include "backup/pgbackrest/push_path.h"

#include <string.h>

#include "base/text.h"

#define BLANKS       " \t"
#define OF_THE_SHELL "$`\\;&|<>(){}*?[~#\n"
#define OPTION       "--pg1-path"

/* Takes the next word without its quotes. False if it is too long, or a quote has no end. */
static bool take_word(const char **at, char word[PUSH_PATH_SIZE])
{
    char quote = '\0';
    struct text text;

    text_init(&text, word, PUSH_PATH_SIZE);
    for (; **at != '\0' && (quote != '\0' || strchr(BLANKS, **at) == NULL); (*at)++) {
        if (**at == quote) {
            quote = '\0';
        } else if (quote == '\0' && (**at == '"' || **at == '\'')) {
            quote = **at;
        } else {
            text_add_bytes(&text, *at, 1);
        }
    }
    *at += strspn(*at, BLANKS);
    return quote == '\0' && !text_overflowed(&text);
}

static bool is_program(const char *word)
{
    return text_equal(word, BACKUP_PROGRAM) ||
           (word[0] == '/' && text_ends_with(word, "/" BACKUP_PROGRAM));
}

bool push_path_ask(const char *command, struct push_path *path, struct backups_call *call)
{
    const char *at = command + strspn(command, BLANKS);
    char word[PUSH_PATH_SIZE];
    bool pushes = false;
    bool has_file = false;
    bool is_path_next = false;

    *path = (struct push_path){.is_in_command = false};
    if (strpbrk(command, OF_THE_SHELL) != NULL || !take_word(&at, word) || !is_program(word)) {
        return false;
    }
    backups_call_init(call, "");
    backups_call_add(call, "%s", word);
    backups_call_add_each(call, "help archive-push pg1-path");
    while (*at != '\0') {
        if (!take_word(&at, word)) {
            return false;
        }
        if (text_equal(word, "archive-push")) {
            pushes = true;
        } else if (text_equal(word, "%p")) {
            has_file = true;
        } else if (strchr(word, '%') != NULL) {
            return false; /* With an absolute path of the file, pg1-path does not matter. */
        } else if (is_path_next) {
            path->is_in_command = text_copy(path->dir, sizeof path->dir, word);
        } else if (text_starts_with(word, OPTION "=")) {
            path->is_in_command = text_copy(path->dir, sizeof path->dir, word + strlen(OPTION "="));
        } else {
            backups_call_add(call, "%s", word);
        }
        is_path_next = text_equal(word, OPTION);
    }
    return pushes && has_file && !call->overflow;
}

/* With several servers, newer versions put a line for each below "current:". */
bool push_path_answer(const char *output, struct push_path *path)
{
    static const char *const labels[] = {"\ncurrent: ", "\ncurrent:\n  pg1: "};
    const char *current = strstr(output, "\ncurrent:");
    struct text text;

    text_init(&text, path->dir, sizeof path->dir);
    if (current == NULL) {
        return strstr(output, "'pg-path' option help") != NULL;
    }
    for (size_t i = 0; i < ARRAY_SIZE(labels); i++) {
        if (text_starts_with(current, labels[i])) {
            const char *value = current + strlen(labels[i]);

            text_add_bytes(&text, value, strcspn(value, "\n"));
        }
    }
    return path->dir[0] == '/' && !text_overflowed(&text);
}

void push_path_blame(const struct push_path *path, const char *data_dir, struct finding *finding)
{
    if (path->is_in_command) {
        finding_make(finding, FINDING_ARCHIVE_COMMAND_PATH_WRONG, path->dir, data_dir);
    } else if (path->dir[0] == '\0') {
        finding_make(finding, FINDING_ARCHIVE_PATH_WRONG, "not set", data_dir);
    } else {
        finding_make(finding, FINDING_ARCHIVE_PATH_WRONG, path->dir, data_dir);
    }
}
