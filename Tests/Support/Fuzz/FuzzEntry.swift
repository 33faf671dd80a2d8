import Glibc

/// The targets by the names that `run.sh` and `seeds.py` use. Each takes any bytes, and must neither crash nor hang.
private let targets: [String: @Sendable ([UInt8]) -> Void] = [
    "frames": WireTargets.frames, "messages": WireTargets.messages, "batches": WireTargets.batches,
    "captures": WireTargets.captures, "json": TextTargets.json, "csv": TextTargets.csv, "zones": TextTargets.zones,
    "dates": FileTargets.dates, "workbooks": FileTargets.workbooks, "calendars": FileTargets.calendars,
    "nem12": FileTargets.nem12, "dsmr": FileTargets.dsmr, "forms": SQSTargets.forms,
    "signatures": SQSTargets.signatures,
]

/// All targets share one program, so that the modules under test are compiled and linked once.
private let selected: @Sendable ([UInt8]) -> Void = {
    guard let name = getenv("STORMO_FUZZ_TARGET"), let target = targets[String(cString: name)] else {
        print("set STORMO_FUZZ_TARGET to one of: \(targets.keys.sorted().joined(separator: ", "))")
        exit(64)
    }
    return target
}()

/// libFuzzer calls this function with each input.
@_cdecl("LLVMFuzzerTestOneInput")
public func testOneInput(_ start: UnsafeRawPointer?, _ count: Int) -> CInt {
    selected(Array(UnsafeRawBufferPointer(start: start, count: count)))
    return 0
}

/// Ends the run when a property does not hold. Unlike `precondition`, it keeps its message in an optimised build.
func check(_ holds: Bool, _ property: String, file: StaticString = #fileID, line: UInt = #line) {
    if !holds { fatalError("violated: \(property)", file: file, line: line) }
}
