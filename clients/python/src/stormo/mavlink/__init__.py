"""The `stormo-mavlink` command, which connects a PX4 or ArduPilot multicopter to a fleet. It has no Python interface."""
