#include "findings/older.h"

#include <string.h>

#include "base/attr.h"
#include "base/text.h"
#include "base/words.h"

static bool contains(const char *text, const char *words)
{
    return strstr(text, words) != NULL;
}

bool older_proof_holds(const char *proof)
{
    return proof[0] != '\0' && !text_starts_with(proof, WORDS_PROOF_NONE) &&
           !text_starts_with(proof, WORDS_PROOF_IN_PART);
}

enum answer_code older_answer_code(const char *body)
{
    /* The beginnings come first, because the rest of those answers may quote anything. */
    static const struct {
        bool (*has)(const char *text, const char *words);
        const char *words;
        enum answer_code code;
    } answers[] = {
        {text_starts_with, WORDS_RELOAD_FAILED,  ANSWER_RELOAD_FAILED },
        {text_starts_with, WORDS_RELOAD_IN_PART, ANSWER_RELOAD_IN_PART},
        {text_starts_with, WORDS_CALLED_OFF,     ANSWER_CALLED_OFF    },
        {text_ends_with,   WORDS_BUSY,           ANSWER_BUSY          },
        {text_ends_with,   WORDS_NOT_PENDING,    ANSWER_NOT_PENDING   },
        {text_ends_with,   WORDS_NOT_LOWER,      ANSWER_NOT_LOWER     },
        {contains,         WORDS_UNKNOWN,        ANSWER_UNKNOWN       },
        {contains,         WORDS_TRY_AGAIN,      ANSWER_TRY_AGAIN     },
    };

    for (size_t i = 0; i < ARRAY_SIZE(answers); i++) {
        if (answers[i].has(body, answers[i].words)) {
            return answers[i].code;
        }
    }
    return ANSWER_PLAIN;
}
