import Gateway

extension ResourceKind {
    /// A vehicle or a simulated drone, by its id.
    static let drone = ResourceKind("drone", expected: VehicleRoutes.expectedName, isName: VehicleRoutes.isName)
}
