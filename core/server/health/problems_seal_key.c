/* problems_seal_key.c - a broker that lacks the cluster's sealing key, or has
 * it only in memory. */
#include "server/health/problems.h"

#include "metadata/model/seal_key.h"

void problems_find_lost_seal_key(struct problems *problems)
{
    struct controller *controller = problems->options->controller;
    const struct image *image = controller_image(controller);
    struct disk *disk = loop_env(controller_loop(controller))->disk;
    bool is_in_memory = image->seal.id == image->auth->seal_id;
    struct seal_key stored;

    if (image->auth->seal_id == 0 ||
        (is_in_memory &&
         seal_key_read(disk, problems->options->data_folder, image->seal.id,
                       &stored, NULL) == ERR_NONE)) {
        return;
    }
    problems_add(
        problems,
        &(struct problem){
            .kind = PROBLEM_SEAL_KEY,
            .text = arena_printf(
                problems->arena, "broker %d has lost " SEAL_KEY_FILE ", so %s",
                controller_node_id(controller),
                is_in_memory ? "it has the key only until it stops"
                             : "it accepts no password"),
            .remedy = str_of(
                is_in_memory
                    ? "run `tidemark backup` now, and copy " SEAL_KEY_FILE
                      " from the backup into the data folder"
                    : "copy " SEAL_KEY_FILE
                      " from another broker or a backup, and restart; if no "
                      "copy is left, run `tidemark user forget-passwords`")});
}
