/* files.c - the pages, scripts and styles. They hold no data of the cluster, so
 * they need no login. */
#include "server/console/console_private.h"

#include "base/bytes.h"
#include "base/must.h"
#include "server/console/packed.h"
#include "server/admin/texts.h"
#include "wire/compress.h"

#include <inttypes.h>

#define FILES_TEXT "text/plain; charset=utf-8"

enum { FILE_BYTES_MAX = 16 << 20, GZIP_TRAILER_BYTES = 8 };

bool console_is_built(void)
{
    return console_packed[0].path != NULL;
}

static const char *files_type(const char *path)
{
    static const char *const types[][2] = {
        {".html", "text/html; charset=utf-8"},
        {".js", "text/javascript; charset=utf-8"},
        {".css", "text/css; charset=utf-8"},
        {".svg", "image/svg+xml"},
    };
    const char *ending = strrchr(path, '.');

    for (size_t i = 0; i < ARRAY_COUNT(types) && ending != NULL; i++) {
        if (strcmp(ending, types[i][0]) == 0) {
            return types[i][1];
        }
    }
    return FILES_TEXT;
}

static void files_send(const struct packed_file *file, struct http_conn *conn,
                       const struct http_request *request)
{
    struct arena arena = {0};
    /* The trailer has the CRC and the length of the unpacked bytes. */
    uint64_t version = bytes_get_u64((const uint8_t *)file->gzip.ptr +
                                     file->gzip.len - GZIP_TRAILER_BYTES);
    struct http_answer answer = {
        .status = 200,
        .type = files_type(file->path),
        .fields = "Vary: Accept-Encoding\r\nContent-Encoding: gzip\r\n",
        .etag = arena_printf(&arena, "W/\"%016" PRIx64 "\"", version).ptr,
        .body = file->gzip};

    if (!browser_accepts_gzip(request)) {
        answer.fields = "Vary: Accept-Encoding\r\n";
        must(compress_decode(CODEC_GZIP, file->gzip, FILE_BYTES_MAX, &arena,
                             &answer.body) == ERR_NONE);
    }
    if (browser_has_version(request, answer.etag)) {
        answer.status = 304;
    }
    http_conn_send(conn, &answer);
    arena_reset(&arena);
}

void files_answer(struct http_conn *conn, const struct http_request *request)
{
    struct str path = request->path.len == 1 ? STR_LIT("index.html")
                                             : str_sub(request->path.ptr + 1,
                                                       request->path.len - 1);

    for (const struct packed_file *file = console_packed; file->path != NULL;
         file++) {
        if (str_eq(path, str_of(file->path))) {
            files_send(file, conn, request);
            return;
        }
    }
    if (!console_is_built()) {
        http_conn_answer(conn, 503, FILES_TEXT,
                         STR_LIT(CONSOLE_NOT_BUILT "\n"));
    } else if (str_eq(path, STR_LIT("docs/sql.md"))) {
        http_conn_answer(conn, 200, FILES_TEXT,
                         str_of(sql_texts[SQL_TEXT_PAGE]));
    } else {
        http_conn_answer(
            conn, 404, FILES_TEXT,
            STR_LIT("There is no such page. The console is at /.\n"));
    }
}
