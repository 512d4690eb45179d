#include "cli/editor_sys.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "cli/kit/run_sys.h"

#define TEXT_BYTES_MAX ((size_t)1 << 20)

static enum status sys_err(struct err *err, const char *what, const char *name)
{
    return ERR(err, IO, "could not %s \"%s\": %s", what, name, strerror(errno));
}

static int run_on_terminal(const char *const argv[], struct err *err)
{
    return run_process(&(struct run){.argv = argv, .outlives_signals = true}, err);
}

/* $EDITOR is a line for the shell, and may have arguments. The path is never part of that line. The
 * shell has to outlive a Ctrl-C, which in vi only ends the typing of text. */
static int run_editor(const char *path, struct err *err)
{
    static const char line[] = "trap : INT QUIT; eval \"$EDITOR\" '\"$1\"'";
    const char *chosen = getenv("EDITOR");
    int status;

    if (chosen != NULL && chosen[0] != '\0') {
        return run_on_terminal(
            (const char *const[]){"/bin/sh", "-c", line, "editor", path, NULL}, err);
    }
    status = run_on_terminal((const char *const[]){"editor", path, NULL}, err);
    if (status != RUN_MISSING) {
        return status;
    }
    return run_on_terminal((const char *const[]){"vi", path, NULL}, err);
}

static enum status wait_for_editor(const char *path, struct err *err)
{
    const int status = run_editor(path, err);

    if (status == 0 || status == RUN_FAILED) {
        return status == 0 ? STATUS_OK : err->status;
    }
    return ERR(err, REFUSED, "the editor failed (status %d)", status == RUN_MISSING ? 127 : status);
}

/* A name of a cluster may have characters that a file name should not. */
static void add_file_name(const char *name, struct text *path)
{
    for (; *name != '\0'; name++) {
        text_addf(path, "%c", *name == '/' ? '_' : *name);
    }
}

enum status editor_create(const char *name, char path[EDITOR_PATH_SIZE], struct err *err)
{
    const char *folder = getenv("TMPDIR");
    struct text text;
    int fd;

    text_init(&text, path, EDITOR_PATH_SIZE);
    text_addf(&text, "%s/", folder == NULL || folder[0] == '\0' ? "/tmp" : folder);
    add_file_name(name, &text);
    text_add(&text, "-config-XXXXXX.yaml");
    if (text_overflowed(&text)) {
        return ERR(err, INVALID, "TMPDIR is too long");
    }
    fd = mkstemps(path, (int)strlen(".yaml"));
    if (fd == -1) {
        return sys_err(err, "create", path);
    }
    (void)close(fd);
    return STATUS_OK;
}

enum status editor_run(
    const char *path, const char *text, char **edited, size_t *length, struct err *err)
{
    FILE *file = fopen(path, "w");
    bool written;
    enum status status;

    *edited = NULL;
    if (file == NULL) {
        return sys_err(err, "write", path);
    }
    written = fputs(text, file) >= 0;
    if (fclose(file) != 0 || !written) {
        return sys_err(err, "write", path);
    }
    status = wait_for_editor(path, err);
    return status != STATUS_OK ? status
                               : file_read_alloc(path, TEXT_BYTES_MAX, edited, length, err);
}

void editor_remove(const char *path)
{
    (void)unlink(path);
}

static enum status read_stdin(char **data, size_t *length, struct err *err)
{
    char *text = malloc(TEXT_BYTES_MAX + 1);

    if (text == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    *length = fread(text, 1, TEXT_BYTES_MAX + 1, stdin);
    if (ferror(stdin) != 0 || *length > TEXT_BYTES_MAX) {
        free(text);
        return ERR(err, INVALID, "could not read standard input, or the input is too large");
    }
    text[*length] = '\0';
    *data = text;
    return STATUS_OK;
}

enum status editor_read(const char *path, char **data, size_t *length, struct err *err)
{
    *data = NULL;
    return text_equal(path, "-") ? read_stdin(data, length, err)
                                 : file_read_alloc(path, TEXT_BYTES_MAX, data, length, err);
}
