#include "cli/output/colour.h"

#include "base/attr.h"

void colour_begin(struct text *out, enum colour colour)
{
    static const char *const codes[] = {
        [COLOUR_GOOD] = "32",  [COLOUR_WARNING] = "33", [COLOUR_WRONG] = "31",
        [COLOUR_STRONG] = "1", [COLOUR_PLACE] = "36",
    };

    if (colour != COLOUR_NONE) {
        text_addf(out, "\033[%sm", codes[colour]);
    }
}

void colour_end(struct text *out, enum colour colour)
{
    if (colour != COLOUR_NONE) {
        text_add(out, "\033[0m");
    }
}

void colour_add(struct text *out, enum colour colour, const char *string, size_t length)
{
    colour_begin(out, colour);
    text_add_bytes(out, string, length);
    colour_end(out, colour);
}

static enum colour colour_of_state(const char *state)
{
    static const char *const down[] = {"stopped", "crashed", "unknown"};

    if (text_equal(state, "running") || text_equal(state, "streaming")) {
        return COLOUR_GOOD;
    }
    for (size_t i = 0; i < ARRAY_SIZE(down); i++) {
        if (text_equal(state, down[i])) {
            return COLOUR_WRONG;
        }
    }
    return text_ends_with(state, "failed") ? COLOUR_WRONG : COLOUR_WARNING;
}

enum colour colour_of_member_cell(const char *column, const char *value)
{
    if (text_equal(column, "State")) {
        return colour_of_state(value);
    }
    if (text_equal(column, "Role") && text_ends_with(value, "Leader")) {
        return COLOUR_STRONG;
    }
    return text_starts_with(column, "Pending restart") ? COLOUR_WARNING : COLOUR_NONE;
}
