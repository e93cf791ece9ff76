/* job_input.c - see job_input.h. */
#include "admin/job_input.h"

#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "settings/settings.h"

static void input_write_caller(const struct admin_call *call, FILE *out)
{
    const struct principal *principal = call->principal;

    jsonwrite_bytes(out, "principal", principal->name);
    fputs(",\"roles\":[", out);
    for (int32_t i = 0; i < principal->roles_count; i++) {
        fputs(i == 0 ? "" : ",", out);
        jsonwrite_text(out, principal->roles[i]);
    }
    fputs("],\"peer\":", out);
    jsonwrite_text(out, call->peer);
    fprintf(out, ",\"is_admin_socket\":%s",
            principal->is_admin_socket ? "true" : "false");
}

/* A plan loads plugins, so it needs their secrets. The job reads the files. */
static void input_write_secrets(const struct admin_options *options, FILE *out)
{
    const char *comma = "";

    fputs(",\"secrets\":[", out);
    for (const struct settings_secret *at =
             options->plugin_secrets(options->arg);
         at != NULL; at = at->next) {
        const char *value = strncmp(at->where.ptr, "env:", strlen("env:")) == 0
                                ? getenv(at->where.ptr + strlen("env:"))
                                : NULL;

        fprintf(out, "%s{", comma);
        jsonwrite_bytes(out, "written", at->written);
        fputc(',', out);
        jsonwrite_bytes(out, "where", at->where);
        if (value != NULL) {
            fputc(',', out);
            jsonwrite_bytes(out, "value", str_of(value));
        }
        fputc('}', out);
        comma = ",";
    }
    fputc(']', out);
}

struct str job_input_write(struct admin_call *call)
{
    struct memtext text;
    FILE *out = memtext_open(&text);
    struct str input;

    fputc('{', out);
    jsonwrite_bytes(out, "data_folder", str_of(call->options->data_folder));
    fputc(',', out);
    input_write_caller(call, out);
    if (strcmp(call->verb->name, "plan") == 0) {
        input_write_secrets(call->options, out);
    }
    fputs(",\"request\":", out);
    jsonwrite_tree(out, call->request);
    fputc('}', out);
    input = arena_str(&call->arena, memtext_get(&text));
    memtext_free(&text);
    return input;
}

/* Whether the stored bytes show more than a consumer gets. No consumer can read
 * a journal. */
static bool input_hides_stored_bytes(const struct admin_call *call,
                                     struct str name)
{
    const struct topic *topic =
        image_find_topic(controller_image(call->options->controller), name);

    return topic_name_is_lanes(name) ||
           (topic != NULL && topic->serializers != NULL &&
            (topic->serializers->flags & ATTACHMENT_HAS_ON_FETCH) != 0);
}

void job_require(struct admin_call *call)
{
    struct str topic = admin_text(call, "topic");
    enum acl_operation operation =
        acl_operation_of(admin_text(call, "operation"));

    if (!str_is_null(topic)) {
        if (admin_require(call, (struct access){ACL_READ, ACL_TOPIC, topic}) &&
            (!input_hides_stored_bytes(call, topic) ||
             admin_require(call, access_to_cluster(ACL_ALTER)))) {
            admin_done(call);
        }
    } else if (operation != ACL_DESCRIBE && operation != ACL_ALTER) {
        admin_fail(call, "expected a \"topic\", or the \"operation\" describe "
                         "or alter");
    } else if (admin_require(call, access_to_cluster(operation))) {
        admin_done(call);
    }
}
