import CommandKit
import Settings

/// HAProxy in front of the gateways of `stormo up`. What it does is explained in `deploy/haproxy/haproxy.cfg`, which is for hosts.
struct Balancer: Sendable {
    /// The program.
    let executable: String

    /// Finds the program. Refused where it is not installed.
    init(environment: [String: String]) throws(ConfigurationError) {
        // Where Debian has it is not in everybody's path.
        let directories =
            (environment["PATH"] ?? "").split(separator: ":").map(String.init) + ["/usr/sbin", "/usr/local/sbin"]
        guard let found = directories.map({ "\($0)/haproxy" }).first(where: Files.exists) else {
            throw .refused("--lb needs HAProxy: install Debian's package haproxy")
        }
        executable = found
    }

    /// Runs it: HAProxy knows nothing of the supervisor, and must end with it.
    static let shell = "/bin/sh"

    /// Ends HAProxy with the standard input, which ends with the supervisor, and passes the order to end on.
    private static let script = """
        exec 3<&0
        "$@" </dev/null 3<&- &
        proxy=$!
        trap 'kill $proxy' TERM INT
        { read -r _ <&3; kill $proxy; } &
        watch=$!
        exec 3<&-
        wait $proxy; code=$?
        while kill -0 $proxy 2>/dev/null; do wait $proxy; code=$?; done
        kill $watch 2>/dev/null
        exit $code
        """

    /// What the shell is called with.
    func arguments(configuration path: String) -> [String] {
        ["-c", Self.script, "balancer", executable, "-db", "-f", path]
    }

    /// Its configuration: it listens on the first port, and the gateways are behind the others.
    /// - Parameter limit: how many calls all gateways together take a second, and how many at once.
    func configuration(ports: [Int], limit: (rate: Double, burst: Double)? = nil) -> String {
        let limits = limit.map { limit in
            let windowMs = max(1, Int(1_000 * limit.burst / limit.rate))
            let problem =
                #"{"type":"about:blank","title":"Too many requests","status":429,"code":"rate_limited","detail":"all gateways together take no more calls at present"}"#
            return """

                    stick-table type integer size 1 expire 1m store gpc0,gpc0_rate(\(windowMs)ms)
                    http-request track-sc0 int(1) if !{ path_beg /web/ /lib/ }
                    http-request return status 429 hdr Retry-After 1 content-type application/problem+json string '\(problem)' if { sc_gpc0_rate(0) ge \(Int(limit.burst)) }
                    http-request sc-inc-gpc0(0)
                """
        }
        let servers = ports.dropFirst().enumerated().map {
            "    server gateway-\($0.offset + 1) 127.0.0.1:\($0.element)"
        }
        // A connection takes two open files, and HAProxy does not start if it may not have them all.
        let connections = max(1, min(32_768, (DescriptorLimit.highest - 200) / 2))
        return """
            # Written by `stormo up` at each start.
            global
                maxconn \(connections)
                tune.bufsize 65536
                tune.http.maxhdr 256

            defaults
                mode http
                timeout connect 1s
                timeout check 2s
                timeout http-request 10s
                timeout client 60s
                timeout server 12s
                timeout http-keep-alive 30s
                retries 3
                option redispatch 1
                option http-buffer-request
                option http-server-close
                option abortonclose
                retry-on conn-failure empty-response response-timeout 503
                option forwardfor
                option http-ignore-probes
                http-error status 400 content-type application/problem+json string '{"type":"about:blank","title":"The request is not HTTP, or its head is too large","status":400,"code":"malformed_request"}'
                http-error status 408 content-type application/problem+json string '{"type":"about:blank","title":"The request takes too long","status":408,"code":"request_too_slow"}'
                http-error status 502 content-type application/problem+json string '{"type":"about:blank","title":"The gateway ended in the middle of the call","status":502,"code":"outcome_unknown"}'
                http-error status 503 content-type application/problem+json string '{"type":"about:blank","title":"No gateway is ready","status":503,"code":"unreachable"}' hdr Retry-After 1
                http-error status 504 content-type application/problem+json string '{"type":"about:blank","title":"The gateway did not answer in time","status":504,"code":"outcome_unknown"}'

            frontend http
                bind 127.0.0.1:\(ports.first ?? 0)\(limits ?? "")
                http-request add-header Stormo-Forwarded-Socket "%[src] %[src_port] %[dst] %[dst_port]"
                http-request set-var(txn.is_sqs_receive) bool(true) if { req.hdr(X-Amz-Target) AmazonSQS.ReceiveMessage } || { req.hdr(Content-Type) -m beg application/x-www-form-urlencoded } { req.body_param(Action) -m str ReceiveMessage }
                http-request disable-l7-retry if METH_POST !{ req.hdr(Idempotency-Key) -m found } !{ path_end /telemetry /mission /readings /mark_read /acknowledge /cancel /receive /ack /nack /extend /reject } !{ var(txn.is_sqs_receive) -m bool }
                http-request disable-l7-retry if !METH_GET { req.hdr(If-Match) -m found } or !METH_GET { req.hdr(If-None-Match) -m found }
                http-request disable-l7-retry if { req.hdr(Idempotency-Scope) -m found }
                use_backend streams if { req.hdr(Accept) -m sub text/event-stream } || { path_end /stream /missions /watch /receive } || { url_param(wait_ms) -m found }
                use_backend streams if { path /lock/acquire } { req.body -m sub wait_ms }
                use_backend sqs-receives if { var(txn.is_sqs_receive) -m bool }
                use_backend sqs if { req.fhdr(Authorization) -m beg AWS4- }
                use_backend slow if !METH_GET { path_beg /imports } || { method DELETE } { path_beg /floors/ }
                use_backend slow if { path /admin/destinations/test /building/report /fleet/ground /fleet/recall /fleet/resume }
                default_backend gateways

            backend gateways
                balance roundrobin
                option httpchk GET /ready
                http-check expect status 200
                default-server check inter 500ms fall 1 rise 2 maxconn 4000
            \(servers.joined(separator: "\n"))

            backend slow
                balance roundrobin
                timeout server 10m
                retry-on conn-failure empty-response 503
                option httpchk GET /ready
                http-check expect status 200
                default-server check inter 500ms fall 1 rise 2 maxconn 4000
            \(servers.joined(separator: "\n"))

            backend sqs
                balance roundrobin
                retry-on conn-failure
                http-error status 502
                http-error status 503
                http-error status 504
                option httpchk GET /ready
                http-check expect status 200
                default-server check inter 500ms fall 1 rise 2 maxconn 4000
            \(servers.joined(separator: "\n"))

            backend sqs-receives
                balance roundrobin
                timeout server 27s
                http-error status 502
                http-error status 503
                http-error status 504
                option httpchk OPTIONS /ready
                http-check expect status 204
                default-server check inter 500ms fall 1 rise 2 maxconn 4000
            \(servers.joined(separator: "\n"))

            backend streams
                balance roundrobin
                timeout server 75s
                option httpchk GET /ready
                http-check expect status 200
                default-server check inter 500ms fall 1 rise 2 maxconn 16384 on-marked-down shutdown-sessions
            \(servers.joined(separator: "\n"))

            """
    }
}
