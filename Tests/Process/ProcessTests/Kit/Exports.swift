// Most suites compare how a process has ended.
@_exported import enum CommandKit.ChildExit
