/* synonym.h - the words that users may write in place of a setting's word. */
#ifndef BASE_SYNONYM_H
#define BASE_SYNONYM_H

#include "base/str.h"

/* Whether the text means this word: "earliest" means "first", and "Read-Only"
 * means "readonly". Store the word and not the text, because older brokers read
 * it too. */
bool synonym_means(struct str text, const char *word);

#endif
