import ClusterTools

/// A result of one run and the bound that it should meet.
public struct BenchTarget: Sendable {
  public enum Bound: Sendable {
    case atLeast(Double)
    case atMost(Double)
  }

  public static let header: [String] = ["RESULT", "VALUE", "TARGET", "MET"]

  public var name: String
  public var value: Double
  public var bound: Bound
  /// False if the measurement ended early, so that its value proves nothing.
  public var isFinished: Bool = true

  var isMet: Bool {
    switch bound {
    case .atLeast(let limit): isFinished && value >= limit
    case .atMost(let limit): isFinished && value <= limit
    }
  }

  public var cells: [String] {
    let text =
      switch bound {
      case .atLeast(let limit): "at least \(figure(limit))"
      case .atMost(let limit): "at most \(figure(limit))"
      }
    return [name, figure(value), text, isMet ? "yes" : isFinished ? "NO" : "NO (unfinished)"]
  }
}
