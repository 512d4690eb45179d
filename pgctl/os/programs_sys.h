/*
 * pgctl/os/programs_sys.h - where the programs of PostgreSQL are, if the settings do not say it.
 */
#ifndef PGBATON_PGCTL_PROGRAMS_SYS_H
#define PGBATON_PGCTL_PROGRAMS_SYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "conf/conf.h"
#include "conf/problem.h"

/* Versions that are not there yet will be where the others are. */
#define PROGRAMS_MAJOR_LAST 99

/* 15 of "postgres (PostgreSQL) 15.18 (Debian ...)", which --version prints; 0: it names none. */
uint32_t programs_major(const char *version);

/* True if there is a program of that name in the directory. */
bool programs_are_in(const char *dir, const char *postgres);

/*
 * Finds the directory that has the server program `postgres`, and copies it into `dir`. It looks in
 * the directories of `path`, a list with colons. Then it looks in the layouts that have one
 * directory for each version (base/layout.h). It takes that
 * of `major`, or the newest one if this is 0. `root` is put before these directories, and is ""
 * outside of tests. False if there is no such directory.
 *
 * All programs are taken from this one directory. Debian has wrappers of some of them in /usr/bin,
 * which choose a version of their own.
 */
MUST_CHECK bool programs_find(
    const char *postgres, const char *path, const char *root, uint32_t major, char *dir,
    size_t size);

/*
 * True if this shell command begins with a program that does not exist, neither at its path nor in
 * `path`, a list with colons. Then `program` is its name. False if only a shell could tell.
 */
MUST_CHECK bool programs_miss(const char *command, const char *path, char *program, size_t size);

/*
 * Warns of what the settings need and this machine does not have: the program of each callback,
 * script and method in use, the locale of a new cluster, and a required watchdog.
 */
void programs_check(const struct conf *conf, struct problems *problems);

/* True if the locale that the environment names (LC_ALL, LC_*, LANG) is installed, or if it names
 * none. */
bool programs_have_locale(void);
bool programs_know_locale(const char *name); /* The same for this locale. */

/*
 * True if a database with the encoding UTF8 can use this locale, which holds for C and for UTF-8
 * locales. With NULL it is the locale that the environment names for `category`, such as
 * "LC_CTYPE". False if it is not installed.
 */
bool programs_locale_allows_utf8(const char *name, const char *category);

#endif
