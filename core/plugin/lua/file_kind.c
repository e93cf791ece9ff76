/* file_kind.c - see file_kind.h. */
#include "plugin/lua/file_kind.h"

#include "plugin/lua/evaluate.h"
#include "plugin/lua/lexer.h"

#include <strings.h>

static bool kind_has_data_name(struct str path)
{
    static const char *const ends[] = {".csv", ".tsv",  ".txt",       ".env",
                                       ".ini", ".toml", ".properties"};

    for (size_t i = 0; i < ARRAY_COUNT(ends); i++) {
        size_t bytes = strlen(ends[i]);

        if (path.len >= bytes &&
            strncasecmp(path.ptr + path.len - bytes, ends[i], bytes) == 0) {
            return true;
        }
    }
    return false;
}

/* "return {", "local function" or "local NAME =", but not "local time". */
static bool kind_begins_like_script(struct str text)
{
    struct lexer lexer;
    bool is_local;

    lexer_init(&lexer, text);
    lexer_next(&lexer);
    is_local = lexer_is_word(&lexer, "local");
    if (!is_local && !lexer_is_word(&lexer, "return")) {
        return false;
    }
    lexer_next(&lexer);
    if (!is_local) {
        return lexer_is_sign(&lexer, '{');
    }
    if (lexer_is_word(&lexer, "function")) {
        return true;
    }
    lexer_next(&lexer);
    return lexer_is_sign(&lexer, '=');
}

static bool kind_is_setting(const struct file_kind_input *file,
                            const struct lexer *lexer)
{
    for (size_t i = 0; i < file->settings_count; i++) {
        if (lexer_is_word(lexer, file->settings[i])) {
            return !evaluate_is_shared_name(lexer->text);
        }
    }
    return lexer_is_word(lexer, "include");
}

bool file_kind_is_lua(const struct file_kind_input *file)
{
    bool has_return = false;
    bool has_setting = false;
    bool has_only_words = true; /* as a list of "return" and "refund" has */
    struct lexer lexer;

    if (!file->compiles) {
        return kind_begins_like_script(file->text);
    }
    lexer_init(&lexer, file->text);
    for (lexer_next(&lexer); lexer.kind != LEXER_END; lexer_next(&lexer)) {
        has_return |= lexer_is_word(&lexer, "return");
        has_setting |= kind_is_setting(file, &lexer);
        has_only_words &=
            lexer_is_sign(&lexer, ',') ||
            (lexer.kind == LEXER_NAME && !lexer_is_word(&lexer, "true") &&
             !lexer_is_word(&lexer, "false") && !lexer_is_word(&lexer, "nil"));
    }
    return (has_return && !has_only_words) ||
           (has_setting && !kind_has_data_name(file->path));
}
