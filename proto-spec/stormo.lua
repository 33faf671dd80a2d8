-- Wireshark's dissector of the Stormo protocol. Copy it into a folder for plugins, or name it on the command line:
--
--     mkdir -p ~/.local/lib/wireshark/plugins && cp stormo.lua ~/.local/lib/wireshark/plugins/
--     tshark -X lua_script:stormo.lua -r capture.pcapng -Y 'stormo.type == 34'
--
-- It finds Stormo on any TCP port. What it knows of messages stands in the table, which generate.py makes from messages.json.

-- generated: table
local scalars = {
    nodeID = {type = "u64", shown = "hex"},
    topicID = {type = "u64", shown = "hex"},
    token = {type = "u64", shown = "hex"},
    time = {type = "u64", shown = "hybrid"},
    clock = {type = "u64", shown = "clock"},
    clockMicros = {type = "u64", shown = "clock-us"},
    ringEpoch = {type = "u32"},
    logEpoch = {type = "u32"},
    logID = {type = "u64", shown = "hex"},
    offset = {type = "u64"},
}
local enums = {
    errorCode = {type = "u16", values = {invalid = 1, noQuorum = 2, outcomeUnknown = 3, staleEpoch = 4, tooOld = 5, clockDrift = 6, overloaded = 7, noRing = 8, unknownTopic = 9, partitionOutOfRange = 10, notPrimary = 11, offsetOutOfRange = 12, notReady = 13, readOnly = 14, draining = 15, corruptBatch = 16, sequenceGap = 17, internalError = 18, ringBusy = 19, ringRefused = 20, recovering = 21, notInSync = 22, boundPassed = 23, upgradeRequired = 24, contended = 25, transactionTooLarge = 26, idempotencyKeyReused = 27, pinLost = 28, wrongCluster = 32, wrongVersion = 33, wrongSecret = 34, duplicateNode = 35, protocolViolation = 36, tooManyConnections = 37, tlsRequired = 38, badCertificate = 39}},
    role = {type = "u8", values = {node = 1, gateway = 2, agent = 3, tool = 4}},
    purpose = {type = "u8", values = {control = 1, bulk = 2, client = 3}},
    memberState = {type = "u8", values = {alive = 1, suspect = 2, dead = 3, left = 4}},
    consistency = {type = "u8", values = {quorum = 1, one = 2, all = 3, any = 4, serial = 5, ["local"] = 6}},
    checkKind = {type = "u8", values = {absent = 1, version = 2, bytes = 3, json = 4, lock = 5}},
    voteOutcome = {type = "u8", values = {voted = 1, late = 2, contended = 3, partitionUnavailable = 4, overloaded = 5, readOnly = 6}},
    voteVerdict = {type = "u8", values = {committed = 1, finished = 2, aborted = 3}},
    writeKind = {type = "u8", values = {put = 1, delete = 2, increment = 3, replace = 4}},
    failureReason = {type = "u8", values = {comparisonFailed = 1, lockLost = 2, staleReceipt = 3, notAnInteger = 4, overflow = 5, belowMinimum = 6}},
    cleanup = {type = "u8", values = {delete = 0, compact = 1}},
    place = {type = "u8", values = {earliest = 1, latest = 2, time = 3, last = 4, nearest = 5}},
    membershipKind = {type = "u8", values = {ping = 1, ack = 2, pingRequest = 3, nack = 4, gossip = 5, pull = 6, state = 7, forget = 8, refused = 9}},
    eventLevel = {type = "u8", values = {info = 1, warning = 2, error = 3, audit = 4}},
    direction = {type = "u8", values = {received = 1, sent = 2}},
    counted = {type = "u8", values = {type = 1, peer = 2, key = 3, topic = 4}},
}
local structs = {
    ballot = {fields = {{name = "time", type = "time"}, {name = "node", type = "nodeID"}}},
    clusterID = {fields = {{name = "high", type = "u64", shown = "hex"}, {name = "low", type = "u64", shown = "hex"}}},
    partition = {fields = {{name = "topic", type = "topicID"}, {name = "index", type = "u32"}}},
    intent = {fields = {{name = "attempt", type = "ballot"}, {name = "slot", type = "u8"}, {name = "since_ms", type = "clock"}}},
    transactionCheck = {fields = {{name = "key", type = "key"}, {name = "kind", type = "checkKind"}, {name = "version", type = "ballot"}, {name = "value", type = "bytes32", max = 1048576}}},
    transactionWrite = {fields = {{name = "key", type = "key"}, {name = "kind", type = "writeKind"}, {name = "value", type = "bytes32", max = 1048576}, {name = "ttl_ms", type = "u64"}, {name = "amount", type = "u64"}, {name = "minimum", type = "u64", optional = true}}},
    versionHeader = {fields = {{name = "record", type = "u16"}, {name = "write", type = "u16"}}},
    transactionBatch = {fields = {{name = "partition", type = "partition"}, {name = "batch", type = "batch"}, {name = "versions", type = "versionHeader", list = 1000}}},
    plannedKey = {fields = {{name = "key", type = "key"}, {name = "expected", type = "ballot"}, {name = "is_alive", type = "bool"}, {name = "cell", type = "cell", optional = true}}},
    plannedBatch = {fields = {{name = "partition", type = "partition"}, {name = "batch", type = "batch"}}},
    voters = {fields = {{name = "nodes", type = "nodeID", list = 12}}},
    overdueVote = {fields = {{name = "age_ms", type = "u64"}, {name = "is_committed", type = "bool"}, {name = "keys", type = "key", list = 512}, {name = "partitions", type = "partition", list = 32}, {name = "missing", type = "nodeID", list = 128}}},
    votePlan = {fields = {{name = "id", type = "ballot"}, {name = "epoch", type = "ringEpoch"}, {name = "sets", type = "voters", list = 1024}, {name = "keys", type = "plannedKey", list = 512}, {name = "batches", type = "plannedBatch", list = 32}}},
    transactionAck = {fields = {{name = "key", type = "key"}, {name = "offset", type = "offset"}, {name = "token", type = "u64", shown = "hex"}}},
    idempotency = {fields = {{name = "key", type = "key"}, {name = "digest", type = "u64", shown = "hex"}}},
    transactionPart = {fields = {{name = "idempotency", type = "idempotency"}, {name = "first_write", type = "u16"}, {name = "write_count", type = "u16"}}},
    transactionFailure = {fields = {{name = "reason", type = "failureReason"}, {name = "index", type = "u16"}}},
    transactionRead = {fields = {{name = "cell", type = "cell", optional = true}}},
    transactionWritten = {fields = {{name = "version", type = "ballot"}, {name = "expiry_ms", type = "clock"}, {name = "number", type = "u64", optional = true}}},
    cell = {fields = {{name = "version", type = "ballot"}, {name = "base", type = "ballot", optional = true}, {name = "expiry_ms", type = "clock"}, {name = "content", type = "content"}}},
    acceptedCell = {fields = {{name = "ballot", type = "ballot"}, {name = "cell", type = "cell"}}},
    identity = {fields = {{name = "role", type = "role"}, {name = "id", type = "nodeID"}, {name = "name", type = "text"}, {name = "incarnation", type = "u64"}, {name = "address", type = "text"}, {name = "zone", type = "text"}}},
    ringMember = {fields = {{name = "id", type = "nodeID"}, {name = "name", type = "text"}, {name = "address", type = "text"}, {name = "zone", type = "text"}, {name = "virtual_nodes", type = "u16", min = 1, max = 1024}}},
    layout = {fields = {{name = "replication_factor", type = "u16", min = 1}, {name = "members", type = "ringMember", list = 64}}},
    ring = {fields = {{name = "cluster_id", type = "clusterID"}, {name = "epoch", type = "u32"}, {name = "layout", type = "layout"}, {name = "next", type = "layout", optional = true}, {name = "acceptors", type = "nodeID", list = 5, ascending = true}}},
    range = {fields = {{name = "after", type = "token"}, {name = "through", type = "token"}}},
    topicConfiguration = {fields = {{name = "partitions", type = "u32", min = 1, max = 1024}, {name = "replication_factor", type = "u16", min = 1}, {name = "min_in_sync", type = "u16"}, {name = "retention_ms", type = "u64"}, {name = "retention_bytes", type = "u64"}, {name = "cleanup", type = "cleanup"}}},
    extent = {fields = {{name = "first_offset", type = "offset"}, {name = "high_watermark", type = "offset"}, {name = "bytes", type = "u64"}}},
    servedLog = {fields = {{name = "partition", type = "partition"}, {name = "epoch", type = "logEpoch"}, {name = "extent", type = "extent"}}},
    partitionInfo = {fields = {{name = "index", type = "u32"}, {name = "epoch", type = "logEpoch"}, {name = "primary", type = "nodeID"}, {name = "replicas", type = "nodeID", list = 64}, {name = "in_sync", type = "nodeID", list = 64}, {name = "extent", type = "extent", optional = true}}},
    topicInfo = {fields = {{name = "name", type = "text"}, {name = "id", type = "topicID"}, {name = "configuration", type = "topicConfiguration"}, {name = "partitions", type = "partitionInfo", list = 1024}}},
    batch = {fields = {{name = "base_offset", type = "u64"}, {name = "epoch", type = "u32"}, {name = "appended_ms", type = "clock"}, {name = "checksum", type = "u32", shown = "hex"}, {name = "producer_id", type = "u64", shown = "hex"}, {name = "sequence", type = "u64"}, {name = "count", type = "u32", min = 1}, {name = "timestamp_ms_max", type = "clock"}, {name = "codec", type = "u8", max = 7}, {name = "raw_count", type = "u32", max = 5242880}, {name = "payload", type = "bytes32", max = 5242880, content = "records"}}},
    recordHeader = {fields = {{name = "name", type = "text"}, {name = "value", type = "bytes32", max = 1048576}}},
    progressMark = {fields = {{name = "era", type = "u64"}, {name = "run", type = "u64", shown = "hex"}, {name = "step", type = "u64"}}},
    producerPosition = {fields = {{name = "producer_id", type = "u64", min = 1, shown = "hex"}, {name = "sequence", type = "u64"}, {name = "count", type = "u32"}, {name = "base_offset", type = "offset"}, {name = "appended_ms", type = "clock"}}},
    member = {fields = {{name = "identity", type = "identity"}, {name = "state", type = "memberState"}}},
    statistic = {fields = {{name = "name", type = "text"}, {name = "value", type = "u64"}}},
    processFeatures = {fields = {{name = "role", type = "role"}, {name = "id", type = "nodeID"}, {name = "name", type = "text"}, {name = "host", type = "text"}, {name = "features", type = "u64"}}},
    peerFinding = {fields = {{name = "node", type = "nodeID"}, {name = "failure", type = "text", optional = true, max = 1024}, {name = "silent_ms", type = "u64"}, {name = "clock_ms", type = "clock", optional = true}}},
    keyAndCell = {fields = {{name = "key", type = "key"}, {name = "cell", type = "cell"}}},
    keyAndAccepted = {fields = {{name = "key", type = "key"}, {name = "accepted", type = "acceptedCell"}}},
    register = {fields = {{name = "key", type = "key"}, {name = "promised", type = "ballot"}, {name = "accepted", type = "acceptedCell", optional = true}}},
    leads = {fields = {{name = "changed_ms", type = "clock"}, {name = "settles_ms", type = "clock"}, {name = "periods", type = "leadPeriod", list = 64}}},
    leadPeriod = {fields = {{name = "from_ms", type = "clock"}, {name = "day_ms", type = "clock"}}},
    timeStep = {fields = {{name = "start_ms", type = "clock"}, {name = "length_ms", type = "u64"}, {name = "taken_back_ms", type = "u64"}, {name = "settles_ms", type = "clock"}}},
    keyAndBallot = {fields = {{name = "key", type = "key"}, {name = "ballot", type = "ballot"}}},
    logEnd = {fields = {{name = "partition", type = "partition"}, {name = "high_watermark", type = "offset"}}},
    keyVersion = {fields = {{name = "key", type = "key"}, {name = "version", type = "ballot"}}},
    watchPosition = {fields = {{name = "time", type = "time"}, {name = "after", type = "prefix", optional = true}, {name = "node", type = "nodeID"}}},
    share = {fields = {{name = "node", type = "nodeID"}, {name = "name", type = "text"}, {name = "before", type = "u32"}, {name = "after", type = "u32"}, {name = "copies", type = "u32"}}},
    danger = {fields = {{name = "range", type = "range"}, {name = "alive", type = "nodeID", list = 64}, {name = "needed", type = "u16"}}},
    memberUpdate = {fields = {{name = "state", type = "memberState"}, {name = "identity", type = "identity"}, {name = "source", type = "nodeID"}}},
    forgetWord = {fields = {{name = "member", type = "nodeID"}, {name = "incarnation", type = "u64"}, {name = "age_ms", type = "u64"}}},
    membershipMessage = {fields = {{name = "version", type = "u8", min = 1, max = 1}, {name = "kind", type = "membershipKind"}, {name = "sender", type = "identity"}, {name = "content", type = "membershipContent", by = "kind"}, {name = "updates", type = "memberUpdate", list = 65536}}},
    reached = {fields = {{name = "node", type = "nodeID"}, {name = "round_trip_us", type = "u32", optional = true}, {name = "failure", type = "text", optional = true, max = 1024}}},
    nodeSetting = {fields = {{name = "name", type = "text"}, {name = "value", type = "text", max = 1024}}},
    event = {fields = {{name = "number", type = "u64"}, {name = "time_ms", type = "clock"}, {name = "level", type = "eventLevel"}, {name = "text", type = "text", max = 1024}}},
    historySample = {fields = {{name = "time_ms", type = "clock"}, {name = "values", type = "u64", list = 256}}},
    tapFilter = {fields = {{name = "types", type = "u16", list = 256}, {name = "peer", type = "text"}, {name = "key", type = "prefix"}, {name = "topic", type = "topicID"}, {name = "topic_name", type = "text"}, {name = "bytes_min", type = "u32"}, {name = "slower_us", type = "u32"}, {name = "snap_bytes", type = "u32", max = 16777248}}},
    tappedFrame = {fields = {{name = "time_us", type = "clockMicros"}, {name = "direction", type = "direction"}, {name = "connection", type = "u32"}, {name = "peer", type = "text"}, {name = "address", type = "text"}, {name = "latency_us", type = "u32", optional = true}, {name = "bytes", type = "u32"}, {name = "frame", type = "bytes32", max = 16777248}}},
    count = {fields = {{name = "what", type = "counted"}, {name = "name", type = "prefix"}, {name = "frames", type = "u64"}, {name = "bytes", type = "u64"}, {name = "error", type = "u64"}}},
    traceID = {fields = {{name = "high", type = "u64", shown = "hex"}, {name = "low", type = "u64", shown = "hex"}}},
    span = {fields = {{name = "trace", type = "traceID"}, {name = "id", type = "u64", shown = "hex"}, {name = "parent", type = "u64", shown = "hex"}, {name = "start_us", type = "clockMicros"}, {name = "duration_us", type = "u64"}, {name = "place", type = "text"}, {name = "name", type = "text"}, {name = "detail", type = "text", max = 1024}}},
}
local unions = {
    content = {cases = {{number = 0, name = "tombstone"}, {number = 1, name = "value", fields = {{name = "bytes", type = "bytes32", max = 1048576}}}, {number = 2, name = "heldTombstone", fields = {{name = "intent", type = "intent"}}}, {number = 3, name = "heldValue", fields = {{name = "intent", type = "intent"}, {name = "bytes", type = "bytes32", max = 1048576}}}}},
    condition = {cases = {{number = 0, name = "none"}, {number = 1, name = "absent"}, {number = 2, name = "version", fields = {{name = "version", type = "ballot"}}}}},
    change = {cases = {{number = 1, name = "put", fields = {{name = "value", type = "bytes32", max = 1048576, required = true}, {name = "ttl_ms", type = "u64", min = 1000, max = 315619200000, zero = true}, {name = "condition", type = "condition"}}}, {number = 2, name = "delete", fields = {{name = "condition", type = "condition"}}}, {number = 3, name = "acquire", fields = {{name = "owner", type = "text"}, {name = "lease_ms", type = "u64", min = 1000, max = 3600000}}}, {number = 4, name = "renew", fields = {{name = "token", type = "ballot"}, {name = "lease_ms", type = "u64", min = 1000, max = 3600000}}}, {number = 5, name = "release", fields = {{name = "token", type = "ballot"}}}}},
    ringChange = {cases = {{number = 1, name = "add", fields = {{name = "node", type = "text", max = 2000}}}, {number = 2, name = "remove", fields = {{name = "node", type = "text", max = 2000}}}, {number = 3, name = "replace", fields = {{name = "node", type = "text", max = 2000}, {name = "replacement", type = "text", max = 2000}}}, {number = 4, name = "replicationFactor", fields = {{name = "factor", type = "u16"}}}, {number = 5, name = "abort"}}},
    membershipContent = {cases = {{number = 1, name = "ping", fields = {{name = "sequence", type = "u32"}, {name = "target", type = "nodeID"}}}, {number = 2, name = "ack", fields = {{name = "sequence", type = "u32"}, {name = "subject", type = "nodeID"}}}, {number = 3, name = "pingRequest", fields = {{name = "sequence", type = "u32"}, {name = "target", type = "nodeID"}, {name = "address", type = "text"}}}, {number = 4, name = "nack", fields = {{name = "sequence", type = "u32"}}}, {number = 5, name = "gossip"}, {number = 6, name = "pull", fields = {{name = "sequence", type = "u32"}}}, {number = 7, name = "state", fields = {{name = "sequence", type = "u32"}, {name = "wants_answer", type = "bool"}}}, {number = 8, name = "forget", fields = {{name = "words", type = "forgetWord", list = 65536}}}, {number = 9, name = "refused", fields = {{name = "subject", type = "nodeID"}}}}},
}
local messages = {
    [1] = {number = 1, name = "hello", answers = {"challenge"}, fields = {{name = "version_min", type = "u16"}, {name = "version_max", type = "u16"}, {name = "features", type = "u64", shown = "hex"}, {name = "purpose", type = "purpose"}, {name = "cluster_name", type = "text"}, {name = "cluster_id", type = "clusterID"}, {name = "identity", type = "identity"}, {name = "nonce", type = "bytes", count = 32}}},
    [2] = {number = 2, name = "challenge", answers = {"proof"}, fields = {{name = "version", type = "u16"}, {name = "features", type = "u64", shown = "hex"}, {name = "cluster_id", type = "clusterID"}, {name = "identity", type = "identity"}, {name = "nonce", type = "bytes", count = 32}}},
    [3] = {number = 3, name = "proof", answers = {"welcome"}, fields = {{name = "mac", type = "bytes", count = 32}}},
    [4] = {number = 4, name = "welcome", fields = {{name = "mac", type = "bytes", count = 32}}},
    [5] = {number = 5, name = "error", fields = {{name = "code", type = "errorCode"}, {name = "detail", type = "text", max = 1024}}},
    [16] = {number = 16, name = "clusterRequest", answers = {"clusterState"}},
    [17] = {number = 17, name = "clusterState", fields = {{name = "name", type = "text"}, {name = "answered_by", type = "nodeID"}, {name = "ring", type = "ring", optional = true}, {name = "members", type = "member", list = 65536}}},
    [18] = {number = 18, name = "statsRequest", answers = {"stats"}},
    [19] = {number = 19, name = "stats", fields = {{name = "items", type = "statistic", list = 65536}}},
    [20] = {number = 20, name = "peersRequest", answers = {"peers"}},
    [21] = {number = 21, name = "peers", fields = {{name = "clock_ms", type = "clock"}, {name = "clock_drift_max_ms", type = "u64"}, {name = "peers", type = "peerFinding", list = 65536}}},
    [22] = {number = 22, name = "featuresRequest", answers = {"featureReport"}},
    [23] = {number = 23, name = "featureReport", fields = {{name = "processes", type = "processFeatures", list = 65536}}},
    [24] = {number = 24, name = "compactRequest", answers = {"done"}},
    [25] = {number = 25, name = "pin", answers = {"pinned"}, fields = {{name = "id", type = "u64", shown = "hex"}}},
    [26] = {number = 26, name = "pinned", fields = {{name = "ring", type = "ring"}, {name = "time_ms", type = "clock"}, {name = "has_keys", type = "bool"}, {name = "checked_peers", type = "nodeID", list = 65536}}},
    [27] = {number = 27, name = "keepPin", answers = {"done"}, fields = {{name = "id", type = "u64", shown = "hex"}, {name = "needs_keys", type = "bool"}}},
    [28] = {number = 28, name = "unpin", answers = {"done"}, fields = {{name = "id", type = "u64", shown = "hex"}}},
    [29] = {number = 29, name = "scanPin", answers = {"replicaPage"}, fields = {{name = "id", type = "u64", shown = "hex"}, {name = "prefix", type = "prefix"}, {name = "after", type = "prefix"}}},
    [30] = {number = 30, name = "fetchPin", answers = {"pinnedLog"}, fields = {{name = "id", type = "u64", shown = "hex"}, {name = "partition", type = "partition"}, {name = "offset", type = "offset"}}},
    [31] = {number = 31, name = "pinnedLog", fields = {{name = "log_id", type = "logID"}, {name = "first_offset", type = "offset"}, {name = "high_watermark", type = "offset"}, {name = "end", type = "offset"}, {name = "last_epoch", type = "logEpoch"}, {name = "is_confirmed", type = "bool"}, {name = "batches", type = "batch", list = 65536}}},
    [32] = {number = 32, name = "readRequest", answers = {"readAnswer"}, fields = {{name = "key", type = "key"}, {name = "consistency", type = "consistency"}}},
    [33] = {number = 33, name = "readAnswer", fields = {{name = "cell", type = "cell", optional = true}}},
    [34] = {number = 34, name = "writeRequest", answers = {"writeAnswer"}, fields = {{name = "key", type = "key"}, {name = "consistency", type = "consistency"}, {name = "change", type = "change"}}},
    [35] = {number = 35, name = "writeAnswer", fields = {{name = "applied", type = "bool"}, {name = "version", type = "ballot", optional = true}, {name = "expiry_ms", type = "clock"}, {name = "current", type = "cell", optional = true}}},
    [36] = {number = 36, name = "scanRequest", answers = {"scanAnswer"}, fields = {{name = "prefix", type = "prefix"}, {name = "after", type = "prefix"}, {name = "limit", type = "u32", min = 1, max = 1000}, {name = "keys_only", type = "bool"}, {name = "descending", type = "bool"}}},
    [37] = {number = 37, name = "scanAnswer", fields = {{name = "items", type = "keyAndCell", list = 1000}, {name = "resume_after", type = "bytes32", optional = true, max = 512}}},
    [38] = {number = 38, name = "watchRequest", answers = {"watchAnswer"}, fields = {{name = "prefix", type = "prefix"}, {name = "position", type = "watchPosition", optional = true}, {name = "wait_ms", type = "u32", min = 0, max = 60000}}},
    [39] = {number = 39, name = "watchAnswer", fields = {{name = "reset", type = "bool"}, {name = "items", type = "keyAndCell", list = 1000}, {name = "position", type = "watchPosition"}}},
    [62] = {number = 62, name = "namedWrite", answers = {"writeAnswer"}, fields = {{name = "key", type = "key"}, {name = "name", type = "u64"}, {name = "change", type = "change"}}},
    [46] = {number = 46, name = "changeKeySet", answers = {"done"}, fields = {{name = "session", type = "u64"}, {name = "sequence", type = "u64"}, {name = "added", type = "key", list = 1000}, {name = "removed", type = "key", list = 1000}}},
    [47] = {number = 47, name = "keySetRequest", answers = {"watchAnswer"}, fields = {{name = "session", type = "u64"}, {name = "sequence", type = "u64"}, {name = "wait_ms", type = "u32", max = 60000}}},
    [40] = {number = 40, name = "transact", answers = {"transacted"}, fields = {{name = "checks", type = "transactionCheck", list = 128}, {name = "reads", type = "key", list = 128}, {name = "writes", type = "transactionWrite", list = 128}, {name = "batches", type = "transactionBatch", list = 32}, {name = "acks", type = "transactionAck", list = 1000}, {name = "idempotency", type = "idempotency", optional = true}, {name = "parts", type = "transactionPart", list = 128}}},
    [41] = {number = 41, name = "transacted", fields = {{name = "failures", type = "transactionFailure", list = 1256}, {name = "reads", type = "transactionRead", list = 128}, {name = "writes", type = "transactionWritten", list = 128}, {name = "is_pending", type = "bool"}, {name = "is_replayed", type = "bool"}}},
    [45] = {number = 45, name = "publishTagged", answers = {"produced"}, fields = {{name = "partition", type = "partition"}, {name = "from", type = "offset"}, {name = "batch", type = "batch"}}},
    [144] = {number = 144, name = "voteRequest", answers = {"voteAnswer"}, fields = {{name = "plan", type = "votePlan"}, {name = "since_ms", type = "clock"}, {name = "turn_ms", type = "u32"}}},
    [145] = {number = 145, name = "voteAnswer", fields = {{name = "outcome", type = "voteOutcome"}, {name = "stale", type = "u16", list = 512}}},
    [146] = {number = 146, name = "voteQuery", answers = {"voteAnswer"}, fields = {{name = "id", type = "ballot"}}},
    [147] = {number = 147, name = "voteUpdate", answers = {"voteAnswer"}, fields = {{name = "id", type = "ballot"}, {name = "verdict", type = "voteVerdict"}, {name = "published", type = "u32", shown = "hex"}}},
    [148] = {number = 148, name = "horizonRequest", answers = {"horizon"}, fields = {{name = "key", type = "key"}}},
    [149] = {number = 149, name = "horizon", fields = {{name = "has_open", type = "bool"}, {name = "before_ms", type = "clock"}}},
    [150] = {number = 150, name = "votesRequest", answers = {"votesPage"}, fields = {{name = "after", type = "ballot"}}},
    [151] = {number = 151, name = "votesPage", fields = {{name = "plans", type = "votePlan", list = 1000}, {name = "has_more", type = "bool"}, {name = "floor", type = "time"}}},
    [152] = {number = 152, name = "waitsRequest", answers = {"waits"}},
    [153] = {number = 153, name = "waits", fields = {{name = "votes", type = "overdueVote", list = 64}, {name = "migration_obstacle", type = "text"}}},
    [48] = {number = 48, name = "createTopic", answers = {"topics"}, fields = {{name = "name", type = "text"}, {name = "configuration", type = "topicConfiguration"}}},
    [49] = {number = 49, name = "describeTopics", answers = {"topics"}, fields = {{name = "name", type = "text"}}},
    [50] = {number = 50, name = "topics", fields = {{name = "topics", type = "topicInfo", list = 65536}}},
    [51] = {number = 51, name = "deleteTopic", answers = {"deleted"}, fields = {{name = "name", type = "text"}}},
    [52] = {number = 52, name = "deleted"},
    [53] = {number = 53, name = "produce", answers = {"produced"}, fields = {{name = "partition", type = "partition"}, {name = "batch", type = "batch"}}},
    [54] = {number = 54, name = "produced", fields = {{name = "base_offset", type = "offset"}}},
    [55] = {number = 55, name = "fetch", answers = {"fetched"}, fields = {{name = "partition", type = "partition"}, {name = "offset", type = "offset"}, {name = "bytes_max", type = "u32"}, {name = "wait_ms", type = "u32", max = 30000}}},
    [56] = {number = 56, name = "fetched", fields = {{name = "epoch", type = "logEpoch"}, {name = "high_watermark", type = "offset"}, {name = "first_offset", type = "offset"}, {name = "batches", type = "batch", list = 65536}}},
    [57] = {number = 57, name = "offsetRequest", answers = {"offsetAnswer"}, fields = {{name = "partition", type = "partition"}, {name = "kind", type = "place"}, {name = "argument", type = "u64"}}},
    [58] = {number = 58, name = "offsetAnswer", fields = {{name = "epoch", type = "logEpoch"}, {name = "offset", type = "offset"}, {name = "high_watermark", type = "offset"}, {name = "first_offset", type = "offset"}, {name = "appended_ms", type = "clock"}}},
    [59] = {number = 59, name = "alterTopic", answers = {"topics"}, fields = {{name = "name", type = "text"}, {name = "configuration", type = "topicConfiguration"}}},
    [60] = {number = 60, name = "electPrimary", answers = {"elected"}, fields = {{name = "topic", type = "text"}, {name = "partition", type = "u32"}, {name = "node", type = "nodeID"}, {name = "unclean", type = "bool"}}},
    [61] = {number = 61, name = "elected", fields = {{name = "unclean", type = "bool"}, {name = "epoch", type = "logEpoch"}, {name = "first_offset", type = "offset"}, {name = "end_offset", type = "offset"}}},
    [63] = {number = 63, name = "forward", answers = {"produced", "fetched", "offsetAnswer", "topics", "extents", "done", "signals"}, fields = {{name = "target", type = "nodeID"}, {name = "request_type", type = "u16"}, {name = "request_body", type = "bytes32", max = 8388608}}},
    [64] = {number = 64, name = "prepare", answers = {"promise", "refused"}, fields = {{name = "key", type = "key"}, {name = "ballot", type = "ballot"}}},
    [65] = {number = 65, name = "promise", fields = {{name = "accepted", type = "acceptedCell", optional = true}, {name = "promised", type = "ballot"}}},
    [66] = {number = 66, name = "accept", answers = {"accepted", "refused"}, fields = {{name = "key", type = "key"}, {name = "ballot", type = "ballot"}, {name = "cell", type = "cell"}, {name = "next", type = "ballot", optional = true}}},
    [67] = {number = 67, name = "accepted", fields = {{name = "next_promised", type = "bool"}}},
    [68] = {number = 68, name = "refused", fields = {{name = "promised", type = "ballot"}, {name = "accepted_ballot", type = "ballot"}}},
    [69] = {number = 69, name = "replicaRead", answers = {"replicaState"}, fields = {{name = "key", type = "key"}, {name = "consistency", type = "consistency"}}},
    [70] = {number = 70, name = "replicaState", fields = {{name = "accepted", type = "acceptedCell", optional = true}, {name = "promised", type = "ballot"}}},
    [71] = {number = 71, name = "replicaScan", answers = {"replicaPage"}, fields = {{name = "prefix", type = "prefix"}, {name = "after", type = "prefix"}, {name = "limit", type = "u32", min = 1, max = 1000}, {name = "keys_only", type = "bool"}, {name = "descending", type = "bool"}}},
    [88] = {number = 88, name = "liveScan", answers = {"replicaPage"}, fields = {{name = "prefix", type = "prefix"}, {name = "after", type = "prefix"}, {name = "limit", type = "u32", min = 1, max = 1000}, {name = "keys_only", type = "bool"}, {name = "descending", type = "bool"}, {name = "dead_before_ms", type = "clock"}}},
    [72] = {number = 72, name = "replicaPage", fields = {{name = "items", type = "keyAndAccepted", list = 1000}, {name = "has_more", type = "bool"}}},
    [73] = {number = 73, name = "subscribe", answers = {"subscribed"}, fields = {{name = "prefix", type = "prefix"}}},
    [74] = {number = 74, name = "subscribed", fields = {{name = "was_known", type = "bool"}}},
    [75] = {number = 75, name = "changedKeys", fields = {{name = "keys", type = "key", list = 1000}}},
    [76] = {number = 76, name = "changeInterests", answers = {"done"}, fields = {{name = "session", type = "u64"}, {name = "sequence", type = "u64"}, {name = "added", type = "u64", list = 65536}, {name = "removed", type = "u64", list = 65536}}},
    [77] = {number = 77, name = "signalRequest", answers = {"signals"}, fields = {{name = "session", type = "u64"}, {name = "sequence", type = "u64"}, {name = "wait_ms", type = "u32", max = 30000}}},
    [78] = {number = 78, name = "signals", fields = {{name = "ends", type = "logEnd", list = 1000}, {name = "versions", type = "keyVersion", list = 1000}}},
    [79] = {number = 79, name = "deleteIncarnation", answers = {"deleted"}, fields = {{name = "name", type = "text"}, {name = "id", type = "topicID"}}},
    [80] = {number = 80, name = "append", answers = {"appended"}, fields = {{name = "partition", type = "partition"}, {name = "epoch", type = "logEpoch"}, {name = "previous_end", type = "offset"}, {name = "previous_epoch", type = "logEpoch"}, {name = "high_watermark", type = "offset"}, {name = "first_offset", type = "offset"}, {name = "producers", type = "producerPosition", list = 10000}, {name = "batches", type = "batch", list = 65536}}},
    [81] = {number = 81, name = "appended", fields = {{name = "partition", type = "partition"}, {name = "epoch", type = "logEpoch"}, {name = "log_id", type = "logID"}, {name = "matched", type = "bool"}, {name = "end", type = "offset"}}},
    [82] = {number = 82, name = "reconfigured", fields = {{name = "partition", type = "partition"}}},
    [83] = {number = 83, name = "logQuery", answers = {"logState"}, fields = {{name = "partition", type = "partition"}, {name = "round", type = "u64", shown = "hex"}}},
    [84] = {number = 84, name = "logState", fields = {{name = "partition", type = "partition"}, {name = "round", type = "u64", shown = "hex"}, {name = "log_id", type = "logID"}, {name = "last_epoch", type = "logEpoch"}, {name = "end", type = "offset"}, {name = "can_lead", type = "bool"}}},
    [85] = {number = 85, name = "batchQuery", answers = {"batchCopies"}, fields = {{name = "partition", type = "partition"}, {name = "offset", type = "offset"}, {name = "end", type = "offset"}, {name = "verify", type = "bool"}}},
    [86] = {number = 86, name = "batchCopies", fields = {{name = "partition", type = "partition"}, {name = "offset", type = "offset"}, {name = "verified", type = "bool"}, {name = "batches", type = "batch", list = 65536}}},
    [87] = {number = 87, name = "spaceReport", fields = {{name = "read_only", type = "bool"}, {name = "outcome_percent", type = "u8"}}},
    [89] = {number = 89, name = "linkReport", fields = {{name = "unreached", type = "nodeID", list = 128}}},
    [96] = {number = 96, name = "bootstrapRequest", answers = {"bootstrapVote"}, fields = {{name = "ring", type = "ring"}}},
    [97] = {number = 97, name = "bootstrapVote", fields = {{name = "agreed", type = "bool"}, {name = "ring", type = "ring", optional = true}}},
    [98] = {number = 98, name = "gossip", fields = {{name = "bytes", type = "rest", max = 1048576, content = "membershipMessage"}}},
    [99] = {number = 99, name = "ringRequest", answers = {"ringState"}},
    [100] = {number = 100, name = "ringState", fields = {{name = "ring", type = "ring", optional = true}}},
    [101] = {number = 101, name = "rangesTransferred", fields = {{name = "epoch", type = "ringEpoch"}}},
    [102] = {number = 102, name = "changeRing", answers = {"ringPlan"}, fields = {{name = "change", type = "ringChange"}, {name = "dry_run", type = "bool"}}},
    [103] = {number = 103, name = "ringPlan", fields = {{name = "epoch", type = "ringEpoch"}, {name = "replicas", type = "u16"}, {name = "shares", type = "share", list = 128}, {name = "dangers", type = "danger", list = 65536}}},
    [104] = {number = 104, name = "forgetMember", answers = {"done"}, fields = {{name = "node", type = "text"}}},
    [105] = {number = 105, name = "done"},
    [106] = {number = 106, name = "diskProbe", fields = {{name = "round", type = "u64"}, {name = "withdrawn", type = "bool"}}},
    [107] = {number = 107, name = "diskProbed", fields = {{name = "round", type = "u64"}, {name = "sync_ms", type = "u32"}}},
    [90] = {number = 90, name = "distanceReport", fields = {{name = "quorum_ms", type = "u32"}, {name = "distant", type = "bool"}}},
    [91] = {number = 91, name = "distantRequest", answers = {"distantNodes"}},
    [92] = {number = 92, name = "distantNodes", fields = {{name = "nodes", type = "nodeID", list = 128}}},
    [111] = {number = 111, name = "diskReport", fields = {{name = "sync_us", type = "u32"}, {name = "trailing", type = "bool"}}},
    [110] = {number = 110, name = "confirmClocks", answers = {"done"}},
    [112] = {number = 112, name = "rangeRequest", answers = {"rangePage"}, fields = {{name = "range", type = "range"}, {name = "after", type = "key", optional = true}, {name = "limit", type = "u32", min = 1, max = 1000}}},
    [113] = {number = 113, name = "rangePage", fields = {{name = "items", type = "register", list = 1000}, {name = "has_more", type = "bool"}}},
    [114] = {number = 114, name = "treeRequest", answers = {"tree"}, fields = {{name = "range", type = "range"}, {name = "leaves", type = "u16", min = 1, max = 1024}}},
    [115] = {number = 115, name = "tree", fields = {{name = "leaves", type = "u64", shown = "hex", list = 1024}}},
    [116] = {number = 116, name = "collect", answers = {"collected"}, fields = {{name = "items", type = "keyAndBallot", list = 1000}, {name = "agreed", type = "bool"}}},
    [117] = {number = 117, name = "collected", fields = {{name = "confirmed", type = "bool", list = 1000}}},
    [118] = {number = 118, name = "repairRequest", answers = {"repairStatus"}, fields = {{name = "begin", type = "bool"}}},
    [119] = {number = 119, name = "repairStatus", fields = {{name = "running", type = "bool"}, {name = "ranges_done", type = "u32"}, {name = "ranges_total", type = "u32"}, {name = "ranges_failed", type = "u32"}, {name = "keys_compared", type = "u64"}, {name = "keys_repaired", type = "u64"}, {name = "bytes", type = "u64"}, {name = "elapsed_ms", type = "u64"}}},
    [120] = {number = 120, name = "marks", answers = {"marks"}, fields = {{name = "own", type = "progressMark", optional = true}, {name = "yours", type = "progressMark", optional = true}}},
    [121] = {number = 121, name = "extentsRequest", answers = {"extents"}, fields = {{name = "partitions", type = "partition", list = 4096}}},
    [122] = {number = 122, name = "extents", fields = {{name = "logs", type = "servedLog", list = 4096}}},
    [123] = {number = 123, name = "topicCopiesRequest", answers = {"scanAnswer"}, fields = {{name = "after", type = "prefix"}}},
    [124] = {number = 124, name = "queueCopiesRequest", answers = {"scanAnswer"}, fields = {{name = "after", type = "prefix"}}},
    [126] = {number = 126, name = "timeRequest", answers = {"timeReading"}},
    [127] = {number = 127, name = "timeReading", fields = {{name = "host_ms", type = "clock"}, {name = "time_ms", type = "clock"}, {name = "decided_ms", type = "clock"}, {name = "floor_ms", type = "clock"}, {name = "is_floor_agreed", type = "bool"}, {name = "leads", type = "leads"}}},
    [93] = {number = 93, name = "timeSteps", fields = {{name = "changed_ms", type = "clock"}, {name = "steps", type = "timeStep", list = 8}}},
    [128] = {number = 128, name = "ping", answers = {"pong"}},
    [129] = {number = 129, name = "pong"},
    [130] = {number = 130, name = "reachRequest", answers = {"reach"}, fields = {{name = "wait_ms", type = "u32", min = 0, max = 60000}}},
    [131] = {number = 131, name = "reach", fields = {{name = "peers", type = "reached", list = 65536}}},
    [132] = {number = 132, name = "aboutRequest", answers = {"about"}},
    [133] = {number = 133, name = "about", fields = {{name = "version", type = "text"}, {name = "started_ms", type = "clock"}, {name = "settings", type = "nodeSetting", list = 1000}}},
    [134] = {number = 134, name = "eventsRequest", answers = {"events"}, fields = {{name = "after", type = "u64"}}},
    [135] = {number = 135, name = "events", fields = {{name = "events", type = "event", list = 65536}}},
    [136] = {number = 136, name = "historyRequest", answers = {"history"}, fields = {{name = "after_ms", type = "clock"}}},
    [137] = {number = 137, name = "history", fields = {{name = "interval_ms", type = "u32"}, {name = "series", type = "text", list = 256}, {name = "samples", type = "historySample", list = 65536}}},
    [138] = {number = 138, name = "tapRequest", answers = {"tapped"}, fields = {{name = "filter", type = "tapFilter", optional = true}, {name = "wait_ms", type = "u32", min = 0, max = 60000}}},
    [139] = {number = 139, name = "tapped", fields = {{name = "frames", type = "tappedFrame", list = 1000}, {name = "skipped", type = "u64"}, {name = "dropped", type = "u64"}}},
    [140] = {number = 140, name = "countRequest", answers = {"counts"}, fields = {{name = "entries", type = "u32", max = 1000}}},
    [141] = {number = 141, name = "counts", fields = {{name = "elapsed_ms", type = "u64"}, {name = "skipped", type = "u64"}, {name = "counts", type = "count", list = 65536}}},
    [142] = {number = 142, name = "traceRequest", answers = {"spans"}, fields = {{name = "trace", type = "traceID"}}},
    [143] = {number = 143, name = "spans", fields = {{name = "spans", type = "span", list = 10000}}},
}
-- end of generated

local stormo = Proto("stormo", "Stormo")
local HEADER, TRACE = 32, 25
local ANSWER, COMPRESSED, TRACED, BOUNDED = 1, 2, 4, 16
local NO_KEY = 0xFFFFFFFF
local integers = {
    u8 = { size = 1, make = ProtoField.uint8 }, u16 = { size = 2, make = ProtoField.uint16 },
    u32 = { size = 4, make = ProtoField.uint32 }, u64 = { size = 8, make = ProtoField.uint64 },
}

-- Fields ---------------------------------------------------------------------------------------------------------------

local fields = {}

-- camelCase as Wireshark writes names.
local function snake(name)
    return (name:gsub("(%l)(%u)", "%1_%2"):gsub("(%u)(%u%l)", "%1_%2"):lower())
end

local function reversed(values)
    local names = {}
    for name, number in pairs(values) do names[number] = name end
    return names
end

-- The field that shows a value, made once for each place in the table.
local function make_field(path, given)
    local name, kind = path .. "." .. given.name, given.type
    if enums[kind] then return integers[enums[kind].type].make(name, given.name, base.DEC, reversed(enums[kind].values)) end
    local scalar = scalars[kind]
    local integer = integers[scalar and scalar.type or kind]
    if integer then
        local shown = given.shown or (scalar and scalar.shown)
        return integer.make(name, given.name, shown == "hex" and base.HEX or base.DEC)
    end
    if kind == "bool" then return ProtoField.uint8(name, given.name, base.DEC, { [0] = "no", [1] = "yes" }) end
    if kind == "text" then return ProtoField.string(name, given.name, base.UNICODE) end
    if kind == "key" or kind == "prefix" or kind:find("^bytes") then return ProtoField.bytes(name, given.name) end
    return nil
end

local function make_fields(path, list)
    for _, given in ipairs(list or {}) do
        given.path = path
        local field = make_field(path, given)
        if field then
            given.field = field
            fields[#fields + 1] = field
        end
    end
end

for name, given in pairs(structs) do make_fields("stormo." .. snake(name), given.fields) end
for name, given in pairs(unions) do
    for _, case in ipairs(given.cases) do
        make_fields("stormo." .. snake(name) .. "." .. snake(case.name), case.fields)
    end
end
local type_names = {}
for number, message in pairs(messages) do
    type_names[number] = message.name
    make_fields("stormo." .. snake(message.name), message.fields)
end

local header = {
    length = ProtoField.uint32("stormo.length", "length"),
    checksum = ProtoField.uint32("stormo.checksum", "checksum", base.HEX),
    type = ProtoField.uint16("stormo.type", "type", base.DEC, type_names),
    flags = ProtoField.uint8("stormo.flags", "flags", base.HEX),
    reserved = ProtoField.uint8("stormo.reserved", "reserved"),
    request_id = ProtoField.uint32("stormo.request_id", "request_id"),
    time = ProtoField.uint64("stormo.time", "time"),
    epoch = ProtoField.uint32("stormo.epoch", "epoch"),
    raw_length = ProtoField.uint32("stormo.raw_length", "raw_length"),
    trace_high = ProtoField.uint64("stormo.trace.high", "trace_high", base.HEX),
    trace_low = ProtoField.uint64("stormo.trace.low", "trace_low", base.HEX),
    trace_span = ProtoField.uint64("stormo.trace.span", "trace_span", base.HEX),
    trace_flags = ProtoField.uint8("stormo.trace.flags", "trace_flags", base.HEX),
}
local record = {
    place = ProtoField.uint32("stormo.record.place", "place"),
    timestamp_ms = ProtoField.uint64("stormo.record.timestamp_ms", "timestamp_ms"),
    key = ProtoField.bytes("stormo.record.key", "key"),
    value = ProtoField.bytes("stormo.record.value", "value"),
}
local links = {
    request = ProtoField.framenum("stormo.request_in", "request in", base.NONE, frametype.REQUEST),
    answer = ProtoField.framenum("stormo.answer_in", "answer in", base.NONE, frametype.RESPONSE),
    latency = ProtoField.relative_time("stormo.latency", "latency"),
}
for _, set in ipairs({ header, record, links }) do
    for _, field in pairs(set) do fields[#fields + 1] = field end
end
stormo.fields = fields

local malformed = ProtoExpert.new("stormo.malformed", "Malformed", expert.group.MALFORMED, expert.severity.ERROR)
local midstream = ProtoExpert.new("stormo.midstream", "No frame begins here", expert.group.SEQUENCE, expert.severity.NOTE)
local newer = ProtoExpert.new("stormo.newer", "Newer version", expert.group.PROTOCOL, expert.severity.NOTE)
local bad_checksum = ProtoExpert.new("stormo.bad_checksum", "Bad checksum", expert.group.CHECKSUM, expert.severity.ERROR)
stormo.experts = { malformed, midstream, newer, bad_checksum }

-- Bytes ----------------------------------------------------------------------------------------------------------------

-- Reads a buffer from front to end. Errors are tables with a text, so that they differ from those of the script.
local Reader = {}
Reader.__index = Reader

local function reader(buffer) return setmetatable({ buffer = buffer, at = 0, count = buffer:len() }, Reader) end

function Reader:take(count, name)
    if self.count - self.at < count then
        error({ text = string.format("%s needs %d bytes but %d are left", name, count, self.count - self.at) })
    end
    local range = count > 0 and self.buffer(self.at, count) or nil
    self.at = self.at + count
    return range
end

function Reader:number(size, name) return self:take(size, name):le_uint() end

-- Restores an LZ4 block; nil when it is damaged.
local function decompress(block, raw_count)
    local out, count, at, size = {}, 0, 1, #block
    local function length(nibble)
        if nibble < 15 then return nibble end
        repeat
            local byte = block:byte(at) or 0
            nibble, at = nibble + byte, at + 1
        until byte ~= 255
        return nibble
    end
    while at <= size do
        local token = block:byte(at)
        at = at + 1
        local literals = length(math.floor(token / 16))
        if at + literals - 1 > size or count + literals > raw_count then return nil end
        for index = at, at + literals - 1 do
            count = count + 1
            out[count] = block:byte(index)
        end
        at = at + literals
        if at > size then break end
        local distance = (block:byte(at) or 0) + 256 * (block:byte(at + 1) or 0)
        at = at + 2
        local matched = length(token % 16) + 4
        if distance == 0 or distance > count or count + matched > raw_count then return nil end
        for _ = 1, matched do
            count = count + 1
            out[count] = out[count - distance]
        end
    end
    if count ~= raw_count then return nil end
    local parts = {}
    for first = 1, count, 4096 do parts[#parts + 1] = string.char(table.unpack(out, first, math.min(first + 4095, count))) end
    return table.concat(parts)
end

local function decompressed(range, raw_count, name)
    local raw = range and decompress(range:raw(), raw_count)
    if not raw then error({ text = name .. " does not decode to the " .. raw_count .. " bytes that it declares" }) end
    if raw_count == 0 then return nil end
    return ByteArray.new(raw, true):tvb(name)
end

-- Checksums ------------------------------------------------------------------------------------------------------------

-- Lua 5.2 has no integers of 64 bits. Wireshark's UInt64 takes its lower half first, and wraps around as XXH64 needs.
local P1, P2, P3 = UInt64(0x85EBCA87, 0x9E3779B1), UInt64(0x27D4EB4F, 0xC2B2AE3D), UInt64(0x9E3779F9, 0x165667B1)
local P4, P5, ZERO = UInt64(0xC2B2AE63, 0x85EBCA77), UInt64(0x165667C5, 0x27D4EB2F), UInt64(0)

local function round(accumulator, lane) return (accumulator + lane * P2):rol(31) * P1 end

-- Returns the low 32 bits of XXH64 with seed 0 (hashing.md).
local function checksum(bytes)
    local at, count, digest = 1, #bytes, P5
    local function take(size)
        at = at + size
        return UInt64.decode(bytes:sub(at - size, at - 1) .. string.rep("\0", 8 - size), true)
    end
    if count >= 32 then
        local lanes = { P1 + P2, P2, ZERO, ZERO - P1 }
        while at + 31 <= count do
            local words = { Struct.unpack("<EEEE", bytes, at) }
            for index = 1, 4 do lanes[index] = round(lanes[index], words[index]) end
            at = at + 32
        end
        digest = lanes[1]:rol(1) + lanes[2]:rol(7) + lanes[3]:rol(12) + lanes[4]:rol(18)
        for index = 1, 4 do digest = digest:bxor(round(ZERO, lanes[index])) * P1 + P4 end
    end
    digest = digest + UInt64(count)
    while at + 7 <= count do digest = digest:bxor(round(ZERO, take(8))):rol(27) * P1 + P4 end
    if at + 3 <= count then digest = digest:bxor(take(4) * P1):rol(23) * P2 + P3 end
    while at <= count do digest = digest:bxor(take(1) * P5):rol(11) * P1 end
    digest = digest:bxor(digest:rshift(33)) * P2
    digest = digest:bxor(digest:rshift(29)) * P3
    return digest:bxor(digest:rshift(32)):lower()
end

-- Values ---------------------------------------------------------------------------------------------------------------

local read_struct

local function moment(ms)
    local seconds = math.floor(ms / 1000)
    return os.date("!%Y-%m-%dT%H:%M:%S", seconds) .. string.format(".%03dZ", ms % 1000)
end

-- What stands behind a number, for people.
local function note(item, shown, range)
    local value = range:le_uint64()
    if value == UInt64(0) then return end
    if shown == "clock" then item:append_text(" (" .. moment(value:tonumber()) .. ")") end
    if shown == "clock-us" then item:append_text(" (" .. moment(math.floor(value:tonumber() / 1000)) .. ")") end
    if shown == "hybrid" then item:append_text(" (" .. moment(value:rshift(16):tonumber()) .. " + " .. value:band(0xFFFF):tonumber() .. ")") end
end

-- Writes bytes behind their item as text, when they are UTF-8. Keys of the system have control characters, which are escaped.
local function show_text(item, range, is_key)
    if range:len() > 256 then return end
    local raw = range:raw()
    local rest = raw:gsub("[\194-\223][\128-\191]", ""):gsub("[\224-\239][\128-\191][\128-\191]", "")
    rest = rest:gsub("[\240-\244][\128-\191][\128-\191][\128-\191]", "")
    if rest:find(is_key and "[\127-\255]" or "[^\32-\126]") then return end
    item:append_text(" (" .. raw:gsub("%c", function(c) return string.format("\\x%02X", c:byte()) end) .. ")")
end

local function read_records(from, tree, batch)
    local codec, range = batch.codec, from
    if not range then return end
    local buffer = codec % 2 == 1 and decompressed(range, batch.raw_count, "records") or range:tvb()
    if not buffer then return end
    local input, index = reader(buffer), 0
    while input.at < input.count do
        local start = input.at
        local item = tree:add(buffer(start), "record " .. index)
        if math.floor(codec / 2) % 2 == 1 then item:add_le(record.place, input:take(4, "place")) end
        local time = input:take(8, "timestamp_ms")
        note(item:add_le(record.timestamp_ms, time), "clock", time)
        local key = input:number(4, "key")
        if key ~= NO_KEY then
            local bytes = input:take(key, "key")
            if bytes then
                show_text(item:add(record.key, bytes), bytes, true)
            end
        end
        local bytes = input:take(input:number(4, "value"), "value")
        if bytes then
            show_text(item:add(record.value, bytes), bytes)
        end
        for _ = 1, input:number(2, "headers") do read_struct(structs.recordHeader.fields, input, item, {}) end
        item:set_len(input.at - start)
        index = index + 1
    end
end

-- Reads one value and shows it; gives back numbers, for those that later fields depend on.
local function read_value(given, input, tree, siblings)
    local kind, name = given.type, given.name
    local scalar = scalars[kind]
    local integer = integers[(scalar and scalar.type) or (enums[kind] and enums[kind].type) or kind]
    if integer or kind == "bool" then
        local range = input:take(integer and integer.size or 1, name)
        local item = tree:add_le(given.field, range)
        local shown = given.shown or (scalar and scalar.shown)
        if shown and range:len() == 8 then note(item, shown, range) end
        return range:len() < 8 and range:le_uint() or nil
    end
    if kind == "text" or kind == "key" or kind == "prefix" or kind == "bytes32" or kind == "bytes" or kind == "rest" then
        local count = given.count
        if kind == "rest" then count = input.count - input.at end
        if not count then count = input:number(kind == "bytes32" and 4 or 2, name) end
        local range = input:take(count, name)
        if not range then
            tree:add(input.buffer(input.at > 0 and input.at - 1 or 0, 0), name .. ": empty")
        elseif kind == "text" then
            tree:add_packet_field(given.field, range, ENC_UTF_8)
        elseif given.content == "membershipMessage" then
            local inner = reader(range:tvb())
            read_struct(structs.membershipMessage.fields, inner, tree, {})
        else
            local item = given.field and tree:add(given.field, range) or tree:add(range, name)
            show_text(item, range, kind == "key" or kind == "prefix")
            if given.content == "records" then read_records(range, item, siblings) end
        end
        return nil
    end
    local start = input.at
    local item = tree:add(input.buffer(start), name)
    if structs[kind] then
        read_struct(structs[kind].fields, input, item, {})
    else
        local number = given.by and siblings[given.by] or input:number(1, name)
        local found
        for _, case in ipairs(unions[kind].cases) do
            if case.number == number then found = case end
        end
        if not found then error({ text = name .. " is " .. number .. ", which this version does not know" }) end
        item:append_text(": " .. found.name)
        read_struct(found.fields, input, item, {})
    end
    item:set_len(input.at - start)
    return nil
end

function read_struct(list, input, tree, values)
    for _, given in ipairs(list or {}) do
        if given.list then
            local start = input.at
            local item = tree:add(input.buffer(start), given.name)
            local count = input:number(4, given.name)
            if count > given.list then error({ text = given.name .. " has " .. count .. " elements, at most " .. given.list .. " are allowed" }) end
            item:append_text(": " .. count)
            for _ = 1, count do read_value(given, input, item, values) end
            item:set_len(input.at - start)
        elseif given.optional and input:number(1, given.name) == 0 then
            tree:add(input.buffer(input.at - 1, 1), given.name .. ": none")
        else
            values[given.name] = read_value(given, input, tree, values)
        end
    end
end

-- Frames ---------------------------------------------------------------------------------------------------------------

-- Whether these bytes can be the header of a frame.
local function is_header(buffer, offset)
    if buffer:len() - offset < HEADER then return false end
    local length, type, flags = buffer(offset, 4):le_uint(), buffer(offset + 8, 2):le_uint(), buffer(offset + 10, 1):uint()
    local least = HEADER - 4 + (flags % BOUNDED >= TRACED and TRACE or 0)
    if flags % BOUNDED > 7 or flags >= 2 * BOUNDED or buffer(offset + 11, 1):uint() ~= 0 or length < least or length > 0x1000100 then return false end
    -- A type that is not known here may be a newer one, where the lengths fit together.
    if math.floor(flags / COMPRESSED) % 2 == 1 then return messages[type] ~= nil end
    return buffer(offset + 28, 4):le_uint() == length - least
end

-- How many bytes there are before the next frame: all that are left when none follows.
local function gap(buffer, offset)
    for at = offset + 1, buffer:len() - HEADER do
        if is_header(buffer, at) then
            local after = at + buffer(at, 4):le_uint() + 4
            if after >= buffer:len() - HEADER or is_header(buffer, after) then return at - offset end
        end
    end
    return buffer:len() - offset
end

local tcp_stream, tcp_source = Field.new("tcp.stream"), Field.new("tcp.srcport")
local waiting, partners = {}, {}

-- Shows which packet has the answer to a request, or its request, and the time between them.
local function link(pinfo, tree, start, request, is_answer)
    local own = pinfo.number .. ":" .. start
    if not pinfo.visited then
        local port = is_answer and pinfo.dst_port or tcp_source().value
        local place = tcp_stream().value .. ":" .. port .. ":" .. request
        if not is_answer then
            waiting[place] = { packet = pinfo.number, time = pinfo.abs_ts, own = own }
        elseif waiting[place] then
            local asked = waiting[place]
            waiting[place] = nil
            partners[own] = { packet = asked.packet, latency = pinfo.abs_ts - asked.time }
            partners[asked.own] = { packet = pinfo.number, latency = pinfo.abs_ts - asked.time }
        end
    end
    local partner = partners[own]
    if not partner then return end
    tree:add(is_answer and links.request or links.answer, partner.packet):set_generated()
    local seconds = math.floor(partner.latency)
    tree:add(links.latency, NSTime.new(seconds, math.floor((partner.latency - seconds) * 1e9))):set_generated()
end

local function dissect_frame(buffer, pinfo, root)
    if not is_header(buffer, 0) then
        local item = root:add(stormo, buffer(), "Stormo: no frame begins here")
        item:add_proto_expert_info(midstream, "the capture began within a frame, or packets are missing")
        return buffer:len()
    end
    local number, flags = buffer(8, 2):le_uint(), buffer(10, 1):uint()
    local message, request = messages[number] or { name = "message type " .. number }, buffer(12, 4):le_uint()
    local total = buffer(0, 4):le_uint() + 4
    local tree = root:add(stormo, buffer(0, total), "Stormo " .. message.name .. (request > 0 and " #" .. request or ""))
    tree:add_le(header.length, buffer(0, 4))
    local checksum_item = tree:add_le(header.checksum, buffer(4, 4))
    local computed = checksum(buffer(8, total - 8):raw())
    local is_damaged = computed ~= buffer(4, 4):le_uint()
    if is_damaged then
        checksum_item:add_proto_expert_info(bad_checksum, string.format("the checksum should be 0x%08x: the frame is damaged", computed))
    end
    tree:add_le(header.type, buffer(8, 2))
    local words = tree:add_le(header.flags, buffer(10, 1))
    if flags % 2 == ANSWER then words:append_text(" answer") end
    if math.floor(flags / COMPRESSED) % 2 == 1 then words:append_text(" compressed") end
    if flags % BOUNDED >= TRACED then words:append_text(" traced") end
    if flags >= BOUNDED then words:append_text(" bounded") end
    tree:add_le(header.reserved, buffer(11, 1))
    tree:add_le(header.request_id, buffer(12, 4))
    note(tree:add_le(header.time, buffer(16, 8)), "hybrid", buffer(16, 8))
    tree:add_le(header.epoch, buffer(24, 4))
    tree:add_le(header.raw_length, buffer(28, 4))
    local start = HEADER
    if flags % BOUNDED >= TRACED then
        tree:add_le(header.trace_high, buffer(32, 8))
        tree:add_le(header.trace_low, buffer(40, 8))
        tree:add_le(header.trace_span, buffer(48, 8))
        tree:add_le(header.trace_flags, buffer(56, 1))
        start = start + TRACE
    end
    if request > 0 then link(pinfo, tree, buffer:offset(), request, flags % 2 == ANSWER) end
    local label = message.name .. (request > 0 and " #" .. request or "") .. (is_damaged and " [bad checksum]" or "")
    if tostring(pinfo.cols.protocol) == "Stormo" then
        pinfo.cols.info:append(", " .. label)
    else
        pinfo.cols.protocol = "Stormo"
        pinfo.cols.info = label
    end

    if not messages[number] then
        tree:add_proto_expert_info(newer, "message type " .. number .. " is unknown here: the sender speaks a newer version")
        return total
    end
    local done, failure = pcall(function()
        local body = total > start and buffer(start, total - start):tvb() or nil
        if math.floor(flags / COMPRESSED) % 2 == 1 then body = decompressed(body and body(), buffer(28, 4):le_uint(), "body") end
        if not body then
            if message.fields and #message.fields > 0 then error({ text = message.name .. " has no body" }) end
            return
        end
        local input = reader(body)
        -- In a tree of its own, since places are counted from the beginning of what was decompressed.
        local inner = math.floor(flags / COMPRESSED) % 2 == 1 and tree:add(body(), "body after decompression") or tree
        read_struct(message.fields, input, inner, {})
        if input.at < input.count then error({ text = (input.count - input.at) .. " bytes follow the end of " .. message.name }) end
    end)
    if not done then
        if type(failure) ~= "table" then error(failure) end
        tree:add_proto_expert_info(malformed, failure.text)
    end
    return total
end

local function frame_length(buffer, _, offset)
    -- What is no frame is shown as one piece; the next frame goes on.
    if not is_header(buffer, offset) then
        local count = gap(buffer, offset)
        -- Wireshark takes no piece that is shorter than a header.
        return count >= HEADER and count or buffer:len() - offset
    end
    return buffer(offset, 4):le_uint() + 4
end

function stormo.dissector(buffer, pinfo, root)
    local count, skipped = buffer:len(), 0
    if count >= HEADER and not is_header(buffer, 0) then
        skipped = gap(buffer, 0)
        dissect_frame(buffer(0, skipped):tvb(), pinfo, root)
        if skipped == count then return count end
        buffer = buffer(skipped):tvb()
    end
    dissect_tcp_pdus(buffer, root, HEADER, frame_length, dissect_frame)
    if skipped > 0 and pinfo.desegment_len ~= 0 then pinfo.desegment_offset = pinfo.desegment_offset + skipped end
    return count
end

function stormo.init() waiting, partners = {}, {} end

stormo:register_heuristic("tcp", function(buffer, pinfo, root)
    if not is_header(buffer, 0) then return false end
    pinfo.conversation = stormo
    stormo.dissector(buffer, pinfo, root)
    return true
end)
DissectorTable.get("tcp.port"):add(7400, stormo)
