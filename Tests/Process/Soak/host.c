// Preloaded into a process to give it a host of its own: a source address, a wall clock and a disk's speed.
// SOAK_HOST names a file with a `struct host`, which the test changes while the process runs.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

struct host {
    // With 0, the system chooses the source address.
    in_addr_t address;
    int32_t clock_offset_s;
    float sync_delay_ms;
    int32_t slept_s;
};

// The allocator reads the clock before any constructor has run.
static volatile struct host *host = &(struct host){0};
static int (*system_clock)(clockid_t, struct timespec *);

__attribute__((constructor)) static void map_host(void) {
    int file = open(getenv("SOAK_HOST"), O_RDONLY | O_CLOEXEC);
    host = mmap(0, sizeof *host, PROT_READ, MAP_SHARED, file, 0);
    if (host == MAP_FAILED) abort();
    close(file);
    system_clock = dlsym(RTLD_NEXT, "clock_gettime");
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = system_clock ? system_clock(clock, time) : syscall(SYS_clock_gettime, clock, time);
    if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) time->tv_sec += host->clock_offset_s + host->slept_s;
    if (result == 0 && clock == CLOCK_BOOTTIME) time->tv_sec += host->slept_s;
    return result;
}

int gettimeofday(struct timeval *time, void *zone) {
    struct timespec now;
    int result = clock_gettime(CLOCK_REALTIME, &now);
    *time = (struct timeval){now.tv_sec, now.tv_nsec / 1000};
    return result;
}

int connect(int socket, const struct sockaddr *peer, socklen_t length) {
    struct sockaddr_in source = {.sin_family = AF_INET, .sin_addr = {host->address}};
    if (host->address && peer->sa_family == AF_INET && bind(socket, (struct sockaddr *)&source, sizeof source) != 0) return -1;
    return syscall(SYS_connect, socket, peer, length);
}

// The delay is read again during a sync, so that a hung sync ends with its fault.
static int delayed(long call, int file) {
    for (double waited_ms = 0, left_ms; (left_ms = host->sync_delay_ms - waited_ms) > 0; waited_ms += 20)
        usleep(1000 * (left_ms < 20 ? left_ms : 20));
    return syscall(call, file);
}

int fdatasync(int file) { return delayed(SYS_fdatasync, file); }
int fsync(int file) { return delayed(SYS_fsync, file); }
