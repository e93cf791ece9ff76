/* console_request.c - fuzzes what the console makes of a request: its header,
 * its guards, and the line that its content becomes; also for /sql. */
#include "server/console/browser_core.h"

#include "base/jsontree.h"
#include "base/must.h"
#include "server/console/sql_call_core.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static void read_fields(const struct http_request *request, struct arena *arena)
{
    struct browser_site site = {.host = "kafka.example", .port = 443};
    const char *reason = NULL;
    char name[BROWSER_COOKIE_NAME_BYTES];
    struct str user;
    struct str password;

    if (browser_check_call(&site, request, &reason) == 200) {
        must(request->is_post);
    } else {
        must(reason != NULL);
    }
    /* The name goes into the header of an answer. */
    browser_cookie_name(request, name);
    must(name[strspn(name, "tidemark_0123456789")] == '\0');
    if (browser_read_basic(request, arena, &user, &password)) {
        must(memchr(user.ptr, ':', user.len) == NULL);
    }
    (void)browser_call_name(request->path);
    (void)browser_is_https(&site, request);
    (void)browser_has_cookie(request, STR_LIT("secret"));
    (void)browser_accepts_gzip(request);
    (void)browser_has_version(request, "W/\"1\"");
}

/* No content can add a line, or name another verb. */
static void read_content(struct str content, struct arena *arena)
{
    struct str line = browser_verb_line("sql", content, arena);
    struct jsontree *tree;
    struct why why;

    if (str_is_null(line)) {
        return;
    }
    must(memchr(line.ptr, '\n', line.len) == line.ptr + line.len - 1);
    if (jsontree_parse(line, arena, &tree, &why) == ERR_NONE) {
        must(str_eq(jsontree_member(tree, "verb")->text, STR_LIT("sql")));
    }
}

/* Each accepted request of /sql becomes one line of the verb `sql`. */
static void read_sql(const struct http_request *request, struct str content,
                     struct arena *arena)
{
    struct sql_asked asked;
    struct jsontree *tree;
    struct str line;
    struct str text;
    struct why why;

    if (sql_call_read(request, arena, &asked, &why) != 200) {
        return;
    }
    (void)sql_call_take(&asked, content, arena, &text);
    if (sql_call_line(&asked, content, arena, &line, &why) != ERR_NONE) {
        return;
    }
    must(memchr(line.ptr, '\n', line.len) == line.ptr + line.len - 1);
    must(jsontree_parse(line, arena, &tree, &why) == ERR_NONE);
    must(str_eq(jsontree_member(tree, "verb")->text, STR_LIT("sql")));
    must(str_eq(jsontree_member(tree, "params")->text, asked.params));
    text = jsontree_bytes(tree, "query", arena);
    must(str_is_null(asked.query) ? !str_is_null(text)
                                  : str_eq(text, asked.query));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct http_rules rules = {.own_host = "kafka.example", .takes_post = true};
    struct str text = str_sub(data, bytes);
    size_t end = http_request_end(text, 0);
    struct arena arena = {0};
    struct http_request request;
    struct why why;

    if (end == 0) {
        return 0;
    }
    if (http_request_read(str_sub(text.ptr, end), &rules, &request, &why) ==
        200) {
        must(request.is_post || request.content_bytes == 0);
        read_fields(&request, &arena);
        read_sql(&request, str_sub(text.ptr + end, text.len - end), &arena);
    }
    read_content(str_sub(text.ptr + end, text.len - end), &arena);
    arena_reset(&arena);
    return 0;
}
