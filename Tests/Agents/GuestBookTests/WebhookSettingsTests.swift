import Settings
import Testing

@testable import ApplicationKit

/// The webhook settings that any application can offer.
struct WebhookSettingsTests {
    @Test(arguments: [
        (".localhost", "localhost:81", true), ("*.Example.org.", "a.example.org", true),
        ("example.org", "badexample.org", false), ("a.org, b.org:81", "b.org:81", true), ("b.org:81", "b.org", false),
        ("*", "a.org", true), (".", "a.org", false), ("::1", "[::1]:81", true), ("[::1]", "[::1]", true),
        ("192.0.2.128/25", "192.0.2.200", true), ("192.0.2.128/25", "192.0.2.127", false),
        ("0.0.0.0/0", "[::1]", false),
    ])
    func `an exception from the proxy has the usual spellings`(list: String, host: String, isDirect: Bool) throws {
        var access = WebhookAccess()
        try access.setProxy("http://proxy.invalid:3128", except: list)
        let url = try #require(WebhookURL("http://\(host)/"))
        #expect((access.proxy(for: url) == nil) == isDirect)
    }

    @Test(arguments: [nil, "main"])
    func `each further secret signs`(secret: String?) throws {
        let hook = WebhookSettings(SettingSection("shop", title: "Shop"), name: "hook")
        var environment = ["STORMO_SHOP_HOOK_FURTHER_SECRETS": "A, B, ,"]
        environment["STORMO_SHOP_HOOK_SECRET"] = secret
        let settings = try ResolvedSettings(
            hook.definitions, catalogue: hook.definitions, flags: [:], environment: environment)
        #expect(try hook.signingKeys(settings) == (secret == nil ? ["A", "B"] : ["A", "B", "main"]))
    }
}
