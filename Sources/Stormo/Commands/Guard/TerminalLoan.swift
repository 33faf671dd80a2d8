import Glibc

/// Lends the terminal to a command's process group once the command uses it. Until then the other programs of a pipeline keep it.
///
/// The process must have SIGTTOU blocked, because it is not in the foreground itself.
struct TerminalLoan {
    private let borrower: pid_t
    private let lender: pid_t
    /// The terminal, while it is lent.
    private var descriptor: Int32?

    /// Both are process groups.
    init(to borrower: pid_t, from lender: pid_t) { (self.borrower, self.lender) = (borrower, lender) }

    /// Continues a command that the terminal has stopped. Ctrl-Z is undone, because the shell would not get the terminal back.
    mutating func resume(after signal: Int32) {
        if descriptor == nil, signal == SIGTTIN || signal == SIGTTOU {
            let terminal = open("/dev/tty", O_RDWR | O_CLOEXEC)
            guard terminal >= 0 else { return }
            guard tcgetpgrp(terminal) == lender, tcsetpgrp(terminal, borrower) == 0 else {
                close(terminal)
                return
            }
            descriptor = terminal
        }
        if descriptor != nil, signal != SIGSTOP { kill(-borrower, SIGCONT) }
    }

    /// Returns the terminal. After the lender's death a shell may have taken it already, and then keeps it.
    mutating func end(isLenderAlive: Bool) {
        guard let terminal = descriptor.take() else { return }
        if isLenderAlive || tcgetpgrp(terminal) == borrower { tcsetpgrp(terminal, lender) }
        close(terminal)
    }
}
