import JSONDocument

/// The source of the service account token volume, which admission adds to nearly every pod.
///
/// All pods share one tree. It has its defaults, is valid and causes no warning, so those passes
/// skip it.
package enum TokenProjection {
  package static let source: JSONValue = [
    "sources": [
      ["serviceAccountToken": ["expirationSeconds": 3607, "path": "token"]],
      ["configMap": ["name": "kube-root-ca.crt", "items": [["key": "ca.crt", "path": "ca.crt"]]]],
      [
        "downwardAPI": [
          "items": [
            [
              "path": "namespace",
              "fieldRef": ["apiVersion": "v1", "fieldPath": "metadata.namespace"],
            ]
          ]
        ]
      ],
    ],
    "defaultMode": 420,
  ]

  /// Whether a volume has the shared tree itself, which proves that nothing has edited it.
  package static func isSource(of volume: JSONValue) -> Bool {
    volume["projected"]?.isIdentical(to: source) == true
  }
}
