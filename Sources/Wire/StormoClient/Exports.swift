// The types of `Wire` that keys, locks, watches, topics, groups and queues need, so that a program needs one import. They are
// named one by one because the whole module would bring in `Message`, `Frame` and a `Span` that hides the standard library's.
@_exported public import struct Wire.Ballot
@_exported public import struct Wire.Cell
@_exported public import enum Wire.Cleanup
@_exported public import enum Wire.Condition
@_exported public import enum Wire.Consistency
@_exported public import enum Wire.ErrorCode
@_exported public import struct Wire.Key
@_exported public import struct Wire.Lease
@_exported public import typealias Wire.Offset
@_exported public import struct Wire.OffsetAnswer
@_exported public import enum Wire.OffsetQuery
@_exported public import struct Wire.PartitionInfo
@_exported public import struct Wire.Record
@_exported public import struct Wire.ScanAnswer
@_exported public import struct Wire.ScanItem
@_exported public import struct Wire.TopicConfiguration
@_exported public import struct Wire.TopicInfo
@_exported public import struct Wire.Transacted
@_exported public import struct Wire.WatchPosition
@_exported public import struct Wire.WriteAnswer
