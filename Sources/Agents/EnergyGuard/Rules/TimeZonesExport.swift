// Nearly every rule takes the building's time zone, so its type is part of this module's interface.
@_exported public import TimeZones
