#include "conf/hba_file.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "pgfiles/hba_rule.h"

#define SUM_MARK "# By this checksum pgbaton notices edited rules: "
#define IDS_MARK "# By these pgbaton keeps your edits of this file, so leave them as they are:"
#define BLANKS   " \t\r"

#define HEX_DIGITS   "0123456789abcdef"
#define ID_DIGITS    16
#define IDS_PER_LINE 32

static const char *next_line(const char *at)
{
    at += strcspn(at, "\n");
    return at + (*at == '\n');
}

static bool ends_with(const char *bytes, size_t length, const char *mark)
{
    return length >= strlen(mark) && memcmp(&bytes[length - strlen(mark)], mark, strlen(mark)) == 0;
}

const char *hba_file_find_let_in(const char *text)
{
    const char *found = strstr(text, HBA_LET_IN_MARK);

    return found != NULL ? found : "";
}

bool hba_file_admits_members(const char *text)
{
    return strstr(text, HBA_MEMBER_MARK) != NULL;
}

bool hba_file_is_set_aside(const char *line)
{
    return text_starts_with(line, HBA_SET_ASIDE_MARK);
}

bool hba_file_is_ban(const char *line)
{
    return text_ends_with(line, HBA_BAN_MARK);
}

bool hba_file_has_original(const char *text)
{
    return strstr(text, HBA_ORIGINAL_MARK) != NULL;
}

const char *hba_file_after_let_in(const char *text)
{
    return text_starts_with(text, HBA_LET_IN_MARK) ? next_line(&text[strlen(HBA_LET_IN_MARK)])
                                                   : text;
}

bool hba_file_next(const char **at, struct hba_file_rule *rule)
{
    while (**at != '\0') {
        const char *line = *at;

        *at = hba_file_after_let_in(line);
        if (*at != line) {
            continue;
        }
        *at = next_line(line);
        if (text_starts_with(line, HBA_ORIGINAL_MARK)) {
            line += strlen(HBA_ORIGINAL_MARK);
        }
        line += strspn(line, BLANKS);
        *rule = (struct hba_file_rule){.bytes = line, .length = strcspn(line, "\n")};
        while (rule->length > 0 && strchr(BLANKS, line[rule->length - 1]) != NULL) {
            rule->length--;
        }
        if (ends_with(line, rule->length, HBA_MEMBER_MARK)) {
            rule->length -= strlen(HBA_MEMBER_MARK);
        }
        if (rule->length > 0 && line[0] != '#' &&
            !ends_with(line, rule->length, HBA_ADDRESS_MARK)) {
            return true;
        }
    }
    return false;
}

uint32_t hba_file_sum(const char *text)
{
    struct hba_file_rule rule;
    uint32_t sum = 0;

    while (hba_file_next(&text, &rule)) {
        sum = crc32c(crc32c(sum, rule.bytes, rule.length), "\n", 1);
    }
    return sum;
}

/* --- The ids of the rules. --- */

bool hba_file_next_line(struct hba_reader *reader, struct hba_span *line)
{
    struct hba_line found;

    do {
        reader->rest = hba_file_after_let_in(reader->rest);
        if (text_starts_with(reader->rest, HBA_ORIGINAL_MARK)) {
            reader->rest += strlen(HBA_ORIGINAL_MARK);
        }
        if (!hba_next_line(reader, &found)) {
            return false;
        }
        *line = found.span;
    } while (text_starts_with(line->text, SUM_MARK) || text_starts_with(line->text, IDS_MARK) ||
             ends_with(line->text, line->length, HBA_ADDRESS_MARK) ||
             ends_with(line->text, line->length, HBA_MEMBER_MARK));
    return true;
}

/* It leaves out continuations. */
static uint32_t sum_word(uint32_t sum, struct hba_span word)
{
    for (size_t i = 0; i < word.length; i++) {
        const char *byte = &word.text[i];

        if (strchr("\r\n", *byte) == NULL && (*byte != '\\' || strspn(&byte[1], "\r\n") == 0)) {
            sum = crc32c(sum, byte, 1);
        }
    }
    return crc32c(sum, ",", 1);
}

static uint32_t sum_fields(uint32_t sum, struct hba_span line)
{
    for (struct hba_span field = hba_take_field(&line); field.length > 0;
         field = hba_take_field(&line)) {
        for (struct hba_span word = hba_take_word(&field); word.length > 0;
             word = hba_take_word(&field)) {
            sum = sum_word(sum, word);
        }
        sum = crc32c(sum, " ", 1);
    }
    return sum;
}

uint64_t hba_file_rule_id(struct hba_span line)
{
    const struct hba_rule rule = hba_rule_parse(line);
    uint32_t logins = sum_fields(0, line);

    if (hba_rule_is_whole(&rule)) {
        logins = sum_fields(sum_fields(0, rule.databases), rule.users);
        logins = hba_rule_is_for_tcp(&rule) ? sum_fields(logins, rule.address.span) : logins;
    }
    return ((uint64_t)logins << 32) | sum_fields(0, line);
}

bool hba_file_ids_are_akin(uint64_t a, uint64_t b)
{
    return a >> 32 == b >> 32;
}

/* The text grows while it is read, but only by lines that the reader skips. */
static void add_ids(struct text *file)
{
    struct hba_reader reader = hba_reader_begin(file->data, HBA_MAJOR_UNKNOWN);
    const char *end = &file->data[file->length];
    struct hba_span line;
    size_t count = 0;

    while (hba_file_next_line(&reader, &line) && line.text < end) {
        const uint64_t id = hba_file_rule_id(line);

        if (id != 0) {
            text_add(file, count++ % IDS_PER_LINE == 0 ? "\n" IDS_MARK : "");
            text_addf(file, " %016" PRIx64, id);
        }
    }
    text_add(file, "\n");
}

static uint64_t read_id(const char *digits)
{
    char id[ID_DIGITS + 1] = "";

    memcpy(id, digits, ID_DIGITS);
    return strtoull(id, NULL, 16);
}

size_t hba_file_read_ids(const char *text, uint64_t *ids)
{
    size_t count = 0;

    for (const char *at = strstr(text, IDS_MARK); at != NULL; at = strstr(at, IDS_MARK)) {
        for (at += strlen(IDS_MARK); *at == ' ' && strspn(&at[1], HEX_DIGITS) == ID_DIGITS;
             at += 1 + ID_DIGITS) {
            if (ids != NULL) {
                ids[count] = read_id(&at[1]);
            }
            count++;
        }
    }
    return count;
}

/* --- The whole file. --- */

void hba_file_add_sum(struct text *file)
{
    text_addf(file, SUM_MARK "%08" PRIx32, hba_file_sum(file->data));
    add_ids(file);
}

const char *hba_file_find_sum(const char *text)
{
    const char *last = "";

    for (const char *at = strstr(text, SUM_MARK); at != NULL; at = strstr(&at[1], SUM_MARK)) {
        last = at;
    }
    return last;
}

bool hba_file_stems_from(const char *text, const char *generated)
{
    char line[sizeof SUM_MARK + 8];

    text_print(line, sizeof line, SUM_MARK "%08" PRIx32, hba_file_sum(generated));
    return strstr(text, line) != NULL;
}

enum hba_file_state hba_file_judge(const char *text)
{
    if (strstr(text, SUM_MARK) == NULL) {
        return HBA_FILE_NO_SUM;
    }
    if (strstr(text, "\n" HBA_SET_ASIDE_MARK) != NULL) {
        return HBA_FILE_SET_ASIDE;
    }
    return hba_file_stems_from(text, text) ? HBA_FILE_AS_WRITTEN : HBA_FILE_EDITED;
}
