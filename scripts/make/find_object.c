/* find_object.c - lets the static program run with glibc 2.34.
 *
 * Snappy is C++, so the program contains gcc's unwinder for exceptions. That
 * calls _dl_find_object(), which glibc has only since 2.35. This replacement is
 * visible only inside the program, and sets only the field that gcc reads. */
#include <dlfcn.h>
#include <link.h>
#include <stdbool.h>
#include <stdint.h>

#if defined(DLFO_EH_SEGMENT_TYPE) && !DLFO_STRUCT_HAS_EH_DBASE

struct search {
    uintptr_t address;
    uintptr_t frames;
};

/* Returns 1 if the object contains the address, which ends the search. */
static int search_object(struct dl_phdr_info *object, size_t size, void *data)
{
    struct search *search = data;
    bool is_inside = false;

    (void)size;
    search->frames = 0;
    for (size_t i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        uintptr_t start = object->dlpi_addr + segment->p_vaddr;

        if (segment->p_type == PT_LOAD &&
            search->address - start < segment->p_memsz) {
            is_inside = true;
        } else if (segment->p_type == DLFO_EH_SEGMENT_TYPE) {
            search->frames = start;
        }
    }
    return is_inside;
}

__attribute__((visibility("hidden"))) int
_dl_find_object(void *address, struct dl_find_object *result)
{
    struct search search = {.address = (uintptr_t)address};

    if (dl_iterate_phdr(search_object, &search) == 0) {
        return -1;
    }
    *result = (struct dl_find_object){.dlfo_eh_frame = (void *)search.frames};
    return 0;
}

#endif
