/* rewrite_private.h - shared by the files of rewrite.h.
 *
 * rewrite.c holds the tokens and the insertions. rewrite_select.c reads queries
 * and resolves names, and rewrite_expr.c reads expressions. The other files
 * decide what to convert and when to warn. SQLite has accepted the query
 * before, so the readers check no syntax and skip the keywords that do not
 * matter here. */
#ifndef SQL_REWRITE_PRIVATE_H
#define SQL_REWRITE_PRIVATE_H

#include "tools/sql/rewrite.h"
#include "tools/sql/tokens.h"

enum type_kind {
    TYPE_UNKNOWN,
    TYPE_NULL, /* also TRUE and FALSE: never converted */
    TYPE_NUMBER,
    TYPE_TIME,     /* a number that counts units since 1970 */
    TYPE_STAMP,    /* a time column as text: readable_* views, date(at) */
    TYPE_DERIVED,  /* a number from times that is not a time: a duration */
    TYPE_DIGITS,   /* a text from a time: substr(at, 1, 4) */
    TYPE_DATE,     /* a date that is not from a column: '2026-01-31', date() */
    TYPE_TEXT,     /* another string in quotes, and not a number */
    TYPE_NUMERAL,  /* a number as text: strftime('%H', at) */
    TYPE_JULIAN,   /* julianday() of a date that is not from a column */
    TYPE_MISTAKEN, /* meant as a date, but not one: date() - 1 */
};

enum { TYPE_DATE_WIDTH = 10, TYPE_DATETIME_WIDTH = 19 };

/* The known facts about the values of an expression. */
struct type {
    enum type_kind kind;
    double unit_ms; /* of TYPE_TIME: 1; 1000 for at / 1000 */
    int width;     /* of a text: 10 for date(), 19 for datetime(); 0: unknown */
    bool is_unix;  /* counts seconds because it is from unixepoch() or '%s' */
    bool is_made;  /* by one of SQLite's date functions */
    bool is_mixed; /* may also be another text: ifnull(expire_at, 'never') */
    bool is_year;  /* of TYPE_MISTAKEN: '2026', the start of a time as text */
    bool is_column;     /* the value of a time column, unchanged */
    bool is_shifted;    /* of TYPE_TIME: may be a duration, as at - x may */
    bool is_quoted;     /* a string constant that is not empty */
    bool is_computed;   /* has no affinity, so SQLite converts no text for it */
    bool converts_text; /* to a number in a comparison, by its affinity */
    bool is_text;       /* a column that is declared as text */
    bool is_config;     /* the value of a config: a text, and often a number */
    bool hides_numbers; /* in text: a config, a header, the result of -> */
    const char *words;  /* the usual values, with blanks between; or NULL */
    const char *field;  /* its path in records.decoded, or NULL */
    double value;       /* of a constant number, also in quotes; 0: unknown */
};

/* An expression, or a column of a table or query. Lists are linked by next. */
struct term {
    struct type type;
    size_t first; /* the tokens of an expression; last is inclusive */
    size_t last;
    struct str name;  /* of a column, or of a reference to one; else null */
    struct str table; /* the name or alias of a column's table */
    bool is_merged;   /* by USING, so `*` leaves this column out */
    bool is_hidden;   /* `*` and NATURAL leave this column out */
    /* Of a column of `records` that may have JSON, and of a reference to it
     * from the same SELECT; otherwise zero. */
    enum records_column record;
    bool is_watched;    /* by warn_if_unlike() */
    bool is_query;      /* a query in parentheses */
    struct term *items; /* the columns of that query, or a row's expressions */
    const struct term *expression; /* of a result; otherwise NULL */
    /* The operands of which it gives one, as coalesce() does; or NULL. */
    const struct term *choices;
    bool compares_choices;  /* as nullif() does */
    struct json_site *site; /* of `column ->> path`; otherwise NULL */
    struct term *next;
};

struct rewrite_token {
    struct token token;
    size_t close;       /* of "(": the position of its ")" */
    const char *before; /* inserted text, or NULL */
    const char *after;
    const char *instead; /* replaces the token, or NULL */
    const char *alias;   /* AS and a name, for the result before the token */
};

struct rewrite {
    struct sqlite3 *db;
    struct arena *arena;
    struct rewrite_token *tokens; /* followed by a TOKEN_END */
    size_t count;
    size_t at; /* the next token to read */
    int depth;
    struct scope *scope; /* the names that are visible at this token */
    bool is_changed;
    bool has_collation; /* the query chooses how texts compare */
    /* It compares two texts in quotes, as the parameters of a correct filter
     * do: `:p = 'all' or partition = :p`. */
    bool has_switch;
    enum err err; /* the first error */
    struct sql_mistake *mistake;
    const char *warning; /* the first one, or NULL */
    const char *text;
    int64_t earliest_ms; /* as in struct rewritten */
    struct type_watch watch;
    struct records_fields fields;
    struct records_field *last_field; /* that got a hidden column */
    enum records_column last_record;  /* of the latest field; zero: none */
    /* The compound queries around this token whose ORDER BY repeats an
     * expression of their results. Both must get the same changes. */
    int matching_count;
};

/* ---- rewrite.c ---- */

/* The token at this position; TOKEN_END outside the query. */
struct token rewrite_token(const struct rewrite *r, size_t at);
/* Whether the token at this position is one of the words: see token_is(). */
bool rewrite_is(const struct rewrite *r, size_t at, const char *words);
/* The value of a string constant; NULL for any other expression. */
const char *rewrite_string(const struct rewrite *r, const struct term *term);
/* Moves past the next token if it is one of the words. */
bool rewrite_take(struct rewrite *r, const char *words);
/* The position after this token, or after the parentheses that it opens. */
size_t rewrite_skip(const struct rewrite *r, size_t at);
/* Inserts text around the expression, outside of earlier insertions. */
void rewrite_wrap(struct rewrite *r, const struct term *term,
                  const char *before, const char *after);
/* The text of the expression, with the insertions so far. */
struct str rewrite_text(const struct rewrite *r, const struct term *term);
/* Has SQLite compute a constant expression. Returns the type of its value, such
 * as SQLITE_NULL; 0 after an error. whole: gets the value; may be NULL. */
int rewrite_evaluate(const struct rewrite *r, const char *expression,
                     int64_t *whole);
/* Replaces the token at this position. */
void rewrite_replace(struct rewrite *r, size_t at, const char *text);
/* Fails the query at this token, unless it has failed before. */
void rewrite_fail(struct rewrite *r, size_t at, const char *message);
/* Warns about the query, unless it has a warning. message: borrowed. */
void rewrite_warn(struct rewrite *r, const char *message);
/* Counts a level of recursion; the caller ends it with r->depth--. False: the
 * query is too deep and has failed. */
MUST_USE bool rewrite_enter(struct rewrite *r);

/* ---- rewrite_select.c ---- */

/* Reads a query up to the token `end`, and gives its columns. */
struct term *select_read(struct rewrite *r, size_t end);
/* The columns of the table or common table that is named at this token. Moves
 * r->at past the name and its arguments. */
struct term *select_table(struct rewrite *r);
/* The type of a column that is visible here. table: null if none is named. */
struct type select_find(const struct rewrite *r, struct str table,
                        struct str name);
/* The same for term.record. */
enum records_column select_find_record(const struct rewrite *r,
                                       struct str table, struct str name);
/* The expression of the current SELECT's result with this name. NULL: there is
 * none, or a column has the name. */
const struct term *select_find_alias(const struct rewrite *r, struct str name);
/* Whether a result of the current SELECT has this name. */
bool select_has_result(const struct rewrite *r, struct str name);

/* ---- rewrite_expr.c ---- */

/* Reads one expression. */
struct term *expr_read(struct rewrite *r);
/* Reads all expressions up to the token `end`, and skips the keywords and
 * commas between them. Gives the list. */
struct term *expr_read_all(struct rewrite *r, size_t end);

/* ---- rewrite_doubts.c ---- */

/* Arranges a warning if comparing the two probably does not do what was meant.
 * The result of the comparison stays the same. */
void doubt_compare(struct rewrite *r, struct term *a, struct term *b,
                   bool is_ordered);
/* The same for a value that the query sorts, or passes to min() or max().
 * type: that of the result, if the term is its name or position. */
void doubt_order(struct rewrite *r, const struct term *term, struct type type);
/* The same for the operands of + - * /, before type_of_operator(). */
void doubt_arithmetic(struct rewrite *r, const struct term *a,
                      const struct term *b);
/* The same for the arguments of any function, and for CAST. */
void doubt_call(struct rewrite *r, struct token function,
                const struct term *arguments);
void doubt_cast(struct rewrite *r, const struct term *term, struct token to);
/* Warns of a modifier of a date function that SQLite does not know.
 * modifiers: the arguments after the time. */
void doubt_modifiers(struct rewrite *r, const struct term *modifiers);
/* Warns if the next token is a JSON path with an index in the form of
 * `--where`: '$.items.0.sku'. */
void doubt_path(struct rewrite *r);

/* ---- rewrite_words.c ---- */

/* For type.words. table: in lower case. */
const char *words_of_column(const char *table, const char *name);
/* Warns if `other` is one of the term's words in another spelling. */
void words_compare(struct rewrite *r, const struct term *term,
                   const struct term *other);

/* ---- rewrite_fields.c ---- */

/* These return the path of `parent ->> step`, of a function's result, and of
 * the column `value` of json_each(). NULL: it is not a field. */
const char *field_below(struct rewrite *r, const char *parent,
                        const struct term *step);
const char *field_of_call(struct rewrite *r, struct token function,
                          const struct term *arguments);
const char *field_of_each(struct rewrite *r, const struct term *arguments);
/* For term.choices of a function's result. */
const struct term *field_choices(struct token function,
                                 const struct term *arguments);
/* Converts the term's fields for this use where it can, and watches them.
 * Returns whether it has converted one. */
bool field_use(struct rewrite *r, const struct term *term, enum field_use use);
/* The same for a term that meets a value of this type in a comparison or a sum.
 */
bool field_meet(struct rewrite *r, const struct term *term, struct type other);
/* The same for the arguments of any function. */
void field_pass(struct rewrite *r, struct token function,
                const struct term *arguments);
/* The same for `term LIKE pattern` and its kin. */
void field_match(struct rewrite *r, const struct term *term,
                 const struct term *pattern);
/* These note that the query orders by the term, or compares it with another. */
void field_order(struct rewrite *r, const struct term *term);
void field_compare(struct rewrite *r, const struct term *term,
                   const struct term *other, bool is_ordered);
/* The same for `term IN (SELECT column ...)`. */
void field_compare_in(struct rewrite *r, const struct term *term,
                      const struct term *column);

/* ---- rewrite_json.c ---- */

/* These change `json -> step` or `json ->> step`, and a call of any function.
 * They return the result's site. */
struct json_site *json_rewrite_arrow(struct rewrite *r, const struct term *json,
                                     const struct term *step);
struct json_site *json_rewrite_call(struct rewrite *r, struct token function,
                                    const struct term *arguments);
/* Converts the field for this use, unless it has a later use already. False:
 * site is NULL, or its column has no schemas. */
bool json_rewrite_use(struct rewrite *r, struct json_site *site,
                      enum field_use use);
/* Applies time_day() to any term. */
void json_rewrite_day(struct rewrite *r, const struct term *term);
/* Makes a SELECT of `records` alone add up weights instead of counting rows, if
 * that gives the same result. Call it after the SELECT was read.
 * first, end: its tokens after SELECT. where: `group` if it has no WHERE. */
void json_rewrite_count(struct rewrite *r, size_t first, size_t where,
                        size_t group, size_t end);

/* ---- rewrite_days.c ---- */

/* Call these right after a comparison was read and its types were compared.
 * left: followed by its other operands. sign: = == IS < <= > >= BETWEEN. */
void days_compare(struct rewrite *r, const struct term *left,
                  struct token sign);
void days_compare_in(struct rewrite *r, const struct term *left,
                     const struct term *set);

/* ---- rewrite_times.c ---- */

/* table: in lower case.
 * declared: the column's type in its table; NULL for a computed column. */
struct type type_of_column(const char *table, const char *name,
                           const char *declared);
struct type type_of_string(struct str value);
/* The type of a value that is either of the two. */
struct type type_either(struct type a, struct type b);
/* These give the type of the result, and convert operands where needed. */
struct type type_of_operator(struct rewrite *r, struct term *left,
                             struct token sign, struct term *right);
struct type type_of_call(struct rewrite *r, struct token function,
                         struct term *arguments);
struct type type_of_cast(struct type from, struct token to);
/* Makes the expressions of the list comparable with each other.
 * is_ordered: by <, > or the like, and not only for equality. */
void type_compare(struct rewrite *r, struct term *operands, bool is_ordered);
/* type_compare() for `left IN set`; set: parentheses, or the name of a table.
 */
void type_compare_in(struct rewrite *r, struct term *left, struct term *set);
/* Checks `left LIKE pattern` and `left GLOB pattern`. */
void type_match(struct rewrite *r, const struct term *left,
                const struct term *pattern);
/* Fails at this token if the types need a conversion: for comparisons without
 * an expression to convert, such as USING. */
void type_require_alike(struct rewrite *r, size_t at, struct type a,
                        struct type b);

#endif
