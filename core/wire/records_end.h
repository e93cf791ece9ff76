/* records_end.h - Tidemark's own special timestamp for ListOffsets.
 *
 * It asks for the latest offset without the markers and aborted records right
 * before it, from which our tools count lag. The answer repeats the timestamp.
 * Other brokers answer UNSUPPORTED_VERSION, or take it for a time. */
#ifndef WIRE_RECORDS_END_H
#define WIRE_RECORDS_END_H

enum { RECORDS_END_TIMESTAMP = -1001 };

#endif
