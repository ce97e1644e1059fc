import ArgumentParser
import ClusterConfiguration
import Foundation
import HostAgent
import HostEnrollment

struct TokenCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "token",
    abstract: "Create, list and revoke the tokens with which hosts join.",
    discussion: "Run it on a server host.",
    subcommands: [Create.self, Generate.self, List.self, Delete.self])

  struct Create: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "Create a token and print the join command.",
      discussion: "Any number of hosts can join with a token until it expires.")

    @Flag(help: "Allow joining as a server, which receives the cluster's CA keys.")
    var server: Bool = false
    @Option(
      help: ArgumentHelp("Lifetime, such as 15m or 7d; 0 never expires.", valueName: "duration"))
    var ttl: String = "1h"
    @Flag(name: .shortAndLong, help: "Print only the token.")
    var quiet: Bool = false

    func run() async throws {
      let seconds = try TokenOptions.seconds(ttl, flag: "--ttl")
      let tokens = try await JoinTokens(home: .readableHost())
      let token = try await tokens.create(
        role: server ? .server : .worker, lifetimeSeconds: seconds)
      guard !quiet else { return print(token.text) }
      // Brackets are a pattern to the shell.
      let quote = tokens.server.host.contains(":") ? "'" : ""
      let url = "\(quote)https://\(tokens.server)\(quote)"
      print(
        """
        Created the \(server ? "server" : "worker") token \(token.id), which \
        \(seconds == nil ? "does not expire" : "expires in \(ttl)"). On the new host, run:

          taffrail join \(url) --token \(token.text)\(server ? " --server" : "")
        """)
    }
  }

  struct Generate: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "Print a random pre-shared token for `taffrail init`. Needs no cluster.")

    func run() { print(Secrets.generate()) }
  }

  struct List: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "List the tokens, without their secrets.")

    func run() async throws {
      let tokens = try await JoinTokens(home: .readableHost()).list()
      print("ID      ROLE    EXPIRES")
      for token in tokens {
        let expiry = token.expiry.map {
          $0.formatted(.iso8601) + ($0 <= Date() ? " (expired)" : "")
        }
        print("\(token.id)  \(token.role.rawValue)  \(expiry ?? "never")")
      }
    }
  }

  struct Delete: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "Revoke a token. Hosts that joined with it stay in the cluster.",
      aliases: ["revoke"])

    @Argument(help: "The token's ID, or the whole token.")
    var token: String

    func run() async throws {
      let whole = JoinToken(parsing: token) ?? (try? JoinToken(preshared: token))
      guard let id = JoinToken.isID(token) ? token : whole?.id else {
        throw ValidationError("give a token, or an ID from `taffrail token list`")
      }
      try await JoinTokens(home: .readableHost()).delete(id: id)
      print("Revoked the token \(id).")
    }
  }
}
