#include "cli/output/colour_sys.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/text.h"

bool colour_has_terminal(FILE *stream)
{
    const char *kind = getenv("TERM");

    return isatty(fileno(stream)) == 1 && (kind == NULL || !text_equal(kind, "dumb"));
}

bool colour_is_wanted(void)
{
    const char *refusal = getenv("NO_COLOR");

    return colour_has_terminal(stdout) && (refusal == NULL || refusal[0] == '\0');
}
