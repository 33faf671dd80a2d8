// A library for LD_PRELOAD that lets a gateway die or freeze just before or after it sends a certain write to a node.
// INTERRUPT_FILE names a file with one `struct plan`, which the test changes in place.

#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

struct plan {
    // Counts down to the write that is interrupted.
    _Atomic int32_t writes_left;
    int32_t signal;
    int32_t is_after;
    _Atomic int32_t has_fired;
};

static struct plan *plan;

__attribute__((constructor)) static void map_plan(void) {
    const char *path = getenv("INTERRUPT_FILE");
    int file = path ? open(path, O_RDWR | O_CLOEXEC) : -1;
    if (file < 0) return;
    void *bytes = mmap(NULL, sizeof *plan, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (bytes != MAP_FAILED) plan = bytes;
    close(file);
}

// writeRequest, transact, createTopic, deleteTopic, produce, alterTopic, namedWrite and deleteIncarnation of proto-spec/messages.md.
static int is_change(uint16_t type) {
    return type == 34 || type == 40 || type == 48 || type == 51 || type == 53 || type == 59 || type == 62 || type == 79;
}

static int has_change(const struct iovec *part) {
    const uint8_t *bytes = part->iov_base;
    for (size_t at = 0; at + 32 <= part->iov_len;) {
        uint32_t length;
        uint16_t type;
        memcpy(&length, bytes + at, sizeof length);
        memcpy(&type, bytes + at + 8, sizeof type);
        if (length < 28 || length > part->iov_len - at - 4) return 0;
        if (is_change(type)) return 1;
        at += 4 + length;
    }
    return 0;
}

// A signal to the calling thread takes effect before that thread goes on.
static void interrupt(void) {
    plan->has_fired = 1;
    raise(plan->signal);
}

ssize_t writev(int descriptor, const struct iovec *parts, int count) {
    int is_write = 0;
    for (int index = 0; plan && plan->writes_left > 0 && index < count; index++) is_write |= has_change(&parts[index]);
    int is_due = is_write && --plan->writes_left == 0;
    if (is_due && !plan->is_after) interrupt();
    ssize_t written = syscall(SYS_writev, descriptor, parts, count);
    if (is_due && plan->is_after) interrupt();
    return written;
}

ssize_t write(int descriptor, const void *bytes, size_t count) {
    struct iovec part = {(void *)bytes, count};
    return writev(descriptor, &part, 1);
}
