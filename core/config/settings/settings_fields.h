/* settings_fields.h - reads a table with fixed keys, such as a user, a queue, a
 * mirror, a pipeline or a subject.
 *
 * Only settings_fields_trim() shows a value in a complaint, so the other
 * functions are safe for passwords. */
#ifndef SETTINGS_SETTINGS_FIELDS_H
#define SETTINGS_SETTINGS_FIELDS_H

#include "config/settings/settings_take.h"

/* Puts the entries of a table into the slots of its fields. False after a
 * complaint. example: of the table. */
bool settings_fields_take(struct settings_work *work,
                          const struct setting_given *table,
                          const char *example, const struct setting *fields,
                          size_t count, struct setting_given *slots);
/* The number of entries of a list of tables; 0 after a complaint. */
size_t settings_fields_count_entries(struct settings_work *work,
                                     const struct setting_given *list,
                                     const char *example);
/* The entry at a place of a list or a map. */
struct setting_given settings_fields_entry(struct settings_work *work,
                                           const struct setting_given *table,
                                           size_t at);
/* A text, or a list of texts, in the settings' arena. Gives how many; 0 also
 * after a complaint. */
size_t settings_fields_take_texts(struct settings_work *work,
                                  const struct setting_given *given,
                                  const struct setting *field,
                                  struct str **out);
/* Complains about the value. */
void settings_fields_refuse(struct settings_work *work,
                            const struct setting_given *given,
                            const char *format, ...) PRINTF_LIKE(3, 4);
/* Removes the blanks around a text, and complains if it is not UTF-8. */
void settings_fields_trim(struct settings_work *work,
                          struct setting_given *slot);

#endif
