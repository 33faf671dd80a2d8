import Wire

extension RouterEngine {
    /// Creates, alters or deletes a topic. A lost request is repeated once, when it can no longer take effect: a node that wakes would
    /// otherwise undo what the caller has done since.
    func change(topic name: String, by request: Message) async throws(ClientError) -> Message {
        let since = clock.now()
        do throws(ClientError) { return try await send(request, to: .anyNode, safety: .once) } catch {
            guard error.isOutcomeUnknown else { throw error }
            let doubt = error
            // The request may have been sent last just before it failed.
            guard (try? await Task.sleep(for: .milliseconds(timing.writeLifetimeMs))) != nil,
                await mayRepeat(request, of: name, since: since)
            else { throw doubt }
            do throws(ClientError) { return try await send(request, to: .anyNode, safety: .once) } catch {
                if case .refused(.unknownTopic, _) = error, request.type == .deleteTopic { throw error }
                throw doubt
            }
        }
    }

    /// False if a repetition could undo what another client has done after the lost request.
    private func mayRepeat(_ request: Message, of name: String, since: HybridTime) async -> Bool {
        let read = Message.readRequest(ReadRequest(key: TopicRegister.key(name), consistency: .serial))
        guard case .readAnswer(let answer)? = try? await send(read, to: .anyNode, safety: .repeatable) else {
            return false
        }
        guard let cell = answer.cell, cell.version.time > since else { return true }
        let found = VersionedValue(cell).flatMap { TopicRegister($0.value) }
        switch request {
        case .createTopic: return found != nil
        case .alterTopic(let wanted): return found?.configuration == wanted.configuration
        default: return found == nil
        }
    }
}
