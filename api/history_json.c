#include "api/history_json.h"

#include <jansson.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/path.h"
#include "conf/history_file.h"

#define PATH_SIZE 4096

char *history_read_earlier(const char *store_dir)
{
    char path[PATH_SIZE];
    char *text = NULL;
    json_t *entries;
    struct err err;

    if (store_dir == NULL) {
        return NULL;
    }
    path_print(path, sizeof path, "%s/" HISTORY_FILE_NAME, store_dir);
    if (file_read_alloc(path, HISTORY_FILE_BYTES, &text, NULL, &err) != STATUS_OK) {
        if (err.status != STATUS_NOT_FOUND) {
            log_warning("the history is missing its earlier entries: %s", err.text);
        }
        return NULL;
    }
    entries = json_loads(text, 0, NULL);
    if (!json_is_array(entries)) {
        log_warning("the history is missing its earlier entries: \"%s\" is not a JSON array", path);
        free(text);
        text = NULL;
    }
    json_decref(entries);
    return text;
}

char *history_join(const char *earlier, char *own, uint64_t max)
{
    json_t *entries;
    json_t *newer;
    char *text;
    int failed;

    if (earlier == NULL) {
        return own;
    }
    entries = json_loads(earlier, 0, NULL);
    newer = json_loads(own, 0, NULL);
    ASSERT(entries != NULL && newer != NULL);
    while (max != 0 && json_array_size(entries) > 0 &&
           json_array_size(entries) + json_array_size(newer) > max) {
        (void)json_array_remove(entries, 0); /* It is there. */
    }
    failed = json_array_extend(entries, newer);
    text = json_dumps(entries, 0);
    ASSERT(failed == 0 && text != NULL);
    json_decref(entries);
    json_decref(newer);
    free(own);
    return text;
}
