/// The counters of a client.
package enum ClientCounter: String, CounterName {
    case operations = "client_operations_total: Operations asked of the cluster."
    case retries = "client_retries_total: Operations given to another node."
    case silences = "client_silences_total: Nodes that did not answer in time."
    case timeouts = "client_timeouts_total: Operations that ended at their deadline."
    case outcomesUnknown = "client_outcomes_unknown_total: Writes whose outcome is unknown."
    case lostWrites = "client_lost_writes_total: Writes whose node went away before it answered, looked for afterwards."
    case overloaded = "client_overloaded_total: Operations refused since too many were waiting."
    case lateAnswers = "client_late_answers_total: Answers for which nobody waited any more."
    case clockDrifts = "client_clock_drifts_total: Times that a node's clock and this host's were too far apart."
    case connects = "client_connects_total: Connections to nodes."
    case admissions = "client_admissions_total: Times that a node's clock was found to agree again."
    case refreshes = "client_refreshes_total: Times that the ring was asked for."
    case batches = "client_batches_total: Batches of records acknowledged."
    case publishRetries = "client_publish_retries_total: Batches sent again."
    case recordsPublished = "client_records_published_total: Records acknowledged."
    case recordsFetched = "client_records_fetched_total: Records fetched."
    case staleFetches = "client_stale_fetches_total: Fetched records dropped, as they came from a previous primary."
    case forwarded =
        "client_forwarded_total: Requests that reached a primary through another node, for lack of a connection."
    case recordsLost = "client_records_lost_total: Records that retention deleted before a consumer had read them."
    case queuePolls =
        "client_queue_polls_total: Reads of a queue with waiting workers, made because a node sends no signals."
}
