/// Every bound of the gateway, with its unit and its reason. What is hit is counted under the same name in `/metrics`.
package struct GatewayLimits: Sendable, Hashable {
    /// How long a gateway that starts waits for the cluster before it listens, in ms: balancers turn to others as long as nobody does.
    package var startMs: UInt64 = 2_000
    /// How long requests may go on at a stopping gateway that has lost all nodes, in ms.
    package var abandonMs: UInt64 = 250
    /// A request's body, in bytes, unless it carries stored values.
    package var bodyBytesMax = 1 << 20
    /// The JSON text of one stored value, in bytes. A read returns 1 MiB of control characters as 6 MiB of escapes and 1.4 MiB of
    /// base 64, and a write must accept that.
    package var valueTextBytesMax = 8 << 20
    /// Requests in progress whose body is over `bodyBytesMax`; further ones get 503.
    package var largeBodiesMax = 16
    /// Memory for the bodies of requests in progress, in bytes. See ``GatewayMemory``.
    package var bodyMemoryBytes = 256 << 20
    /// Memory for the pages that listings and reads of many keys or records collect, in bytes.
    package var pageMemoryBytes = 128 << 20
    /// Memory for responses and events that their clients have not read yet, in bytes.
    package var responseMemoryBytes = 192 << 20
    /// How long a request waits for its share of memory, in ms.
    package var memoryWaitMs: UInt64 = 2_000
    /// Bytes of a body that the thread of its connection may read and parse itself; larger ones would hold up others.
    package var quickBodyBytesMax = 64 << 10
    /// Requests being answered at once; above it the gateway sheds load instead of queueing without end.
    package var requestsInFlightMax = 4_096
    /// The share of the watches, the streams and the waiting requests that one client may hold, in percent.
    package var clientSharePercent = 80
    /// Open connections; beyond it new ones wait in the socket's queue.
    package var connectionsMax = 16_384
    /// Silence while a request is being read, and between requests, in ms: half a request must not hold a connection.
    package var idleMs: UInt64 = 60_000
    /// How long the head of a request may take from its first byte on, in ms: who sends a byte now and then must not hold a
    /// connection.
    package var headMs: UInt64 = 15_000
    /// And how long its body may take: 1 MiB comes at 17 KiB a second.
    package var bodyMs: UInt64 = 60_000
    /// Bytes of a body that is not wanted which are read all the same, so that the connection can serve a further request;
    /// with more to come it ends.
    package var unreadBytesMax = 64 << 10
    /// How long a client may take to close a connection after its last answer, in ms.
    package var lingerMs: UInt64 = 1_000
    /// Open streams of one application.
    package var streamsMax = 12_800
    /// Open streams of topics. Each takes about 16 KiB, and one whose client does not read holds a part more.
    package var topicStreamsMax = 16_384
    /// What a stream is sent at a time without reserving memory, in bytes. With its framing it fits into 16 KiB.
    package var streamPartBytes = 16_000
    /// Bytes of the records that were read lately, which streams that are behind share.
    package var recentPagesBytes = 64 << 20
    /// Open streams of one ticket: enough for a few tabs and reconnects, and a small part of its token's share.
    package var ticketStreamsMax = 8
    /// Events waiting for one client of a stream: three ticks of a fleet of 10,000. A client that is further behind does not read
    /// and is dropped.
    package var streamQueueMax = 32_768
    /// Bytes waiting for one client of a stream.
    package var streamQueueBytesMax = 8 << 20
    /// Pause between two comments on a stream, in ms: proxies close what is silent for longer.
    package var streamCommentMs: UInt64 = 15_000
    /// Records read back for one client that resumes; further behind it gets `reset` and begins at the present.
    package var streamResumeRecordsMax = 50_000
    /// Events remembered to know a second copy of one.
    package var streamRecentEventsMax = 8_192
    /// How long the topics of a stream are still followed after the last client has gone, in ms.
    package var streamLingerMs: UInt64 = 30_000
    /// How long the source of streams may fail before they end, in ms. An election takes less.
    package var streamStallMs: UInt64 = 5_000
    /// Open watches. Each takes as much memory as a stream of a topic.
    package var watchersMax = 16_384
    /// Different prefixes that are watched: each holds a request at a node, and a page.
    package var watchedPrefixesMax = 320
    /// Reads that watches make at a time to catch up.
    package var watchReadsMax = 64
    /// The least pause between two comments on a watch, in ms. They are sent after a response of a node.
    var watchCommentMs: UInt64 { streamCommentMs - min(streamCommentMs, 2 * watchPauseMs) }
    /// Partitions of all topics that streams follow: each holds a request at a node.
    package var topicStreamPartitionsMax = 5_120
    /// Bytes of batches that streams read at a time, and of events that a stream which is behind is sent at a time.
    package var topicStreamBytesMax = 256 << 10
    /// How long a stream's request for records waits for some, in ms.
    package var topicStreamWaitMs: UInt32 = 10_000
    /// After how many of the pauses of a stream of a topic it looks whether partitions were added.
    package var topicStreamReviewPauses: UInt64 = 5
    /// How often a silent watch, or who waits for records, looks whether its client is still there, in ms.
    package var watchPauseMs: UInt64 = 1_000
    /// Items of a page when the request does not say.
    package var pageDefault = 100
    /// Items of a page at most.
    package var pageMax = 1_000
    /// Documents one filtered page looks at, so that a filter that matches little cannot read everything at once.
    package var pageLookedAtMax = 20_000
    /// Tries of a compare-and-set by value while others change the key.
    package var casAttemptsMax = 16
    /// How long a gateway goes by the cluster's users as it read them, in ms: so long one who was removed is still served.
    package var accountsMs: UInt64 = 1_000
    /// Sign-ins being checked at once: each takes 32 MiB and about 0.3 s.
    package var signInsWaitingMax = 16
    /// Names and addresses whose sign-in attempts are counted.
    package var signInCountersMax = 10_000
    /// Tokens whose signature has been checked and is remembered.
    package var tokensRememberedMax = 4_096
    /// A text taken over from a request into answers and logs (`X-Request-Id`), in bytes.
    package var requestIDBytesMax = 128
    /// How long an answer about the cluster's health may be repeated, in ms.
    package var healthMs: UInt64 = 1_000
    /// How long statistics may be repeated that cost a request to every node, in ms.
    package var statisticsMs: UInt64 = 2_000
    /// A file that is served, in bytes.
    package var fileBytesMax = 4 << 20
    /// Files that are served from one folder.
    package var filesMax = 1_000
    /// How long a folder is taken as it was when a file is asked for that is not there, in ms.
    package var filesRescanMs: UInt64 = 2_000

    package init() {}

    /// Sets the bounds on memory to their shares of `bytes`. With 1 GiB each keeps its default.
    package mutating func divideMemory(_ bytes: Int) {
        (bodyMemoryBytes, pageMemoryBytes, responseMemoryBytes) = (bytes / 4, bytes / 8, bytes / 16 * 3)
        (topicStreamsMax, watchersMax, recentPagesBytes) = (bytes >> 16, bytes >> 16, bytes / 16)
        // Each of these holds a page or a body of its own.
        let mebibytes = min(bytes >> 20, 1_024)
        watchedPrefixesMax = watchedPrefixesMax * mebibytes / 1_024
        largeBodiesMax = largeBodiesMax * mebibytes / 1_024
        topicStreamPartitionsMax = topicStreamPartitionsMax * mebibytes / 1_024
    }
}
