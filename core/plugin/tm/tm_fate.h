/* tm_fate.h - the decisions that a serializer can make about a record. Code
 * outside the Lua folders uses them too, so this header does not include lua.h.
 */
#ifndef TM_TM_FATE_H
#define TM_TM_FATE_H

/* The header of a marked record. Its value is the reason. */
#define CHAIN_MARK "tidemark.mark"

enum chain_fate {
    CHAIN_KEEP, /* changed or not */
    CHAIN_MARKED,
    CHAIN_DROP,
    CHAIN_DEAD_LETTER,
    CHAIN_REJECT,
    CHAIN_FATES,
};

#endif
