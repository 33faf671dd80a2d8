// Calls of Linux that Swift cannot import: `prctl` is variadic, and the C library's module lacks `signalfd`.
#include <signal.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>

/// Makes this process the parent of every descendant whose own parent ends.
static inline int stormo_adopt_orphans(void) { return prctl(PR_SET_CHILD_SUBREAPER, 1L, 0L, 0L, 0L); }

/// Returns a descriptor that is readable while a blocked signal is pending.
static inline int stormo_open_signals(void) {
    sigset_t all;
    sigfillset(&all);
    return signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
}

/// Returns the number of the next pending signal, or 0. `sender` is the process that has sent it with `kill`, or 0.
static inline int stormo_next_signal(int *sender) {
    sigset_t all;
    siginfo_t info;
    const struct timespec at_once = {0, 0};
    sigfillset(&all);
    const int number = sigtimedwait(&all, &info, &at_once);
    *sender = number > 0 && info.si_code == SI_USER ? info.si_pid : 0;
    return number > 0 ? number : 0;
}
