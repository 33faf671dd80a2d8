import FoundationEssentials
import Testing
import Wire

/// Guards the numbers of the protocol: the specification lists every one, and nothing else.
@Suite struct NumbersTests {
    /// The parts of `messages.json` that hold numbers.
    private struct Table: Decodable {
        struct Number: Decodable {
            let name: String
            let code: UInt16?
            let value: UInt64?
            let min: UInt64?
            let bit: UInt64?
        }
        struct Enumeration: Decodable {
            let values: [String: UInt64]?
        }

        let version: UInt16
        let errors: [Number]
        let limits: [Number]
        let enums: [String: Enumeration]
    }

    private static func table() throws -> Table {
        try JSONDecoder().decode(Table.self, from: Data(try Specification.text("messages.json").utf8))
    }

    @Test func codesAreThoseOfTheSpecification() throws {
        let table = try Self.table()
        #expect(table.errors.map { "\($0.code ?? 0) \($0.name)" } == ErrorCode.allCases.map { "\($0.rawValue) \($0)" })
        #expect(table.version == Handshake.version)
    }

    @Test func enumerationsAreThoseOfTheSpecification() throws {
        let enums = try Self.table().enums
        func check<T: CaseIterable & RawRepresentable>(_ name: String, _ type: T.Type) where T.RawValue == UInt8 {
            let known = Dictionary(uniqueKeysWithValues: T.allCases.map { ("\($0)", UInt64($0.rawValue)) })
            #expect(enums[name]?.values == known, "\(name)")
        }
        check("role", Role.self)
        check("purpose", ConnectionPurpose.self)
        check("memberState", MemberState.self)
        check("consistency", Consistency.self)
        check("cleanup", Cleanup.self)
        check("eventLevel", Events.Level.self)
        check("direction", Tapped.Direction.self)
        check("counted", Counts.Kind.self)
    }

    /// Once more as a list of their own, so that changing code and specification together is noticed too.
    @Test func numbersNeverMove() {
        let types = """
            1:hello 2:challenge 3:proof 4:welcome 5:error 16:clusterRequest 17:clusterState 18:statsRequest 19:stats \
            20:peersRequest 21:peers 22:featuresRequest 23:featureReport 24:compactRequest \
            25:pin 26:pinned 27:keepPin 28:unpin 29:scanPin 30:fetchPin 31:pinnedLog \
            32:readRequest 33:readAnswer 34:writeRequest 35:writeAnswer 36:scanRequest 37:scanAnswer 38:watchRequest \
            39:watchAnswer 62:namedWrite 46:changeKeySet 47:keySetRequest \
            40:transact 41:transacted 45:publishTagged \
            144:voteRequest 145:voteAnswer 146:voteQuery 147:voteUpdate 148:horizonRequest 149:horizon 150:votesRequest 151:votesPage 152:waitsRequest 153:waits \
            48:createTopic 49:describeTopics 50:topics 51:deleteTopic 52:deleted 53:produce 54:produced \
            55:fetch 56:fetched 57:offsetRequest 58:offsetAnswer 59:alterTopic 60:electPrimary 61:elected 63:forward 64:prepare 65:promise 66:accept 67:accepted 68:refused 69:replicaRead 70:replicaState \
            71:replicaScan 88:liveScan 72:replicaPage 73:subscribe 74:subscribed 75:changedKeys 76:changeInterests 77:signalRequest 78:signals 79:deleteIncarnation 80:append 81:appended 82:reconfigured 83:logQuery 84:logState 85:batchQuery 86:batchCopies 87:spaceReport 89:linkReport 96:bootstrapRequest \
            97:bootstrapVote 98:gossip 99:ringRequest 100:ringState 101:rangesTransferred 102:changeRing 103:ringPlan 104:forgetMember \
            105:done 106:diskProbe 107:diskProbed 90:distanceReport 91:distantRequest 92:distantNodes 111:diskReport 110:confirmClocks \
            112:rangeRequest 113:rangePage 114:treeRequest 115:tree 116:collect 117:collected \
            118:repairRequest 119:repairStatus 120:marks 121:extentsRequest 122:extents 123:topicCopiesRequest 124:queueCopiesRequest 126:timeRequest 127:timeReading 93:timeSteps 128:ping 129:pong 130:reachRequest 131:reach 132:aboutRequest 133:about \
            134:eventsRequest 135:events 136:historyRequest 137:history 138:tapRequest 139:tapped 140:countRequest \
            141:counts 142:traceRequest 143:spans
            """
        #expect(MessageType.allCases.map { "\($0.rawValue):\($0)" }.joined(separator: " ") == types)
        let codes = """
            1:invalid 2:noQuorum 3:outcomeUnknown 4:staleEpoch 5:tooOld 6:clockDrift 7:overloaded 8:noRing 9:unknownTopic \
            10:partitionOutOfRange 11:notPrimary 12:offsetOutOfRange 13:notReady 14:readOnly 15:draining 16:corruptBatch \
            17:sequenceGap 18:internalError 19:ringBusy 20:ringRefused 21:recovering 22:notInSync \
            23:boundPassed 24:upgradeRequired 25:contended 26:transactionTooLarge 27:idempotencyKeyReused \
            28:pinLost 32:wrongCluster 33:wrongVersion 34:wrongSecret 35:duplicateNode \
            36:protocolViolation 37:tooManyConnections 38:tlsRequired 39:badCertificate
            """
        #expect(ErrorCode.allCases.map { "\($0.rawValue):\($0)" }.joined(separator: " ") == codes)
        #expect(Role.allCases.map { "\($0.rawValue):\($0)" } == ["1:node", "2:gateway", "3:agent", "4:tool"])
        #expect(ConnectionPurpose.allCases.map { "\($0.rawValue):\($0)" } == ["1:control", "2:bulk", "3:client"])
        #expect(MemberState.allCases.map { "\($0.rawValue):\($0)" } == ["1:alive", "2:suspect", "3:dead", "4:left"])
        #expect(
            Consistency.allCases.map { "\($0.rawValue):\($0)" } == [
                "1:quorum", "2:one", "3:all", "4:any", "5:serial", "6:local",
            ])
        #expect(Cleanup.allCases.map { "\($0.rawValue):\($0)" } == ["0:delete", "1:compact"])
        #expect(RecordBatch.Codec.none.rawValue == 0 && RecordBatch.Codec.lz4.rawValue == 1)
        #expect(
            FrameHeader.size == 32 && FrameHeader.Flags.answer.rawValue == 1
                && FrameHeader.Flags.compressed.rawValue == 2 && FrameHeader.Flags.traced.rawValue == 4)
        #expect(Handshake.clientVersion == 1 && Handshake.features == 0x1F_FD97 && RecordBatch.headerBytes == 61)
    }

    @Test func limitsAreThoseOfTheSpecification() throws {
        let expected: [String: ClosedRange<UInt64>] = [
            "keyBytesMax": 1...UInt64(WireLimits.keyBytesMax), "valueBytesMax": 0...UInt64(WireLimits.valueBytesMax),
            "frameBytesMax": 0...UInt64(WireLimits.frameBytesMax),
            "handshakeBytesMax": 0...UInt64(WireLimits.handshakeBytesMax),
            "gossipBytesMax": 0...UInt64(WireLimits.gossipBytesMax),
            "recordBytesMax": 0...UInt64(WireLimits.recordBytesMax),
            "batchBytesMax": 0...UInt64(WireLimits.batchBytesMax),
            "sparseBatchBytesMax": 0...UInt64(WireLimits.sparseBatchBytesMax),
            "storedRecordBytesMax": 0...UInt64(WireLimits.storedRecordBytesMax),
            "storedHeadersMax": 0...UInt64(WireLimits.storedHeadersMax),
            "recordHeadersMax": 0...UInt64(WireLimits.recordHeadersMax),
            "ringMembersMax": 0...UInt64(WireLimits.ringMembersMax),
            "ringAcceptorsMax": 0...UInt64(WireLimits.ringAcceptorsMax),
            "treeLeavesMax": 1...UInt64(WireLimits.treeLeavesMax),
            "virtualNodesMax": 1...UInt64(WireLimits.virtualNodesMax),
            "scanItemsMax": 0...UInt64(WireLimits.scanItemsMax), "scanBytesMax": 0...UInt64(WireLimits.scanBytesMax),
            "producersMax": 0...UInt64(WireLimits.producersMax),
            "partitionsMax": 1...UInt64(WireLimits.partitionsMax), "nameBytesMax": 0...UInt64(WireLimits.nameBytesMax),
            "nodeListBytesMax": 0...UInt64(WireLimits.nodeListBytesMax),
            "detailBytesMax": 0...UInt64(WireLimits.detailBytesMax),
            "listItemsMax": 0...UInt64(WireLimits.listItemsMax), "ttlMsRange": WireLimits.ttlMsRange,
            "leaseMsRange": WireLimits.leaseMsRange, "fetchWaitMsMax": 0...UInt64(Fetch.waitMsMax),
            "watchWaitMsMax": 0...UInt64(WireLimits.watchWaitMsMax),
            "compressionThresholdBytes": 0...UInt64(WireLimits.compressionThresholdBytes),
            "transactionKeysMax": 0...UInt64(WireLimits.transactionKeysMax),
            "transactionRecordsMax": 0...UInt64(WireLimits.transactionRecordsMax),
            "transactionPartitionsMax": 0...UInt64(WireLimits.transactionPartitionsMax),
            "transactionReadBytesMax": 0...UInt64(WireLimits.transactionReadBytesMax),
            "tappedFramesMax": 0...UInt64(WireLimits.tappedFramesMax), "spansMax": 0...UInt64(WireLimits.spansMax),
        ]
        let limits = try Self.table().limits
        #expect(limits.count == expected.count)
        for limit in limits { #expect(expected[limit.name] == (limit.min ?? 0)...(limit.value ?? 0), "\(limit.name)") }
    }
}
