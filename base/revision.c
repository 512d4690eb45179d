/*
 * The Makefile compiles this file a second time with REVISION, and links only the three programs
 * with that object. So a commit changes neither the library nor the tests.
 */
#include "base/revision.h"

#include <string.h>

#include "base/name.h"

#ifndef REVISION
#define REVISION ""
#endif

const char *product_revision(void)
{
    return REVISION;
}

const char *product_full_version(void)
{
    return REVISION[0] == '\0' ? PRODUCT_VERSION : PRODUCT_VERSION "+" REVISION;
}

bool product_is_too_old(const char *version)
{
    return version[0] != '\0' && strverscmp(version, PRODUCT_PREVIOUS_VERSION) < 0;
}
