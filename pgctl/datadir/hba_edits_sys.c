#include "pgctl/datadir/hba_edits_sys.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/hba_members.h"
#include "pgctl/datadir/hba_merge_sys.h"
#include "pgctl/datadir/hba_names_sys.h"
#include "pgctl/format/settings.h"

#define FILE_BYTES ((size_t)1 << 20)

/* Takes out what some editors add: a byte order mark, and carriage returns at the ends of lines. */
static void normalize(char *text)
{
    const char *from = text_after_bom(text);

    while (*from != '\0') {
        const size_t returns = strspn(from, "\r");
        const size_t length = returns > 0 ? returns : 1;

        if (returns == 0 || (from[returns] != '\n' && from[returns] != '\0')) {
            memmove(text, from, length);
            text += length;
        }
        from += length;
    }
    *text = '\0';
}

/* `*text` is for free(). It stays NULL if the file is missing or empty. */
static enum status read_file(const struct files *files, char **text, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->config_dir, "pg_hba.conf", err);

    *text = NULL;
    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    status = file_read_alloc(path, FILE_BYTES, text, NULL, err);
    files_act_end(files);
    if (*text != NULL && (*text)[0] == '\0') {
        free(*text);
        *text = NULL;
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status write_copy(const char *text, struct hba_edit *edit, struct err *err)
{
    char name[32];
    enum status status;

    text_print(name, sizeof name, "pg_hba.conf.edited-%08" PRIx32, hba_file_sum(text));
    status = files_path(edit->copy, edit->dir, name, err);
    if (status != STATUS_OK) {
        return status;
    }
    return file_replace_if_changed(edit->copy, text, strlen(text), 0600, NULL, err);
}

/* Any other file is the user's own from before the settings had rules, or that of initdb. */
static bool needs_merge(const char *text, const struct hba_edit *edit)
{
    const enum hba_file_state state = hba_file_judge(text);

    if (state == HBA_FILE_AS_WRITTEN) {
        return !text_starts_with(hba_file_after_let_in(text), SETTINGS_BANNER);
    }
    return state != HBA_FILE_NO_SUM || edit->written != NULL ||
           strstr(text, SETTINGS_BANNER) != NULL;
}

/* A file of 0.7.0 has only the checksum of all rules. One that was replaced whole has nothing. */
static const char *find_base(const char *text, const char *next, const struct hba_edit *edit)
{
    if (hba_file_read_ids(text, NULL) > 0) {
        return text;
    }
    return hba_file_stems_from(text, next) ? next : edit->written;
}

static struct text new_text(void)
{
    char *bytes = malloc(FILE_BYTES);
    struct text text;

    ASSERT(bytes != NULL);
    text_init(&text, bytes, FILE_BYTES);
    return text;
}

/* The checksums stay those of `next`, which is the base of the next merge. */
static void add_merged(const struct hba_merge *merge, struct hba_edit *edit, struct text *out)
{
    struct text lines = new_text();
    struct text first = new_text();
    enum hba_merged merged;
    struct text why;

    text_init(&why, edit->why, sizeof edit->why);
    merged = hba_merge(merge, &lines, &why);
    if (merged == HBA_MERGED_NO_EDIT) {
        text_add(out, merge->next);
    } else {
        hba_members_admit(
            &(struct hba_members){edit->logins, merge->next, lines.data, merge->major}, &first);
        edit->is_set_aside = merged == HBA_MERGED_SET_ASIDE;
        edit->admits_members = first.length > 0 && !hba_file_admits_members(merge->edited);
        text_add(out, SETTINGS_HBA_BANNER);
        hba_names_renew(first.data, out);
        hba_names_renew(lines.data, out);
        text_add(out, hba_file_find_sum(merge->next));
        out->overflow |= text_overflowed(&lines) || text_overflowed(&first);
    }
    free(lines.data);
    free(first.data);
}

uint32_t hba_read_major(const struct files *files)
{
    uint32_t major;

    files_act_begin(files);
    major = files_read_version(files);
    files_act_end(files);
    return major != 0 ? major : HBA_MAJOR_UNKNOWN;
}

static enum status merge_text(
    const struct hba_merge *merge, struct hba_edit *edit, char **merged, struct err *err)
{
    const char *let_in = hba_file_find_let_in(merge->edited);
    struct text out = new_text();

    text_add_bytes(&out, let_in, (size_t)(hba_file_after_let_in(let_in) - let_in));
    text_add(&out, out.length == 0 || text_ends_with(out.data, "\n") ? "" : "\n");
    add_merged(merge, edit, &out);
    if (text_overflowed(&out)) {
        free(out.data);
        edit->is_set_aside = edit->admits_members = false;
        return ERR(err, FULL, "with its edits, the file would exceed %zu bytes", FILE_BYTES);
    }
    *merged = out.data;
    return edit->is_set_aside ? write_copy(merge->edited, edit, err) : STATUS_OK;
}

enum status hba_edits_merge(
    const struct files *files, const char *next, struct hba_edit *edit, char **merged,
    struct err *err)
{
    char *text;
    enum status status = read_file(files, &text, err);

    *merged = NULL;
    edit->is_set_aside = edit->admits_members = false;
    if (text != NULL && needs_merge(text, edit)) {
        struct hba_merge merge = {.edited = text, .next = next, .major = hba_read_major(files)};

        normalize(text);
        merge.base = find_base(text, next, edit);
        merge.was_refused = edit->was_refused || hba_file_sum(text) == edit->refused_sum;
        status = merge_text(&merge, edit, merged, err);
    }
    free(text);
    return status;
}

enum status hba_edits_look(
    const struct files *files, struct hba_edit *edit, enum hba_file_state *state, struct err *err)
{
    char *text;
    enum status status = read_file(files, &text, err);

    *state = HBA_FILE_AS_WRITTEN;
    if (text != NULL) {
        normalize(text);
        *state = hba_file_judge(text);
    }
    if (*state != HBA_FILE_AS_WRITTEN) {
        edit->sum = hba_file_sum(text);
        status = write_copy(text, edit, err);
    }
    free(text);
    return status;
}
