/* regex.c - compiles and matches with PCRE2. */
#include "base/regex.h"

#include "base/re2_core.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

enum {
    REGEX_WORKSPACE_WORDS = 1000, /* for 166 states at one time */
    /* The limits of backtracking. A step may read the whole name, so the work
     * is the steps times the bytes of the name. */
    REGEX_BACKTRACK_WORK = 128 << 20,
    REGEX_BACKTRACK_STEPS = 500 * 1000,
    REGEX_BACKTRACK_KIB = 1024,
    /* The time that a search may take. */
    REGEX_SEARCH_NS = 300 * 1000 * 1000,
    REGEX_NAME_NS = 1000,
    REGEX_BYTE_NS = 100,
    /* Reading the clock costs more than a simple match. So it is read only
     * after names that were granted this much time. */
    REGEX_CHECK_NS = 200 * 1000,
};

struct regex {
    pcre2_code *code;
    pcre2_match_data *match;
};

static void *regex_allocate(size_t bytes, void *arena)
{
    return arena_alloc(arena, bytes);
}

/* The arena frees everything at its reset. */
static void regex_keep(void *ptr, void *arena)
{
    (void)ptr;
    (void)arena;
}

static enum err regex_explain(int code, struct why *why)
{
    PCRE2_UCHAR text[128];

    (void)pcre2_get_error_message(code, text, sizeof(text));
    return why_set(why, ERR_INVALID_REGULAR_EXPRESSION,
                   "the regular expression is not valid: %s",
                   (const char *)text);
}

enum err regex_compile(struct str expression, struct arena *arena,
                       struct regex **out, struct why *why)
{
    /* The DFA matcher runs a possessive repetition as a match of its own. */
    const uint32_t options = PCRE2_ANCHORED | PCRE2_ENDANCHORED | PCRE2_UTF |
                             PCRE2_DOLLAR_ENDONLY | PCRE2_NO_AUTO_POSSESS |
                             PCRE2_NO_AUTO_CAPTURE | PCRE2_ALT_CIRCUMFLEX;
    pcre2_general_context *memory;
    struct str translated;
    pcre2_code *code;
    size_t position;
    int failure;
    enum err err;

    if (expression.len > REGEX_BYTES_MAX) {
        return why_set(why, ERR_INVALID_REGULAR_EXPRESSION,
                       "the regular expression has %zu bytes: shorten it to %d",
                       expression.len, REGEX_BYTES_MAX);
    }
    err = re2_translate(expression, arena, &translated, why);
    if (err) {
        return err;
    }
    memory = pcre2_general_context_create(regex_allocate, regex_keep, arena);
    code = pcre2_compile((PCRE2_SPTR)translated.ptr, translated.len, options,
                         &failure, &position,
                         pcre2_compile_context_create(memory));
    if (code == NULL) {
        return regex_explain(failure, why);
    }
    *out = ARENA_NEW(arena, struct regex);
    (*out)->code = code;
    (*out)->match = pcre2_match_data_create(1, memory);
    return ERR_NONE;
}

/* Grants the time for one more name. False: the search has used more. */
static bool regex_has_time(struct regex_search *search, struct str name)
{
    if (search->until_ns == 0) {
        search->until_ns = search->cpu_ns() + REGEX_SEARCH_NS;
    }
    search->unchecked_ns += REGEX_NAME_NS + (int64_t)name.len * REGEX_BYTE_NS;
    if ((search->backtracks || search->unchecked_ns >= REGEX_CHECK_NS) &&
        !search->is_spent) {
        search->until_ns += search->unchecked_ns;
        search->unchecked_ns = 0;
        search->is_spent = search->cpu_ns() > search->until_ns;
    }
    return !search->is_spent;
}

static enum regex_result regex_run_dfa(const struct regex *regex,
                                       struct str name)
{
    int workspace[REGEX_WORKSPACE_WORDS];
    int found;

    found =
        pcre2_dfa_match(regex->code, (PCRE2_SPTR)name.ptr, name.len, 0, 0,
                        regex->match, NULL, workspace, ARRAY_COUNT(workspace));
    if (found < 0) {
        return found == PCRE2_ERROR_DFA_WSSIZE ? REGEX_TOO_COMPLEX
                                               : REGEX_NO_MATCH;
    }
    /* PCRE2_ENDANCHORED is not enough: with it, "a|abc" still matches "ab". The
     * longest match comes first. */
    return pcre2_get_ovector_pointer(regex->match)[1] == name.len
               ? REGEX_MATCH
               : REGEX_NO_MATCH;
}

static enum regex_result regex_backtrack(const struct regex *regex,
                                         struct str name)
{
    size_t steps = REGEX_BACKTRACK_WORK / (name.len + 1);
    struct arena scratch = {0};
    pcre2_general_context *memory =
        pcre2_general_context_create(regex_allocate, regex_keep, &scratch);
    pcre2_match_context *limits = pcre2_match_context_create(memory);
    int found;

    pcre2_set_match_limit(limits, (uint32_t)MIN(steps, REGEX_BACKTRACK_STEPS));
    pcre2_set_heap_limit(limits, REGEX_BACKTRACK_KIB);
    found = pcre2_match(regex->code, (PCRE2_SPTR)name.ptr, name.len, 0, 0,
                        pcre2_match_data_create(1, memory), limits);
    arena_reset(&scratch);
    if (found >= 0) {
        return REGEX_MATCH;
    }
    return found == PCRE2_ERROR_NOMATCH ? REGEX_NO_MATCH : REGEX_TOO_COMPLEX;
}

/* A larger workspace would not serve many alternatives: the DFA matcher's time
 * grows with the square of its states. Backtracking tries them one by one. */
enum regex_result regex_match(struct regex_search *search, struct str name)
{
    enum regex_result result;

    if (!regex_has_time(search, name)) {
        return REGEX_TOO_SLOW;
    }
    name = name.len == 0 ? STR_LIT("") : name;
    result = regex_run_dfa(search->regex, name);
    search->backtracks = result == REGEX_TOO_COMPLEX;
    return search->backtracks ? regex_backtrack(search->regex, name) : result;
}
