import EventStore
import Keyspace

/// Changed rows of a projection that hold many events, or many versions of keys: as they are in the
/// database, and behind right checksums.
struct RowFuzz: FuzzTarget {
  let name = "rows"
  private let contents: [[UInt8]]
  private let rows: [[UInt8]]

  init() {
    contents = StoreDecoders.rows(
      (1...40 as ClosedRange<UInt64>).map { number in
        var transaction = LogFuzz.transaction(number, bytes: number % 7 == 0 ? 600 : 30)
        transaction.compares = []
        transaction.provenance.user = number % 9 == 0 ? "bert" : "anna"
        return transaction
      })
    rows = contents.map(StoreDecoders.sealedRow)
  }

  func run(_ mutator: inout ByteMutator) {
    let number = mutator.random.next(below: contents.count)
    if mutator.random.next(below: 3) == 0 {
      let row = mutator.changed(rows[number], splicing: rows)
      if let content = StoreDecoders.openedRow(row) { StoreDecoders.readRow(content) }
    } else {
      StoreDecoders.readRow(mutator.changed(contents[number], splicing: contents))
    }
  }
}
