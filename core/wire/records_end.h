/* records_end.h - Tidemark's own special timestamps for ListOffsets, with which
 * our tools count records. The answer repeats the timestamp. Other brokers
 * answer UNSUPPORTED_VERSION, or take it for a time. */
#ifndef WIRE_RECORDS_END_H
#define WIRE_RECORDS_END_H

enum {
    /* The latest offset without the markers and aborted records before it.
     * Only this answer has the field IsView. */
    RECORDS_END_TIMESTAMP = -1001,
    /* The offset behind the last marker; 0 if there is none. */
    MARKERS_END_TIMESTAMP = -1002,
    /* Where the lag of the request's group starts in a view, if that is beyond
     * its committed offset; else -1. */
    VIEW_POSITION_TIMESTAMP = -1003,
    USAGE_TIMESTAMP = -1004, /* gives one of the values below, for a mirror */
};

enum {
    USAGE_SEALED, /* the log never had a record, and no producer can add one */
    USAGE_EMPTY,
    USAGE_WRITTEN, /* perhaps only above the high watermark */
};

#endif
