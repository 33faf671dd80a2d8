import Settings
import Testing

@testable import DroneDispatch

@Suite struct TileTemplateTests {
    @Test(arguments: [
        ("https://tiles.example.org/{z}/{x}/{y}.png", "https://tiles.example.org"),
        ("https://{s}.tiles.example.org/{z}/{x}/{y}{r}.png?key=a;b", "https://a.tiles.example.org"),
        ("http://127.0.0.1:8081/tms/{z}/{x}/{-y}.jpg", "http://127.0.0.1:8081"),
        ("http://maps?x={x}&y={y}&z={z}", "http://maps"),
    ])
    func `a template has one origin`(text: String, origin: String) throws {
        let template = try TileTemplate(text)
        #expect(template.origin == origin)
        #expect(template.url.hasPrefix(origin))
    }

    @Test(arguments: [
        ("tiles.example.org/{z}/{x}/{y}.png", "begins with https://"),
        ("https://tiles.example.org/{z}/{x}.png", "placeholder {y}"),
        ("https://tiles.example.org/#{z}/{x}/{y}", "placeholder {z}"),
        ("https://tiles.example.org/{z}/{x}/{y}.png?key={apikey}", "no placeholder other than"),
        ("https://user:word@tiles.example.org/{z}/{x}/{y}.png", "without a user and password"),
        ("https://tiles.example.org/my map/{z}/{x}/{y}.png", "without spaces"),
        ("https://*.example.org/{z}/{x}/{y}.png", "a host name"),
        ("https://tiles.example.org;script-src/{z}/{x}/{y}.png", "a host name"),
        ("https://tiles.example.org:70000/{z}/{x}/{y}.png", "a port"),
        ("https://tile%73.example.org/{z}/{x}/{y}.png", "a host name"),
        ("https://[::1]/{z}/{x}/{y}.png", "a host name"),
        ("https:///{z}/{x}/{y}.png", "a host name"),
    ])
    func `a bad template is refused with its cause`(text: String, cause: String) {
        let problem = #expect(throws: ValueProblem.self) { try TileTemplate(text) }
        #expect(problem?.expected.contains(cause) == true)
    }
}
