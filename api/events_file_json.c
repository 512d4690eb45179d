#include "api/events_file_json.h"

#include <stdlib.h>

#include "api/events_json.h"
#include "base/assert.h"
#include "base/file_sys.h"
#include "base/path.h"
#include "ha/events/event_msgpack.h"

/* The file tells nothing of the cluster, so its view stays empty. */
struct stored {
    struct event_store store;
    struct cluster cluster;
    struct ha_view view;
    struct api_raft raft;
};

static char *print_events(struct stored *stored)
{
    json_t *root;
    char *json;

    stored->view.cluster = &stored->cluster;
    stored->raft.events = &stored->store;
    root = events_make_all(&(struct show){.view = &stored->view, .raft = &stored->raft});
    json = json_dumps(root, 0);
    ASSERT(json != NULL);
    json_decref(root);
    return json;
}

enum status events_read_file(const char *store_dir, char **json, struct err *err)
{
    struct stored *stored = calloc(1, sizeof *stored);
    char path[4096];
    char *bytes = NULL;
    size_t size = 0;
    enum status status;

    ASSERT(stored != NULL);
    path_print(path, sizeof path, "%s/" EVENT_FILE_NAME, store_dir);
    status = file_read_alloc(path, EVENT_FILE_BYTES_MAX, &bytes, &size, err);
    if (status == STATUS_OK) {
        status = event_decode((const uint8_t *)bytes, size, true, &stored->store, err);
    }
    *json = status == STATUS_OK ? print_events(stored) : NULL;
    free(bytes);
    free(stored);
    return status;
}
