/* version.h - the version of this program, also of its packages. */
#ifndef BASE_VERSION_H
#define BASE_VERSION_H

/* The second number is the feature level, STATE_SCHEMA_VERSION. */
#define TIDEMARK_VERSION "0.12.0"

/* The output of scripts/make/commit. Only the program is linked with it. */
extern const char version_commit[];

#endif
