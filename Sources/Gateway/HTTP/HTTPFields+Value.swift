import HTTPTypes

extension HTTPFields {
    /// The same as the subscript, which joins even a single value through generic code that is not specialised.
    func value(of name: HTTPField.Name) -> String? {
        var found: String?
        for index in indices where self[index].name == name {
            guard found == nil else { return self[name] }
            found = self[index].value
        }
        return found
    }
}
