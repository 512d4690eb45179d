#include "pgctl/datadir/hba_edits_sys.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_shared_sys.h"
#include "pgctl/datadir/hba_bans_sys.h"
#include "pgctl/datadir/hba_members.h"
#include "pgctl/datadir/hba_merge_sys.h"
#include "pgctl/datadir/hba_names_sys.h"
#include "pgctl/datadir/hba_record_sys.h"
#include "pgctl/format/settings.h"

#define FILE_BYTES ((size_t)1 << 20)

#define COPY_PREFIX "pg_hba.conf.edited-"
#define COPIES_MAX  5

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
static enum status read_file(
    const struct files *files, struct hba_edit *edit, char **text, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->config_dir, "pg_hba.conf", err);

    *text = NULL;
    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    status = file_read_alloc(path, FILE_BYTES, text, NULL, err);
    edit->seen = files_shared_sum(*text);
    edit->written_wall_ms = files_shared_written_wall_ms(path);
    edit->is_deferred = *text != NULL && edit->seen != edit->own &&
                        hba_file_judge(*text) != HBA_FILE_AS_WRITTEN &&
                        !files_shared_rests(path, edit->rest_ms);
    files_act_end(files);
    if (*text != NULL && (*text)[0] == '\0') {
        free(*text);
        *text = NULL;
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static struct text new_text(void)
{
    char *bytes = malloc(FILE_BYTES);
    struct text text;

    ASSERT(bytes != NULL);
    text_init(&text, bytes, FILE_BYTES);
    return text;
}

/* --- The copies. --- */

struct pruning {
    const char *spared;
    size_t count;
    struct kept_copy {
        int64_t wall_ms;
        char path[FILES_PATH_SIZE];
    } copies[COPIES_MAX];
};

/* Whenever the list is full, the oldest copy leaves it, and is removed. */
static enum status prune(const char *path, const char *name, const void *context, struct err *err)
{
    struct pruning *pruning = *(struct pruning *const *)context;
    struct kept_copy *oldest = pruning->copies;
    enum status status;

    if (!text_starts_with(name, COPY_PREFIX) || strlen(name) != strlen(COPY_PREFIX) + 8 ||
        text_equal(path, pruning->spared)) {
        return STATUS_OK;
    }
    pruning->copies[pruning->count].wall_ms = files_shared_written_wall_ms(path);
    text_copy_cut(pruning->copies[pruning->count].path, FILES_PATH_SIZE, path);
    if (++pruning->count < COPIES_MAX) {
        return STATUS_OK;
    }
    for (size_t i = 0; i < COPIES_MAX; i++) {
        oldest = pruning->copies[i].wall_ms < oldest->wall_ms ? &pruning->copies[i] : oldest;
    }
    status = file_remove(oldest->path, err);
    *oldest = pruning->copies[--pruning->count];
    return status;
}

static enum status name_copy(const char *text, struct hba_edit *edit, struct err *err)
{
    char name[32];

    text_print(name, sizeof name, COPY_PREFIX "%08" PRIx32, hba_file_sum(text));
    return files_path(edit->copy, edit->dir, name, err);
}

/* `sums` follows the text, unless it is "". */
static enum status write_copy(
    const char *text, const char *sums, struct hba_edit *edit, struct err *err)
{
    struct pruning *pruning = &(struct pruning){.spared = edit->copy};
    enum status status = name_copy(text, edit, err);
    struct text copy = new_text();
    bool is_new = false;

    text_addf(&copy, "%s%s%s", text, sums[0] == '\0' ? "" : "\n\n", sums);
    if (status == STATUS_OK) {
        status = file_replace_if_changed(edit->copy, copy.data, copy.length, 0600, &is_new, err);
    }
    free(copy.data);
    return status == STATUS_OK && is_new ? files_each(edit->dir, prune, (const void *)&pruning, err)
                                         : status;
}

/* The copy of a file without checksums, if it has them; else NULL. The result is for free(). */
static char *read_record(const char *text, struct hba_edit *edit)
{
    char *copy = NULL;
    struct err err;

    if (name_copy(text, edit, &err) != STATUS_OK ||
        file_read_alloc(edit->copy, FILE_BYTES, &copy, NULL, &err) != STATUS_OK) {
        return NULL; /* The file is then saved as the user's own. */
    }
    if (hba_file_read_ids(copy, NULL) == 0) {
        free(copy);
        return NULL;
    }
    return copy;
}

/* --- The merge. --- */

/* Any other file is the user's own from before the settings had rules, or that of initdb. */
static bool needs_merge(const char *text, const char *written)
{
    const enum hba_file_state state = hba_file_judge(text);

    if (state == HBA_FILE_AS_WRITTEN) {
        return !text_starts_with(hba_file_after_let_in(text), SETTINGS_BANNER);
    }
    return state != HBA_FILE_NO_SUM || written != NULL || strstr(text, SETTINGS_BANNER) != NULL;
}

/* A file of 0.7.0 has only the checksum of all rules. One that was replaced whole has nothing. */
static const char *find_base(const char *text, const char *next, const char *written)
{
    if (hba_file_read_ids(text, NULL) > 0) {
        return text;
    }
    return hba_file_stems_from(text, next) ? next : written;
}

static void add_members(
    const struct hba_merge *merge, const char *logins, const char *lines, struct text *out)
{
    struct text settings = new_text();
    struct text edited = new_text();

    hba_members_select(logins, merge->next, merge->major, &settings);
    hba_members_select(logins, lines, merge->major, &edited);
    hba_members_admit(&(struct hba_members){logins, settings.data, edited.data, merge->major}, out);
    free(settings.data);
    free(edited.data);
}

/* The checksums stay those of `next`, which is the base of the next merge. */
static void add_merged(const struct hba_merge *merge, struct hba_edit *edit, struct text *out)
{
    struct text lines = new_text();
    struct text first = new_text();
    enum hba_merged merged;
    bool is_changed;
    struct text why;

    text_init(&why, edit->why, sizeof edit->why);
    merged = hba_merge(merge, &lines, &why, &is_changed);
    edit->is_as_set = merged == HBA_MERGED_NO_EDIT;
    if (merged == HBA_MERGED_NO_EDIT) {
        text_add(out, merge->next);
    } else {
        add_members(merge, edit->logins, lines.data, &first);
        edit->is_set_aside = merged == HBA_MERGED_SET_ASIDE;
        edit->admits_members = first.length > 0 && !hba_file_admits_members(merge->edited);
        text_add(out, SETTINGS_HBA_BANNER);
        hba_names_renew(first.data, out);
        hba_names_renew(lines.data, out);
        text_add(out, hba_file_find_sum(merge->next));
        out->overflow |= text_overflowed(&lines) || text_overflowed(&first);
    }
    edit->is_kept = !is_changed && first.length == 0 && !hba_file_has_original(out->data) &&
                    hba_file_judge(merge->edited) == HBA_FILE_NO_SUM;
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
    return edit->is_set_aside ? write_copy(merge->edited, "", edit, err) : STATUS_OK;
}

/* PostgreSQL cannot load a file with a byte order mark. */
static enum status merge_file(
    struct hba_merge *merge, const char *raw, struct hba_edit *edit, char **merged, struct err *err)
{
    enum status status;

    edit->sum = hba_file_sum(merge->edited);
    merge->was_refused = edit->was_refused || edit->sum == edit->refused_sum;
    merge->may_lift = edit->may_lift;
    status = merge_text(merge, edit, merged, err);
    edit->is_kept = edit->is_kept && status == STATUS_OK && text_after_bom(raw) == raw;
    if (edit->is_kept) {
        status = write_copy(merge->edited, hba_file_find_sum(merge->next), edit, err);
        edit->is_kept = status == STATUS_OK; /* Without that record the file needs the sums. */
    }
    if (edit->is_kept) {
        text_copy_cut(*merged, FILE_BYTES, raw);
    }
    return status;
}

enum status hba_edits_merge(
    const struct files *files, const char *next, struct hba_edit *edit, char **merged,
    struct err *err)
{
    struct hba_merge merge = {.next = next, .major = hba_read_major(files)};
    const char *written = edit->written;
    char *record = NULL;
    char *text;
    char *raw;
    enum status status = read_file(files, edit, &raw, err);

    hba_record_note_role(files, edit);
    *merged = NULL;
    edit->is_set_aside = edit->admits_members = edit->is_kept = false;
    if (raw == NULL || edit->is_deferred) {
        free(raw);
        return status;
    }
    merge.edited = text = strdup(raw);
    ASSERT(text != NULL);
    normalize(text);
    if (written == NULL && hba_file_judge(text) == HBA_FILE_NO_SUM) {
        written = record = read_record(text, edit);
    }
    merge.lifted = hba_bans_find_lifted(edit, text, merge.major);
    if (needs_merge(raw, written) || merge.lifted.count > 0) {
        merge.base = find_base(text, next, written);
        status = merge_file(&merge, raw, edit, merged, err);
    }
    free(merge.lifted.items);
    free(text);
    free(record);
    free(raw);
    return status;
}

enum status hba_edits_look(
    const struct files *files, struct hba_edit *edit, enum hba_file_state *state, struct err *err)
{
    char *text;
    enum status status = read_file(files, edit, &text, err);

    *state = HBA_FILE_AS_WRITTEN;
    if (text != NULL) {
        normalize(text);
        *state = hba_file_judge(text);
    }
    if (*state != HBA_FILE_AS_WRITTEN) {
        const char *sums = *state == HBA_FILE_NO_SUM ? edit->written : "";

        edit->sum = hba_file_sum(text);
        status = edit->is_deferred || sums == NULL ? STATUS_OK : write_copy(text, sums, edit, err);
    }
    free(text);
    return status;
}

enum status hba_edits_read(const struct files *files, int64_t wall_ms, char **text, struct err *err)
{
    struct hba_edit edit = {.rest_ms = 0};
    const enum status status = read_file(files, &edit, text, err);

    if (*text != NULL && edit.written_wall_ms > wall_ms) {
        free(*text);
        *text = NULL;
    } else if (*text != NULL) {
        normalize(*text);
    }
    return status;
}
