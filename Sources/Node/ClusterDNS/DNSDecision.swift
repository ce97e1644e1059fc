/// What is to be done about a query. Pure.
enum DNSDecision: Sendable, Hashable {
  case answer(DNSResponse)
  /// The machine's resolvers know.
  case forward(DNSQuestion)
  /// The answer is an alias whose address only the machine's resolvers know: theirs is added.
  case follow(DNSResponse, DNSQuestion)

  /// Aliases in a row that are followed within the cluster.
  private static let maximumAliases = 8

  init(_ query: DNSQuery, zone: ClusterZone) {
    guard query.problem == .noError, var question = query.question else {
      self = .answer(
        DNSResponse(code: query.problem == .noError ? .formatError : query.problem))
      return
    }
    guard question.recordClass == DNSQuestion.internet else {
      self = .answer(DNSResponse(code: .refused))
      return
    }
    var response = DNSResponse(isAuthoritative: true)
    for _ in 0...Self.maximumAliases {
      switch zone.find(question) {
      case .records(let records, let additional):
        // Clients take the first: each query gets another one there.
        let start = records.isEmpty ? 0 : Int(query.id) % records.count
        response.answers += records[start...] + records[..<start]
        response.additional = additional
        if records.isEmpty { response.authorities = [zone.authority(of: question)] }
        self = .answer(response)
        return
      case .noSuchName:
        response.code = .nameError
        response.authorities = [zone.authority(of: question)]
        self = .answer(response)
        return
      case .elsewhere:
        self = response.answers.isEmpty ? .forward(question) : .follow(response, question)
        return
      case .alias(let record, let target):
        response.answers.append(record)
        if question.type == .cname {
          self = .answer(response)
          return
        }
        question.name = target
      }
    }
    self = .answer(DNSResponse(code: .serverFailure))
  }
}
