/*
 * The journal of a long command, with one field of each type.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/assert.h"
#include "cli/kit/operation_sys.h"
#include "tests/fuzz/fuzz.h"

struct job {
    const char *text;
    char chars[16];
    uint32_t small;
    uint64_t large;
    bool flag;
    struct node *tree;
};

static const struct operation_step *find_steps(const void *job)
{
    static const struct operation_step steps[] = {
        {.name = "ask",            .phase = OPERATION_ASK},
        {.name = "work",                        .phase = OPERATION_WORK, .number = 1},
        {.name = "finish",.phase = OPERATION_FINAL, .number = 5},
        {.name = NULL                       },
    };

    (void)job;
    return steps;
}

static const struct operation_field fields[] = {
    OPERATION_FIELD("text", TEXT, struct job, text),
    OPERATION_FIELD("chars", CHARS, struct job, chars),
    OPERATION_FIELD("small", NUMBER, struct job, small),
    OPERATION_FIELD("large", NUMBER, struct job, large),
    OPERATION_FIELD("flag", FLAG, struct job, flag),
    OPERATION_FIELD("tree", TREE, struct job, tree),
    {.key = NULL},
};

/* A journal that was accepted must lead to the same step after it was saved again. */
static void save_and_recall(struct operation *operation)
{
    const struct job before = *(struct job *)operation->job;
    const struct job *after = operation->job;
    const uint32_t at = operation->at;
    const bool is_undoing = operation->is_undoing;
    struct err err;

    ASSERT(operation_step(operation)->phase >= OPERATION_WORK);
    if (operation_save(operation, &err) == STATUS_OK) {
        ASSERT(operation_recall(operation, &err) == STATUS_OK);
        ASSERT(operation->at == at && operation->is_undoing == is_undoing);
        ASSERT(after->small == before.small && after->large == before.large);
        ASSERT(after->flag == before.flag && (after->text == NULL) == (before.text == NULL));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct operation_kind kind = {
        .name = "fuzz", .steps = find_steps, .fields = fields};
    static uint64_t memory[(size_t)1 << 20];
    static struct ctl ctl;
    char dir[] = "/dev/shm/pgbaton-fuzz-XXXXXX";
    struct operation operation;
    struct job job = {.text = NULL};
    struct err err;
    FILE *file;

    ASSERT(mkdtemp(dir) != NULL);
    tree_init(&ctl.tree, memory, sizeof memory);
    operation_init(&operation, &kind, &ctl, dir, &job);
    file = fopen(operation.journal, "we");
    ASSERT(file != NULL);
    ASSERT(fwrite(data, 1, size, file) == size);
    ASSERT(fclose(file) == 0);
    if (operation_recall(&operation, &err) == STATUS_OK && operation.is_recalled) {
        save_and_recall(&operation);
    }
    ASSERT(unlink(operation.journal) == 0 && rmdir(dir) == 0);
    return 0;
}
