import CMosquitto
import Glibc

/// Why a broker cannot be used.
struct BrokerError: Error, Equatable, CustomStringConvertible {
    let description: String
}

/// The functions of libmosquitto. The library is loaded on demand, so that the program runs on hosts without it.
struct Mosquitto: Sendable {
    typealias Client = OpaquePointer
    typealias Context = UnsafeMutableRawPointer
    typealias Text = UnsafePointer<CChar>
    typealias ConnectCallback = @convention(c) (Client?, Context?, Int32) -> Void
    typealias SubscribeCallback = @convention(c) (Client?, Context?, Int32, Int32, UnsafePointer<Int32>?) -> Void
    typealias MessageCallback = @convention(c) (Client?, Context?, UnsafePointer<mosquitto_message>?) -> Void
    typealias LogCallback = @convention(c) (Client?, Context?, Int32, Text?) -> Void
    typealias PasswordCallback = @convention(c) (UnsafeMutablePointer<CChar>?, Int32, Int32, Context?) -> Int32

    let new: @convention(c) (Text, Bool, Context) -> Client?
    let destroy: @convention(c) (Client) -> Void
    let setThreaded: @convention(c) (Client, Bool) -> Int32
    let setUser: @convention(c) (Client, Text, Text?) -> Int32
    let setTLS: @convention(c) (Client, Text?, Text?, Text?, Text?, PasswordCallback) -> Int32
    let onConnect: @convention(c) (Client, ConnectCallback) -> Void
    let onSubscribe: @convention(c) (Client, SubscribeCallback) -> Void
    let onMessage: @convention(c) (Client, MessageCallback) -> Void
    let onLog: @convention(c) (Client, LogCallback) -> Void
    let connect: @convention(c) (Client, Text, Int32, Int32) -> Int32
    let subscribe: @convention(c) (Client, UnsafeMutablePointer<Int32>, Text, Int32) -> Int32
    let socket: @convention(c) (Client) -> Int32
    let read: @convention(c) (Client, Int32) -> Int32
    let write: @convention(c) (Client, Int32) -> Int32
    let keepAlive: @convention(c) (Client) -> Int32
    let errorText: @convention(c) (Int32) -> Text
    let refusalText: @convention(c) (Int32) -> Text

    /// The library, loaded once. Its initialization is not thread-safe.
    static let shared = Result { () throws(BrokerError) in try Mosquitto(file: "libmosquitto.so.1") }

    init(file: String) throws(BrokerError) {
        guard let handle = dlopen(file, RTLD_NOW | RTLD_LOCAL) else {
            let reason = dlerror().map { String(cString: $0) } ?? file
            throw BrokerError(description: "MQTT needs libmosquitto: install the package libmosquitto1 (\(reason))")
        }
        func function<Function>(_ name: String) throws(BrokerError) -> Function {
            guard let address = dlsym(handle, "mosquitto_" + name) else {
                throw BrokerError(description: "\(file) lacks mosquitto_\(name): install version 2.0 or later")
            }
            return unsafeBitCast(address, to: Function.self)
        }
        new = try function("new")
        destroy = try function("destroy")
        setThreaded = try function("threaded_set")
        setUser = try function("username_pw_set")
        setTLS = try function("tls_set")
        onConnect = try function("connect_callback_set")
        onSubscribe = try function("subscribe_callback_set")
        onMessage = try function("message_callback_set")
        onLog = try function("log_callback_set")
        connect = try function("connect")
        subscribe = try function("subscribe")
        socket = try function("socket")
        read = try function("loop_read")
        write = try function("loop_write")
        keepAlive = try function("loop_misc")
        errorText = try function("strerror")
        refusalText = try function("connack_string")
        let initialize: @convention(c) () -> Int32 = try function("lib_init")
        guard initialize() == 0 else { throw BrokerError(description: "\(file) failed to initialize") }
    }
}
