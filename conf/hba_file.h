/*
 * conf/hba_file.h - the rules in the text of a generated pg_hba.conf, and whether somebody has
 * edited them. Pure.
 *
 * The file ends with a checksum of its rules. So an edit shows even to a daemon that has not
 * written the file, and a change of the settings never looks like one.
 *
 * The checksum and the marks are a stored format. They count physical lines, with the comment
 * behind a rule, so they do not use the reader in pgfiles/. With another sum, each file that an
 * older release has written would look edited.
 *
 * Below the checksum is an id for each rule of the settings. These tell which lines were added or
 * removed by hand. They are no text, so that a search and replace in the file leaves them alone.
 */
#ifndef PGBATON_CONF_HBA_FILE_H
#define PGBATON_CONF_HBA_FILE_H

#include <stdint.h>

#include "base/text.h"
#include "pgfiles/hba_line.h"

/* The daemon finds the line below it by this text. */
#define HBA_LET_IN_MARK                                                                        \
    "# PostgreSQL refused pgbaton, so the next line lets it in. Delete these lines when the\n" \
    "# login of postgresql.authentication.superuser works without them.\n"

/* By these two a line with a host name can be put back: the first stands before it, the second
 * behind each line that takes its place. */
#define HBA_ORIGINAL_MARK "# While the name server does not answer, addresses replace this line: "
#define HBA_ADDRESS_MARK  " # The last address of the name above."

/* The first ends a line of pgctl/datadir/hba_members.h. The second makes a line a comment. */
#define HBA_MEMBER_MARK    " # pgbaton keeps this login open for a member."
#define HBA_SET_ASIDE_MARK "# Set aside by pgbaton: "

/* It ends a line of pgctl/datadir/hba_bans_sys.h. */
#define HBA_BAN_MARK " # From manual_rejects. To lift the ban, delete this line on the primary."

/* Where HBA_LET_IN_MARK is in the text; "" if it is not. */
const char *hba_file_find_let_in(const char *text);

bool hba_file_admits_members(const char *text);
bool hba_file_is_set_aside(const char *line);

/* True if the line, which has no line break, ends with HBA_BAN_MARK. */
bool hba_file_is_ban(const char *line);

/* True if any line of the text has HBA_ORIGINAL_MARK. */
bool hba_file_has_original(const char *text);

/* What follows HBA_LET_IN_MARK and its line, if the text begins with them; else the whole text. It
 * serves pg_ident.conf too. */
const char *hba_file_after_let_in(const char *text);

struct hba_file_rule {
    const char *bytes; /* In the text of the file, without the blanks around the line. */
    size_t length;
};

/* Gets the next rule, and moves `*at` behind it. It leaves out comments, and undoes what the marks
 * above stand for. False at the end of the text. */
bool hba_file_next(const char **at, struct hba_file_rule *rule);

/* A checksum of these rules and their order. */
uint32_t hba_file_sum(const char *text);

/* Gets the next line that the settings or the user have written, even a comment. False at the end
 * of the text, which must have no carriage returns in its marks. */
bool hba_file_next_line(struct hba_reader *reader, struct hba_span *line);

/* A checksum of the fields of a line, whatever its blanks and comment are; 0 if it has none. */
uint64_t hba_file_rule_id(struct hba_span line);

/* True if the two rules name the same databases, users and address. */
bool hba_file_ids_are_akin(uint64_t a, uint64_t b);

/* Adds the lines with the checksum and the ids to the text of a whole file. */
void hba_file_add_sum(struct text *file);

/* The rest of a generated text from those lines on; "" if it has none. */
const char *hba_file_find_sum(const char *text);

/* Returns how many ids the text has, and stores them unless `ids` is NULL. */
size_t hba_file_read_ids(const char *text, uint64_t *ids);

/* True if the checksum in `text` is that of the rules in `generated`. */
bool hba_file_stems_from(const char *text, const char *generated);

enum hba_file_state {
    HBA_FILE_NO_SUM,
    HBA_FILE_AS_WRITTEN,
    HBA_FILE_EDITED,
    HBA_FILE_SET_ASIDE, /* It has lines with HBA_SET_ASIDE_MARK. */
};

enum hba_file_state hba_file_judge(const char *text);

#endif
