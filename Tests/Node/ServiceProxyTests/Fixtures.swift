import JSONDocument
import KubernetesCore

extension IPFamily {
  /// Rewrites the IPv4 addresses and ranges in a fixture for this family: `10.244.1.2` becomes
  /// `fd00:10:244:1::2`, and `/24` becomes `/64`.
  func fixture(_ text: String) -> String {
    if self == .ipv4 { return text }
    return text.replacing("\"IPv4\"", with: "\"IPv6\"")
      .replacing(#/(\d+)\.(\d+)\.(\d+)\.(\d+)(?:/(\d+))?/#) { match in
        let text = "fd00:\(match.1):\(match.2):\(match.3)::\(match.4)"
        let length = match.5.flatMap { Int($0) }.map { $0 > 24 ? $0 + 96 : $0 * 2 + 16 }
        return (IPAddress(text)?.canonicalText ?? text) + (length.map { "/\($0)" } ?? "")
      }
  }

  func fixture(json: JSONValue) throws -> JSONValue { try JSONValue(parsing: fixture(json.text)) }

  /// Returns a shell command that runs Python on a node with a link to each of some namespaces.
  ///
  /// The program has `opened(space, kind)`, which creates a socket in a namespace or in "node".
  ///
  /// - Parameters:
  ///   - links: Names and the first three bytes of their subnets. The node is .1 and the namespace
  ///     .2. The last one is the node's default gateway.
  ///   - setUp: More shell commands, without single quotes.
  func traffic(links: KeyValuePairs<String, String>, setUp: String = ":", _ python: String)
    -> String
  {
    let isIPv6 = self == .ipv6
    let noDAD = isIPv6 ? "sysctl -qw net.ipv6.conf.default.accept_dad=0" : "true"
    let commands = links.map { name, net in
      """
      ip netns add \(name); ip netns exec \(name) \(noDAD)
      ip link add name \(name) up type veth peer name eth0 netns \(name); ip -n \(name) link set eth0 up
      ip addr add \(net).1/24 dev \(name); ip -n \(name) addr add \(net).2/24 dev eth0
      ip -n \(name) route add default via \(net).1
      """
    }
    return fixture(
      """
      unshare -m sh -ec 'PATH=$PATH:/usr/sbin; mount -t tmpfs tmpfs /run; ip link set lo up; \(noDAD)
      sysctl -qw \(isIPv6 ? "net.ipv6.conf.all.forwarding" : "net.ipv4.ip_forward")=1
      \(commands.joined(separator: "\n"))
      ip route add default via \(links.last?.value ?? "").2
      \(setUp)
      python3 -' <<'END'
      import ctypes, itertools, os, select, socket, time
      TCP, UDP = socket.SOCK_STREAM, socket.SOCK_DGRAM
      spaces = {n: os.open("/run/netns/" + n, 0) for n in os.listdir("/run/netns")}
      spaces["node"] = os.open("/proc/self/ns/net", 0)
      def opened(space, kind):
          assert ctypes.CDLL(None).setns(spaces[space], 0) == 0
          made = socket.socket(socket.\(isIPv6 ? "AF_INET6" : "AF_INET"), kind)
          made.settimeout(20)
          return made
      \(python)
      END
      """)
  }

  /// Python for `traffic`: `listen` opens TCP port 8080 in a namespace, and `probe` prints where a
  /// connection arrives and from which address, or "refused", or "dropped".
  ///
  /// Pass `isDropped` where no response is expected, so that only those probes have a short timeout.
  static let probes: String = """
    servers = {}
    def listen(*names):
        for name in names:
            server = opened(name, TCP)
            server.bind(("", 8080))
            server.listen()
            servers[server] = name
    def probe(space, *target, source=None, isDropped=False):
        client = opened(space, TCP)
        if source: client.bind(source)
        if isDropped: client.settimeout(0.3)
        try: client.connect(target)
        except socket.timeout: return print("dropped")
        except OSError: return print("refused")
        server = select.select(list(servers), [], [], 20)[0][0]
        print(servers[server] + "<" + server.accept()[1][0])
    """
}
