"""Runs the bridge as `python -m stormo.mavlink`."""

from ._command import main

raise SystemExit(main())
