import HTTPServing
import MetricFamilies

extension HandshakeCounts {
  var family: MetricFamily {
    var family = MetricFamily(
      "taffrail_tls_handshakes_total", .counter,
      "TLS handshakes that clients began: served, or shed before any cryptography.")
    let values = values
    family.add(values.served, ["result": "served"])
    family.add(values.abandoned, ["result": "abandoned"])
    family.add(values.overflowed, ["result": "overflowed"])
    return family
  }
}
