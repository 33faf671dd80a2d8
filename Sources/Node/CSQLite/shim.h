#include <fcntl.h>
#include <sqlite3.h>
#include <sys/types.h>

/// Frees `count` bytes of a file, which then read as zeros. Swift's Glibc module lacks fallocate(2).
static inline int stormo_punch_hole(int descriptor, off_t offset, off_t count) {
    extern int fallocate(int, int, off_t, off_t);
    const int keepSize = 1, punchHole = 2;
    return fallocate(descriptor, keepSize | punchHole, offset, count);
}

/// O_DIRECT of open(2), which differs between processors and which Swift's Glibc module lacks.
static inline int stormo_open_direct(void) { return __O_DIRECT; }

/// Asks the processor to load an address into its cache. It never faults, and Swift has no such function.
static inline void stormo_prefetch(const void *address) { __builtin_prefetch(address); }
