/*
 * A library for PostgreSQL that insists on being preloaded, as pgaudit does. It borrows the mark of
 * its version from one of PostgreSQL's own, so it needs no headers and fits each version.
 */
#include <dlfcn.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

/* NOLINTBEGIN: PostgreSQL chooses these names. */
extern char pkglib_path[];
extern bool process_shared_preload_libraries_in_progress;

const void *Pg_magic_func(void);
void _PG_init(void);
unsigned long answer(void);
const void *pg_finfo_answer(void);

const void *Pg_magic_func(void)
{
    char path[1100];
    const void *(*magic)(void);

    (void)snprintf(path, sizeof path, "%s/plpgsql.so", pkglib_path);
    *(void **)&magic = dlsym(dlopen(path, RTLD_LAZY), "Pg_magic_func");
    return magic();
}

void _PG_init(void)
{
    if (!process_shared_preload_libraries_in_progress) {
        exit(1);
    }
}

unsigned long answer(void)
{
    return 42;
}

const void *pg_finfo_answer(void)
{
    static const int version = 1;

    return &version;
}
/* NOLINTEND */
