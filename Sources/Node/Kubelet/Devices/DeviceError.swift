/// The reason why a pod's devices cannot be allocated, prepared or released yet.
struct DeviceError: Error, Sendable, Hashable, CustomStringConvertible {
  let description: String

  init(_ description: String) { self.description = description }
}
