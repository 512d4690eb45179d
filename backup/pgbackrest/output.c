#include "backup/pgbackrest/output.h"

#include <string.h>

#include "backup/reach.h"

#define WARNING "WARN: "
#define ERROR   "ERROR: "

/* A time and the number of a process may stand before the level of a message. */
static bool is_warning(const char *line)
{
    return text_starts_with(line + strspn(line, "0123456789-:. P"), WARNING);
}

const char *backups_skip_warnings(const char *output)
{
    while (is_warning(output)) {
        do { /* The further lines of a message are indented. */
            output += strcspn(output, "\n");
            output += strspn(output, "\n");
        } while (output[0] == ' ');
    }
    return output;
}

static bool copy_message(const char *stream, const char *level, char *message, size_t size)
{
    const char *at = strstr(stream, level);

    if (at == NULL) {
        return false;
    }
    at += strlen(level);
    text_print(message, size, "%.*s", (int)text_line_length(at), at);
    return true;
}

bool backups_find_warning(const char *output, const char *errors, char *message, size_t size)
{
    return copy_message(is_warning(output) ? output : errors, WARNING, message, size);
}

bool backups_find_error(const char *output, const char *errors, char *message, size_t size)
{
    return copy_message(errors, ERROR, message, size) || copy_message(output, ERROR, message, size);
}

/* True for "... option 'NAME'". A line without its "=" can put a secret into such a name. */
static bool quotes_only_an_option(const char *message)
{
    static const char before[] = " option '";
    const char *name = strstr(message, before);

    if (name == NULL || message + strcspn(message, ":'\"=") < name) {
        return false;
    }
    name += strlen(before);
    return text_equal(name + strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_"), "'");
}

void backups_public_reason(const char *error, char *reason, size_t size)
{
    /* Such an error names only a file. */
    static const char *const of_system[] = {
        "Permission denied",         "No space left on device", "Disk quota exceeded",
        "Input/output error",        "Read-only file system",   "Stale file handle",
        "No such file or directory",
    };
    const char *at = error;
    const char *quote;
    size_t length;

    if (at[0] == '[') { /* The number or the name of the error. */
        at += strcspn(at, "]");
        at += strspn(at, "]: ");
    }
    if (text_starts_with(at, "raised from ") && strstr(at, ": ") != NULL) {
        at = strstr(at, ": ") + 2;
    }
    if (quotes_only_an_option(at)) {
        text_copy_short(reason, size, at);
        return;
    }
    length = strcspn(at, ":'\"=");
    for (size_t i = 0; i < ARRAY_SIZE(of_system); i++) {
        if (strstr(at, of_system[i]) != NULL) {
            length = (size_t)(strstr(at, of_system[i]) - at) + strlen(of_system[i]);
        }
    }
    quote = at[length] == '\'' ? strrchr(at, '\'') + 1 : "";
    if (length == 0 && text_equal(quote, " option")) {
        text_copy_short(reason, size, "an option in its configuration has an invalid value");
    } else {
        text_print(reason, size, "%.*s%s", (int)length, at, at[length] == '\0' ? "" : "[...]");
    }
}

bool backups_error_is_lost_info(const char *error)
{
    const bool names_info =
        strstr(error, "archive.info") != NULL || strstr(error, "backup.info") != NULL;

    if (strstr(error, "open missing file") != NULL || strstr(error, ".info is missing") != NULL) {
        return names_info;
    }
    /* stanza-create finds backups or WAL, and neither of the two files. */
    return text_starts_with(error, "[040]") && strstr(error, "not empty") != NULL;
}

bool backups_is_bad_file(int code)
{
    return code == BACKUPS_EXIT_FILE_MISSING || code == BACKUPS_EXIT_NOT_OPENED ||
           code == BACKUPS_EXIT_BAD_CIPHER;
}

/* The errors of the way to a repository. */
static const struct {
    int code;
    const char *name;
} outages[] = {
    {39,  "[ProtocolError]"       }, /* An error of HTTP. */
    {41,  "[FileOpenError]"       },
    {42,  "[FileReadError]"       }, /* Also a connection that breaks. */
    {49,  "[HostConnectError]"    },
    {53,  "[PathOpenError]"       },
    {66,  "[ProtocolTimeoutError]"},
    {100, "[KernelError]"         },
    {101, "[ServiceError]"        },
    {125, "[UnknownError]"        }, /* ssh has ended. */
};

bool backups_is_outage(int code, const char *errors)
{
    /* These two statuses stand for any error, and the text names the real one. */
    const bool is_wrapped = code == BACKUPS_EXIT_BAD_READ || code == BACKUPS_EXIT_NO_REPOSITORY;

    for (size_t i = 0; i < ARRAY_SIZE(outages); i++) {
        if (is_wrapped ? strstr(errors, outages[i].name) != NULL : code == outages[i].code) {
            return true;
        }
    }
    /* A share that is not mounted lacks archive.info. */
    return code == BACKUPS_EXIT_NO_REPOSITORY && strstr(errors, "[FileMissingError]") != NULL;
}

/* The last line may only say that no repository is valid. */
bool backups_find_outage(const char *errors, char *message, size_t size)
{
    return copy_message(errors, "Error: ", message, size) ||
           copy_message(errors, "Error] ", message, size) ||
           copy_message(errors, ERROR, message, size);
}

bool backups_find_refusal(int code, const char *errors, uint32_t number, char *message, size_t size)
{
    const char *list = strstr(errors, "archive-push command encountered error(s):");
    char label[sizeof " repo4294967295: "];

    text_print(label, sizeof label, " repo%u: ", (unsigned)number);
    if (code == BACKUPS_EXIT_SOME_FAILED && list != NULL) {
        return copy_message(list, label, message, size);
    }
    if (!copy_message(errors, label, message, size) &&
        !copy_message(errors, ERROR, message, size)) {
        text_print(message, size, "pgBackRest exited with status %d", code);
    }
    return true;
}

bool backups_piece_ends(struct backups_piece *piece, char byte, char end)
{
    if (byte == end) {
        piece->text[piece->length] = '\0';
        piece->length = 0;
    } else if (piece->length + 1 < sizeof piece->text) {
        piece->text[piece->length++] = byte;
    }
    return byte == end;
}

bool backups_read_segment(const char *path, char name[BACKUPS_SEGMENT_SIZE])
{
    if (strspn(path, BACKUPS_HEX) == BACKUPS_FOLDER_DIGITS && path[BACKUPS_FOLDER_DIGITS] == '/') {
        path += BACKUPS_FOLDER_DIGITS + 1;
    }
    text_copy_cut(name, BACKUPS_SEGMENT_SIZE, path);
    return strspn(path, BACKUPS_HEX) == BACKUPS_SEGMENT_SIZE - 1 &&
           path[BACKUPS_SEGMENT_SIZE - 1] == '-';
}
