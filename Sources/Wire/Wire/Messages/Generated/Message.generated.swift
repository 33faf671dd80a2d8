// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// The content of a frame.
package enum Message: Hashable, Sendable {
    /// Opens a connection.
    indirect case hello(Hello)
    /// Says what was agreed, who listens, and over which nonce the other side must prove itself.
    indirect case challenge(Challenge)
    /// The connecting side proves that it knows the secret (handshake.md).
    indirect case proof(SecretProof)
    /// The listening side proves it too; the connection is open.
    indirect case welcome(SecretProof)
    /// Answers any request that is refused (errors.md).
    indirect case error(ErrorMessage)
    /// Asks for the ring and the members.
    case clusterRequest
    /// The cluster as the answering node sees it.
    indirect case clusterState(ClusterState)
    /// Asks for the node's statistics.
    case statsRequest
    /// Counters and gauges of a node, by name, in a fixed order.
    indirect case stats(NodeStatistics)
    /// Asks how the node finds the others.
    case peersRequest
    /// The other nodes as a node finds them: whether its requests reach them, and what time it is there.
    indirect case peers(PeerReport)
    /// Asks which features the members of the ring have.
    case featuresRequest
    /// Every member of the ring, with all bits that a node confirms.
    indirect case featureReport(FeatureReport)
    /// Starts a compaction of the node's keys, which runs until the statistic `storage_compaction_ranges_left` is
    /// 0.
    case compactRequest
    /// Makes a node keep its present keys and logs readable, and pause: it acknowledges no later change until
    /// `keepPin`.
    indirect case pin(PinRequest)
    /// The node has pinned its state and pauses.
    indirect case pinned(Pinned)
    /// Ends the pause, and keeps the pin for another 30 s.
    indirect case keepPin(KeepPin)
    /// Drops a pin, if the node has it.
    indirect case unpin(Unpin)
    /// Reads a page of the node's own pinned cells, with their intents.
    indirect case scanPin(ScanPin)
    /// Reads the node's own pinned log of a partition, also beyond the high watermark.
    indirect case fetchPin(FetchPin)
    /// A log as it was pinned.
    indirect case pinnedLog(PinnedLog)
    /// Reads a key.
    indirect case readRequest(ReadRequest)
    /// What a read found.
    indirect case readAnswer(ReadAnswer)
    /// Changes a key.
    indirect case writeRequest(WriteRequest)
    /// What became of a write.
    indirect case writeAnswer(WriteAnswer)
    /// Lists keys.
    indirect case scanRequest(ScanRequest)
    /// A page of a scan.
    indirect case scanAnswer(ScanAnswer)
    /// Follows keys.
    indirect case watchRequest(WatchRequest)
    /// What has changed.
    indirect case watchAnswer(WatchAnswer)
    /// A conditional put or deletion whose version names its call (frame.md).
    indirect case namedWrite(NamedWrite)
    /// Changes the keys that a node watches for a session.
    indirect case changeKeySet(ChangeKeySet)
    /// Waits for new states of a session's keys.
    indirect case keySetRequest(KeySetRequest)
    /// Checks, reads and writes keys, publishes records and acknowledges deliveries: all of that, or none.
    indirect case transact(Transact)
    /// The outcome of a transaction.
    indirect case transacted(Transacted)
    /// Appends a committed transaction's batch unless the log has it already.
    indirect case publishTagged(PublishTagged)
    /// Asks a replica to store a plan as its vote, which locks its keys there.
    indirect case voteRequest(VoteRequest)
    /// `voted` if the replica has the vote on its disk, and `late` if it has none and will give none.
    indirect case voteAnswer(VoteAnswer)
    /// Asks whether a replica has voted.
    indirect case voteQuery(VoteQuery)
    /// Reports an attempt's verdict.
    indirect case voteUpdate(VoteUpdate)
    /// Asks for the votes that still have records to publish: those for the partition whose register the key is, or
    /// else those that write the key.
    indirect case horizonRequest(HorizonRequest)
    /// What a replica knows of such votes.
    indirect case horizon(Horizon)
    /// Asks for the plans of a replica's votes.
    indirect case votesRequest(VotesRequest)
    /// A page of a replica's votes.
    indirect case votesPage(VotesPage)
    /// Asks which transactions are overdue at a node.
    case waitsRequest
    /// What waits for transactions at a node.
    indirect case waits(TransactionWaits)
    /// Creates a topic unless it exists.
    indirect case createTopic(CreateTopic)
    /// Describes topics.
    indirect case describeTopics(DescribeTopics)
    /// Topics, in the order of their names.
    indirect case topics(Topics)
    /// Deletes a topic.
    indirect case deleteTopic(DescribeTopics)
    /// The topic is deleted.
    case deleted
    /// Appends a batch.
    indirect case produce(Produce)
    /// The batch is on disk on every in-sync replica.
    indirect case produced(Produced)
    /// Reads records from an offset.
    indirect case fetch(Fetch)
    /// Batches from a primary.
    indirect case fetched(Fetched)
    /// Finds a place in a partition.
    indirect case offsetRequest(OffsetRequest)
    /// Where something is in a partition.
    indirect case offsetAnswer(OffsetAnswer)
    /// Changes a topic, which must exist; its partitions can only become more.
    indirect case alterTopic(CreateTopic)
    /// Makes a node the primary of a partition.
    indirect case electPrimary(ElectPrimary)
    /// The node will be the primary.
    indirect case elected(Elected)
    /// Asks a node to pass a `produce`, `fetch`, `offsetRequest`, `changeInterests`, `signalRequest`,
    /// `describeTopics` or `extentsRequest` to another node, which the client cannot reach, and to return its
    /// answer.
    indirect case forward(Forward)
    /// Phase 1 of Paxos: asks a replica to refuse accepts below a ballot.
    indirect case prepare(Prepare)
    /// A replica's state of one key, in response to a `prepare` or, as `replicaState`, to a `replicaRead`.
    indirect case promise(ReplicaState)
    /// Phase 2 of Paxos: asks a replica to store a cell under a ballot.
    indirect case accept(Accept)
    /// A replica's yes to an accept.
    case accepted(AcceptedReply)
    /// A replica's no to a prepare or an accept.
    indirect case refused(RefusedReply)
    /// Asks a replica for its own copy.
    indirect case replicaRead(ReadRequest)
    /// The replica's own copy.
    indirect case replicaState(ReplicaState)
    /// Asks a replica for its own page of keys.
    indirect case replicaScan(ScanRequest)
    /// A `replicaScan` whose page may omit registers that have been dead for long.
    indirect case liveScan(LiveScan)
    /// A replica's own page of a scan, tombstones and expired cells included.
    indirect case replicaPage(ReplicaPage)
    /// Notifies a replica of an interest in a prefix, which lapses unless it is reported again.
    indirect case subscribe(Subscribe)
    /// A replica's answer to an interest.
    case subscribed(Subscribed)
    /// Keys for which the replica has accepted something, to those with an interest.
    indirect case changedKeys(ChangedKeys)
    /// Changes what a node signals to a session.
    indirect case changeInterests(ChangeInterests)
    /// Waits for the signals of a session.
    indirect case signalRequest(SignalRequest)
    /// What has changed since the session's previous response.
    indirect case signals(Signals)
    /// Deletes the topic with this id, or its remaining partitions, and never a later topic of the same name.
    indirect case deleteIncarnation(DeleteIncarnation)
    /// Ships batches to a follower; without batches it is a heartbeat that reports the high watermark.
    indirect case append(Append)
    /// A follower's response to an `append`.
    indirect case appended(Appended)
    /// The configuration of the partition has changed: the receiver reads it.
    indirect case reconfigured(Reconfigured)
    /// Asks a member of the in-sync set where its log ends.
    indirect case logQuery(LogQuery)
    /// Where a replica's log ends.
    indirect case logState(LogState)
    /// Asks for copies of batches that are damaged in the sender's log.
    indirect case batchQuery(BatchQuery)
    /// The first intact batches that the sender has in the range of a `batchQuery`; there may be none.
    indirect case batchCopies(BatchCopies)
    /// One-way, repeated while the sender is short of disk space: its peers then refuse the writes that would need
    /// it.
    indirect case spaceReport(SpaceReport)
    /// One-way, once a second while the sender has no connection to a living node, and when that changes: its peers
    /// then choose primaries that reach enough replicas.
    indirect case linkReport(LinkReport)
    /// Proposes the first ring, if the sender has the lowest id among its members.
    indirect case bootstrapRequest(BootstrapRequest)
    /// An initial member's durable vote.
    indirect case bootstrapVote(BootstrapVote)
    /// The whole body is a membership message (membership.md).
    indirect case gossip([UInt8])
    /// Asks for the ring.
    case ringRequest
    /// The ring in force.
    indirect case ringState(RingState)
    /// The sender holds everything that the next layout gives it.
    indirect case rangesTransferred(RangesTransferred)
    /// Changes the ring.
    indirect case changeRing(ChangeRing)
    /// What a change of the ring does.
    indirect case ringPlan(RingPlan)
    /// Forgets a member that is dead or has left and is not in the ring; `invalid` when nobody is called so,
    /// `ringRefused` when it lives or is in the ring.
    indirect case forgetMember(ForgetMember)
    /// The request was carried out.
    case done
    /// One-way, from a node whose disk is slow: asks a peer to sync its journal and then send `diskProbed`.
    indirect case diskProbe(DiskProbe)
    /// One-way: answers a `diskProbe` once the sender's journal is synced.
    indirect case diskProbed(DiskProbed)
    /// One-way, after each measured round trip to a far peer, and to all peers while the sender is distant.
    indirect case distanceReport(DistanceReport)
    /// Asks which nodes are distant.
    case distantRequest
    /// The nodes that a client should ask last, so that all clients agree on a key's coordinator.
    indirect case distantNodes(DistantNodes)
    /// One-way, once a second while the sender writes or trails: nodes compare their disks by it.
    indirect case diskReport(DiskReport)
    /// Makes a node trust the clocks of most hosts at once.
    case confirmClocks
    /// Asks for the registers of a range.
    indirect case rangeRequest(RangeRequest)
    /// A page of a replica's registers with their promises.
    indirect case rangePage(RangePage)
    /// Asks for a Merkle tree (hashing.md).
    indirect case treeRequest(TreeRequest)
    /// The leaves of a tree.
    indirect case tree(Tree)
    /// Cells that may be dropped for good.
    indirect case collect(Collect)
    /// Says for each item of a `collect` whether the replica agrees.
    indirect case collected(Collected)
    /// Begins a repair, or asks how far it is.
    case repairRequest(RepairRequest)
    /// How far a node's comparison with the other replicas is.
    indirect case repairStatus(RepairStatus)
    /// The first request on a bulk connection; sent one-way when the sender has a new mark.
    indirect case marks(Marks)
    /// Asks which of these partitions the node serves as their primary.
    indirect case extentsRequest(ExtentsRequest)
    /// The requested partitions that the node serves.
    indirect case extents(Extents)
    /// Asks for a page of the node's own copies of the topics' registers, without values and with tombstones.
    indirect case topicCopiesRequest(TopicCopiesRequest)
    /// Is like `topicCopiesRequest`, for the registers of queues.
    indirect case queueCopiesRequest(QueueCopiesRequest)
    /// Replaces `clockRequest`.
    case timeRequest
    /// A node's clocks, with a time of day that may lie before or after the cluster's time.
    indirect case timeReading(TimeReading)
    /// Precedes each `timeReading` at version 2, as an answer with the id 0, once the time has stepped.
    indirect case timeSteps(TimeSteps)
    /// Is answered at once.
    case ping
    /// Answers a `ping`.
    case pong
    /// Lets the node ping all others.
    indirect case reachRequest(ReachRequest)
    /// How long the other nodes took to answer a ping.
    indirect case reach(Reach)
    /// Asks what runs there.
    case aboutRequest
    /// What runs on a node.
    indirect case about(About)
    /// Asks for the latest events, as the log has them from `info` on.
    indirect case eventsRequest(EventsRequest)
    /// What a node's log says that operators should read.
    indirect case events(Events)
    /// Asks for the statistics of the last hour.
    indirect case historyRequest(HistoryRequest)
    /// Statistics of a node, sampled regularly.
    indirect case history(History)
    /// Shows frames of the node as they pass.
    indirect case tapRequest(TapRequest)
    /// Frames that have passed.
    indirect case tapped(Tapped)
    /// Counts what passes: by message type, peer, key and topic.
    indirect case countRequest(CountRequest)
    /// What has passed since the last answer, by message type, peer, key and topic.
    indirect case counts(Counts)
    /// Asks for what the node has recorded of a trace.
    indirect case traceRequest(TraceRequest)
    /// Recorded parts of traces.
    indirect case spans(Spans)

    /// Its number on the wire.
    package var type: MessageType {
        switch self {
        case .hello: .hello
        case .challenge: .challenge
        case .proof: .proof
        case .welcome: .welcome
        case .error: .error
        case .clusterRequest: .clusterRequest
        case .clusterState: .clusterState
        case .statsRequest: .statsRequest
        case .stats: .stats
        case .peersRequest: .peersRequest
        case .peers: .peers
        case .featuresRequest: .featuresRequest
        case .featureReport: .featureReport
        case .compactRequest: .compactRequest
        case .pin: .pin
        case .pinned: .pinned
        case .keepPin: .keepPin
        case .unpin: .unpin
        case .scanPin: .scanPin
        case .fetchPin: .fetchPin
        case .pinnedLog: .pinnedLog
        case .readRequest: .readRequest
        case .readAnswer: .readAnswer
        case .writeRequest: .writeRequest
        case .writeAnswer: .writeAnswer
        case .scanRequest: .scanRequest
        case .scanAnswer: .scanAnswer
        case .watchRequest: .watchRequest
        case .watchAnswer: .watchAnswer
        case .namedWrite: .namedWrite
        case .changeKeySet: .changeKeySet
        case .keySetRequest: .keySetRequest
        case .transact: .transact
        case .transacted: .transacted
        case .publishTagged: .publishTagged
        case .voteRequest: .voteRequest
        case .voteAnswer: .voteAnswer
        case .voteQuery: .voteQuery
        case .voteUpdate: .voteUpdate
        case .horizonRequest: .horizonRequest
        case .horizon: .horizon
        case .votesRequest: .votesRequest
        case .votesPage: .votesPage
        case .waitsRequest: .waitsRequest
        case .waits: .waits
        case .createTopic: .createTopic
        case .describeTopics: .describeTopics
        case .topics: .topics
        case .deleteTopic: .deleteTopic
        case .deleted: .deleted
        case .produce: .produce
        case .produced: .produced
        case .fetch: .fetch
        case .fetched: .fetched
        case .offsetRequest: .offsetRequest
        case .offsetAnswer: .offsetAnswer
        case .alterTopic: .alterTopic
        case .electPrimary: .electPrimary
        case .elected: .elected
        case .forward: .forward
        case .prepare: .prepare
        case .promise: .promise
        case .accept: .accept
        case .accepted: .accepted
        case .refused: .refused
        case .replicaRead: .replicaRead
        case .replicaState: .replicaState
        case .replicaScan: .replicaScan
        case .liveScan: .liveScan
        case .replicaPage: .replicaPage
        case .subscribe: .subscribe
        case .subscribed: .subscribed
        case .changedKeys: .changedKeys
        case .changeInterests: .changeInterests
        case .signalRequest: .signalRequest
        case .signals: .signals
        case .deleteIncarnation: .deleteIncarnation
        case .append: .append
        case .appended: .appended
        case .reconfigured: .reconfigured
        case .logQuery: .logQuery
        case .logState: .logState
        case .batchQuery: .batchQuery
        case .batchCopies: .batchCopies
        case .spaceReport: .spaceReport
        case .linkReport: .linkReport
        case .bootstrapRequest: .bootstrapRequest
        case .bootstrapVote: .bootstrapVote
        case .gossip: .gossip
        case .ringRequest: .ringRequest
        case .ringState: .ringState
        case .rangesTransferred: .rangesTransferred
        case .changeRing: .changeRing
        case .ringPlan: .ringPlan
        case .forgetMember: .forgetMember
        case .done: .done
        case .diskProbe: .diskProbe
        case .diskProbed: .diskProbed
        case .distanceReport: .distanceReport
        case .distantRequest: .distantRequest
        case .distantNodes: .distantNodes
        case .diskReport: .diskReport
        case .confirmClocks: .confirmClocks
        case .rangeRequest: .rangeRequest
        case .rangePage: .rangePage
        case .treeRequest: .treeRequest
        case .tree: .tree
        case .collect: .collect
        case .collected: .collected
        case .repairRequest: .repairRequest
        case .repairStatus: .repairStatus
        case .marks: .marks
        case .extentsRequest: .extentsRequest
        case .extents: .extents
        case .topicCopiesRequest: .topicCopiesRequest
        case .queueCopiesRequest: .queueCopiesRequest
        case .timeRequest: .timeRequest
        case .timeReading: .timeReading
        case .timeSteps: .timeSteps
        case .ping: .ping
        case .pong: .pong
        case .reachRequest: .reachRequest
        case .reach: .reach
        case .aboutRequest: .aboutRequest
        case .about: .about
        case .eventsRequest: .eventsRequest
        case .events: .events
        case .historyRequest: .historyRequest
        case .history: .history
        case .tapRequest: .tapRequest
        case .tapped: .tapped
        case .countRequest: .countRequest
        case .counts: .counts
        case .traceRequest: .traceRequest
        case .spans: .spans
        }
    }

    func encode(into writer: inout ByteWriter) {
        switch self {
        case .hello(let body): body.encode(into: &writer)
        case .challenge(let body): body.encode(into: &writer)
        case .proof(let body): body.encode(into: &writer)
        case .welcome(let body): body.encode(into: &writer)
        case .error(let body): body.encode(into: &writer)
        case .clusterRequest: break
        case .clusterState(let body): body.encode(into: &writer)
        case .statsRequest: break
        case .stats(let body): body.encode(into: &writer)
        case .peersRequest: break
        case .peers(let body): body.encode(into: &writer)
        case .featuresRequest: break
        case .featureReport(let body): body.encode(into: &writer)
        case .compactRequest: break
        case .pin(let body): body.encode(into: &writer)
        case .pinned(let body): body.encode(into: &writer)
        case .keepPin(let body): body.encode(into: &writer)
        case .unpin(let body): body.encode(into: &writer)
        case .scanPin(let body): body.encode(into: &writer)
        case .fetchPin(let body): body.encode(into: &writer)
        case .pinnedLog(let body): body.encode(into: &writer)
        case .readRequest(let body): body.encode(into: &writer)
        case .readAnswer(let body): body.encode(into: &writer)
        case .writeRequest(let body): body.encode(into: &writer)
        case .writeAnswer(let body): body.encode(into: &writer)
        case .scanRequest(let body): body.encode(into: &writer)
        case .scanAnswer(let body): body.encode(into: &writer)
        case .watchRequest(let body): body.encode(into: &writer)
        case .watchAnswer(let body): body.encode(into: &writer)
        case .namedWrite(let body): body.encode(into: &writer)
        case .changeKeySet(let body): body.encode(into: &writer)
        case .keySetRequest(let body): body.encode(into: &writer)
        case .transact(let body): body.encode(into: &writer)
        case .transacted(let body): body.encode(into: &writer)
        case .publishTagged(let body): body.encode(into: &writer)
        case .voteRequest(let body): body.encode(into: &writer)
        case .voteAnswer(let body): body.encode(into: &writer)
        case .voteQuery(let body): body.encode(into: &writer)
        case .voteUpdate(let body): body.encode(into: &writer)
        case .horizonRequest(let body): body.encode(into: &writer)
        case .horizon(let body): body.encode(into: &writer)
        case .votesRequest(let body): body.encode(into: &writer)
        case .votesPage(let body): body.encode(into: &writer)
        case .waitsRequest: break
        case .waits(let body): body.encode(into: &writer)
        case .createTopic(let body): body.encode(into: &writer)
        case .describeTopics(let body): body.encode(into: &writer)
        case .topics(let body): body.encode(into: &writer)
        case .deleteTopic(let body): body.encode(into: &writer)
        case .deleted: break
        case .produce(let body): body.encode(into: &writer)
        case .produced(let body): body.encode(into: &writer)
        case .fetch(let body): body.encode(into: &writer)
        case .fetched(let body): body.encode(into: &writer)
        case .offsetRequest(let body): body.encode(into: &writer)
        case .offsetAnswer(let body): body.encode(into: &writer)
        case .alterTopic(let body): body.encode(into: &writer)
        case .electPrimary(let body): body.encode(into: &writer)
        case .elected(let body): body.encode(into: &writer)
        case .forward(let body): body.encode(into: &writer)
        case .prepare(let body): body.encode(into: &writer)
        case .promise(let body): body.encode(into: &writer)
        case .accept(let body): body.encode(into: &writer)
        case .accepted(let body): body.encode(into: &writer)
        case .refused(let body): body.encode(into: &writer)
        case .replicaRead(let body): body.encode(into: &writer)
        case .replicaState(let body): body.encode(into: &writer)
        case .replicaScan(let body): body.encode(into: &writer)
        case .liveScan(let body): body.encode(into: &writer)
        case .replicaPage(let body): body.encode(into: &writer)
        case .subscribe(let body): body.encode(into: &writer)
        case .subscribed(let body): body.encode(into: &writer)
        case .changedKeys(let body): body.encode(into: &writer)
        case .changeInterests(let body): body.encode(into: &writer)
        case .signalRequest(let body): body.encode(into: &writer)
        case .signals(let body): body.encode(into: &writer)
        case .deleteIncarnation(let body): body.encode(into: &writer)
        case .append(let body): body.encode(into: &writer)
        case .appended(let body): body.encode(into: &writer)
        case .reconfigured(let body): body.encode(into: &writer)
        case .logQuery(let body): body.encode(into: &writer)
        case .logState(let body): body.encode(into: &writer)
        case .batchQuery(let body): body.encode(into: &writer)
        case .batchCopies(let body): body.encode(into: &writer)
        case .spaceReport(let body): body.encode(into: &writer)
        case .linkReport(let body): body.encode(into: &writer)
        case .bootstrapRequest(let body): body.encode(into: &writer)
        case .bootstrapVote(let body): body.encode(into: &writer)
        case .gossip(let bytes): writer.raw(bytes)
        case .ringRequest: break
        case .ringState(let body): body.encode(into: &writer)
        case .rangesTransferred(let body): body.encode(into: &writer)
        case .changeRing(let body): body.encode(into: &writer)
        case .ringPlan(let body): body.encode(into: &writer)
        case .forgetMember(let body): body.encode(into: &writer)
        case .done: break
        case .diskProbe(let body): body.encode(into: &writer)
        case .diskProbed(let body): body.encode(into: &writer)
        case .distanceReport(let body): body.encode(into: &writer)
        case .distantRequest: break
        case .distantNodes(let body): body.encode(into: &writer)
        case .diskReport(let body): body.encode(into: &writer)
        case .confirmClocks: break
        case .rangeRequest(let body): body.encode(into: &writer)
        case .rangePage(let body): body.encode(into: &writer)
        case .treeRequest(let body): body.encode(into: &writer)
        case .tree(let body): body.encode(into: &writer)
        case .collect(let body): body.encode(into: &writer)
        case .collected(let body): body.encode(into: &writer)
        case .repairRequest(let body): body.encode(into: &writer)
        case .repairStatus(let body): body.encode(into: &writer)
        case .marks(let body): body.encode(into: &writer)
        case .extentsRequest(let body): body.encode(into: &writer)
        case .extents(let body): body.encode(into: &writer)
        case .topicCopiesRequest(let body): body.encode(into: &writer)
        case .queueCopiesRequest(let body): body.encode(into: &writer)
        case .timeRequest: break
        case .timeReading(let body): body.encode(into: &writer)
        case .timeSteps(let body): body.encode(into: &writer)
        case .ping: break
        case .pong: break
        case .reachRequest(let body): body.encode(into: &writer)
        case .reach(let body): body.encode(into: &writer)
        case .aboutRequest: break
        case .about(let body): body.encode(into: &writer)
        case .eventsRequest(let body): body.encode(into: &writer)
        case .events(let body): body.encode(into: &writer)
        case .historyRequest(let body): body.encode(into: &writer)
        case .history(let body): body.encode(into: &writer)
        case .tapRequest(let body): body.encode(into: &writer)
        case .tapped(let body): body.encode(into: &writer)
        case .countRequest(let body): body.encode(into: &writer)
        case .counts(let body): body.encode(into: &writer)
        case .traceRequest(let body): body.encode(into: &writer)
        case .spans(let body): body.encode(into: &writer)
        }
    }

    init(_ type: MessageType, from reader: inout ByteReader) throws(WireError) {
        switch type {
        case .hello: self = .hello(try Hello(from: &reader))
        case .challenge: self = .challenge(try Challenge(from: &reader))
        case .proof: self = .proof(try SecretProof(from: &reader))
        case .welcome: self = .welcome(try SecretProof(from: &reader))
        case .error: self = .error(try ErrorMessage(from: &reader))
        case .clusterRequest: self = .clusterRequest
        case .clusterState: self = .clusterState(try ClusterState(from: &reader))
        case .statsRequest: self = .statsRequest
        case .stats: self = .stats(try NodeStatistics(from: &reader))
        case .peersRequest: self = .peersRequest
        case .peers: self = .peers(try PeerReport(from: &reader))
        case .featuresRequest: self = .featuresRequest
        case .featureReport: self = .featureReport(try FeatureReport(from: &reader))
        case .compactRequest: self = .compactRequest
        case .pin: self = .pin(try PinRequest(from: &reader))
        case .pinned: self = .pinned(try Pinned(from: &reader))
        case .keepPin: self = .keepPin(try KeepPin(from: &reader))
        case .unpin: self = .unpin(try Unpin(from: &reader))
        case .scanPin: self = .scanPin(try ScanPin(from: &reader))
        case .fetchPin: self = .fetchPin(try FetchPin(from: &reader))
        case .pinnedLog: self = .pinnedLog(try PinnedLog(from: &reader))
        case .readRequest: self = .readRequest(try ReadRequest(from: &reader))
        case .readAnswer: self = .readAnswer(try ReadAnswer(from: &reader))
        case .writeRequest: self = .writeRequest(try WriteRequest(from: &reader))
        case .writeAnswer: self = .writeAnswer(try WriteAnswer(from: &reader))
        case .scanRequest: self = .scanRequest(try ScanRequest(from: &reader))
        case .scanAnswer: self = .scanAnswer(try ScanAnswer(from: &reader))
        case .watchRequest: self = .watchRequest(try WatchRequest(from: &reader))
        case .watchAnswer: self = .watchAnswer(try WatchAnswer(from: &reader))
        case .namedWrite: self = .namedWrite(try NamedWrite(from: &reader))
        case .changeKeySet: self = .changeKeySet(try ChangeKeySet(from: &reader))
        case .keySetRequest: self = .keySetRequest(try KeySetRequest(from: &reader))
        case .transact: self = .transact(try Transact(from: &reader))
        case .transacted: self = .transacted(try Transacted(from: &reader))
        case .publishTagged: self = .publishTagged(try PublishTagged(from: &reader))
        case .voteRequest: self = .voteRequest(try VoteRequest(from: &reader))
        case .voteAnswer: self = .voteAnswer(try VoteAnswer(from: &reader))
        case .voteQuery: self = .voteQuery(try VoteQuery(from: &reader))
        case .voteUpdate: self = .voteUpdate(try VoteUpdate(from: &reader))
        case .horizonRequest: self = .horizonRequest(try HorizonRequest(from: &reader))
        case .horizon: self = .horizon(try Horizon(from: &reader))
        case .votesRequest: self = .votesRequest(try VotesRequest(from: &reader))
        case .votesPage: self = .votesPage(try VotesPage(from: &reader))
        case .waitsRequest: self = .waitsRequest
        case .waits: self = .waits(try TransactionWaits(from: &reader))
        case .createTopic: self = .createTopic(try CreateTopic(from: &reader))
        case .describeTopics: self = .describeTopics(try DescribeTopics(from: &reader))
        case .topics: self = .topics(try Topics(from: &reader))
        case .deleteTopic: self = .deleteTopic(try DescribeTopics(from: &reader))
        case .deleted: self = .deleted
        case .produce: self = .produce(try Produce(from: &reader))
        case .produced: self = .produced(try Produced(from: &reader))
        case .fetch: self = .fetch(try Fetch(from: &reader))
        case .fetched: self = .fetched(try Fetched(from: &reader))
        case .offsetRequest: self = .offsetRequest(try OffsetRequest(from: &reader))
        case .offsetAnswer: self = .offsetAnswer(try OffsetAnswer(from: &reader))
        case .alterTopic: self = .alterTopic(try CreateTopic(from: &reader))
        case .electPrimary: self = .electPrimary(try ElectPrimary(from: &reader))
        case .elected: self = .elected(try Elected(from: &reader))
        case .forward: self = .forward(try Forward(from: &reader))
        case .prepare: self = .prepare(try Prepare(from: &reader))
        case .promise: self = .promise(try ReplicaState(from: &reader))
        case .accept: self = .accept(try Accept(from: &reader))
        case .accepted: self = .accepted(try AcceptedReply(from: &reader))
        case .refused: self = .refused(try RefusedReply(from: &reader))
        case .replicaRead: self = .replicaRead(try ReadRequest(from: &reader))
        case .replicaState: self = .replicaState(try ReplicaState(from: &reader))
        case .replicaScan: self = .replicaScan(try ScanRequest(from: &reader))
        case .liveScan: self = .liveScan(try LiveScan(from: &reader))
        case .replicaPage: self = .replicaPage(try ReplicaPage(from: &reader))
        case .subscribe: self = .subscribe(try Subscribe(from: &reader))
        case .subscribed: self = .subscribed(try Subscribed(from: &reader))
        case .changedKeys: self = .changedKeys(try ChangedKeys(from: &reader))
        case .changeInterests: self = .changeInterests(try ChangeInterests(from: &reader))
        case .signalRequest: self = .signalRequest(try SignalRequest(from: &reader))
        case .signals: self = .signals(try Signals(from: &reader))
        case .deleteIncarnation: self = .deleteIncarnation(try DeleteIncarnation(from: &reader))
        case .append: self = .append(try Append(from: &reader))
        case .appended: self = .appended(try Appended(from: &reader))
        case .reconfigured: self = .reconfigured(try Reconfigured(from: &reader))
        case .logQuery: self = .logQuery(try LogQuery(from: &reader))
        case .logState: self = .logState(try LogState(from: &reader))
        case .batchQuery: self = .batchQuery(try BatchQuery(from: &reader))
        case .batchCopies: self = .batchCopies(try BatchCopies(from: &reader))
        case .spaceReport: self = .spaceReport(try SpaceReport(from: &reader))
        case .linkReport: self = .linkReport(try LinkReport(from: &reader))
        case .bootstrapRequest: self = .bootstrapRequest(try BootstrapRequest(from: &reader))
        case .bootstrapVote: self = .bootstrapVote(try BootstrapVote(from: &reader))
        case .gossip: self = .gossip(reader.rest())
        case .ringRequest: self = .ringRequest
        case .ringState: self = .ringState(try RingState(from: &reader))
        case .rangesTransferred: self = .rangesTransferred(try RangesTransferred(from: &reader))
        case .changeRing: self = .changeRing(try ChangeRing(from: &reader))
        case .ringPlan: self = .ringPlan(try RingPlan(from: &reader))
        case .forgetMember: self = .forgetMember(try ForgetMember(from: &reader))
        case .done: self = .done
        case .diskProbe: self = .diskProbe(try DiskProbe(from: &reader))
        case .diskProbed: self = .diskProbed(try DiskProbed(from: &reader))
        case .distanceReport: self = .distanceReport(try DistanceReport(from: &reader))
        case .distantRequest: self = .distantRequest
        case .distantNodes: self = .distantNodes(try DistantNodes(from: &reader))
        case .diskReport: self = .diskReport(try DiskReport(from: &reader))
        case .confirmClocks: self = .confirmClocks
        case .rangeRequest: self = .rangeRequest(try RangeRequest(from: &reader))
        case .rangePage: self = .rangePage(try RangePage(from: &reader))
        case .treeRequest: self = .treeRequest(try TreeRequest(from: &reader))
        case .tree: self = .tree(try Tree(from: &reader))
        case .collect: self = .collect(try Collect(from: &reader))
        case .collected: self = .collected(try Collected(from: &reader))
        case .repairRequest: self = .repairRequest(try RepairRequest(from: &reader))
        case .repairStatus: self = .repairStatus(try RepairStatus(from: &reader))
        case .marks: self = .marks(try Marks(from: &reader))
        case .extentsRequest: self = .extentsRequest(try ExtentsRequest(from: &reader))
        case .extents: self = .extents(try Extents(from: &reader))
        case .topicCopiesRequest: self = .topicCopiesRequest(try TopicCopiesRequest(from: &reader))
        case .queueCopiesRequest: self = .queueCopiesRequest(try QueueCopiesRequest(from: &reader))
        case .timeRequest: self = .timeRequest
        case .timeReading: self = .timeReading(try TimeReading(from: &reader))
        case .timeSteps: self = .timeSteps(try TimeSteps(from: &reader))
        case .ping: self = .ping
        case .pong: self = .pong
        case .reachRequest: self = .reachRequest(try ReachRequest(from: &reader))
        case .reach: self = .reach(try Reach(from: &reader))
        case .aboutRequest: self = .aboutRequest
        case .about: self = .about(try About(from: &reader))
        case .eventsRequest: self = .eventsRequest(try EventsRequest(from: &reader))
        case .events: self = .events(try Events(from: &reader))
        case .historyRequest: self = .historyRequest(try HistoryRequest(from: &reader))
        case .history: self = .history(try History(from: &reader))
        case .tapRequest: self = .tapRequest(try TapRequest(from: &reader))
        case .tapped: self = .tapped(try Tapped(from: &reader))
        case .countRequest: self = .countRequest(try CountRequest(from: &reader))
        case .counts: self = .counts(try Counts(from: &reader))
        case .traceRequest: self = .traceRequest(try TraceRequest(from: &reader))
        case .spans: self = .spans(try Spans(from: &reader))
        }
    }
}
