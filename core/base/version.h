/* version.h - the version of this program, also of its packages. */
#ifndef BASE_VERSION_H
#define BASE_VERSION_H

/* The second number is the feature level, STATE_SCHEMA_VERSION. */
#define TIDEMARK_VERSION "0.11.0"

#endif
