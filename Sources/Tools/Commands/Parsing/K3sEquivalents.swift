/// Advice for the words of k3s and similar tools. A test checks each quoted `taffrail` command.
enum K3sEquivalents {
  /// By subcommand, or by two of them with a space between.
  static let commands: [String: String] = table([
    (["agent", "worker"], "use `taffrail join URL --token TOKEN`"),
    (
      ["install", "start"],
      "use `taffrail init` on the first host and `taffrail join` on the others, or `taffrail "
        + "up` for a cluster on this machine"
    ),
    (
      ["uninstall", "killall"],
      "`taffrail reset` removes a host, and `taffrail down` stops the cluster of `taffrail " + "up`"
    ),
    (["version"], "use `taffrail --version`"),
    (["completion"], "use `taffrail --generate-completion-script SHELL`"),
    (["check-config"], "`taffrail init` and `taffrail join` check the host before they change it"),
    (
      ["kubectl", "get", "apply", "describe"],
      "kubectl is a separate program; on a server, run it with "
        + "KUBECONFIG=/var/lib/taffrail/kubeconfig, or get a kubeconfig from `taffrail kubeconfig "
        + "create`"
    ),
    (
      ["crictl"],
      "crictl is a separate program; on a host, give it --runtime-endpoint "
        + "unix:///run/taffrail-containerd/containerd.sock"
    ),
    (
      ["ctr"],
      "for images, use `taffrail images list` and `taffrail images load FILE`; on a host, "
        + "containerd listens on /run/taffrail-containerd/containerd.sock"
    ),
    (
      ["etcd-snapshot", "snapshot"],
      "use `taffrail backup FILE`, `taffrail backup list` and `taffrail init --restore FILE`"
    ),
    (["etcd-snapshot save"], "use `taffrail backup FILE`"),
    (["etcd-snapshot ls", "etcd-snapshot list"], "use `taffrail backup list`"),
    (
      ["etcd-snapshot prune", "etcd-snapshot delete"],
      "backups are files, and `taffrail init --set backups.keep=N` limits the scheduled ones"
    ),
    (
      ["restore"],
      "use `taffrail init --restore FILE` on a host, or `taffrail cluster restore --from " + "FILE`"
    ),
    (
      ["secrets-encrypt"],
      "Secrets are encrypted by default; use `taffrail secrets status` and `taffrail secrets "
        + "rotate`"
    ),
    (
      ["certificate", "certs"],
      "certificates are renewed automatically, and `taffrail status` reports their "
        + "expiry"
    ),
    (["token rotate"], "use `taffrail token create`, then `taffrail token delete ID`"),
  ])

  /// By the name of a flag without its dashes, which is also its key in k3s's `config.yaml`.
  static let flags: [String: String] = table([
    (["cluster-init"], "use `taffrail init`; more servers can always join"),
    (
      ["server"],
      "use `taffrail join URL --server` for a server, and `taffrail join URL` for a worker"
    ),
    (["cluster-reset"], "use `taffrail cluster recover`"),
    (["cluster-reset-restore-path"], "use `taffrail init --restore FILE`"),
    (["tls-san"], "use `taffrail init --san NAME`"),
    (["cluster-cidr"], "use `taffrail init --pod-range CIDR`"),
    (["service-cidr"], "use `taffrail init --service-range CIDR`"),
    (["service-node-port-range"], "use `taffrail init --set nodePortRange=FIRST-LAST`"),
    (["service-account-issuer"], "use `taffrail init --set serviceAccountIssuer=URL`"),
    (["cluster-domain"], "use `taffrail init --set clusterDomain=NAME`"),
    (["cluster-dns"], "cluster DNS has the tenth address of `taffrail init --service-range CIDR`"),
    (["node-name"], "use `taffrail init --name NAME`"),
    (
      ["node-ip", "advertise-address", "bind-address", "flannel-iface"],
      "use `taffrail init --address IP`"
    ),
    (["https-listen-port", "advertise-port"], "use `taffrail init --api-port PORT`"),
    (["lb-server-port"], "use `taffrail init --proxy-port PORT`"),
    (["agent-token"], "use `taffrail init --worker-token TOKEN`"),
    (["agent-token-file"], "use `taffrail init --worker-token-file FILE`"),
    (["disable-agent"], "use `taffrail init --no-node`"),
    (["data-dir"], "set the environment variable TAFFRAIL_HOME"),
    (
      ["write-kubeconfig", "write-kubeconfig-mode", "write-kubeconfig-group"],
      "a server writes /var/lib/taffrail/kubeconfig; `taffrail kubeconfig create` makes one "
        + "for another user"
    ),
    (
      ["flannel-backend"],
      "VXLAN is the default; use `taffrail init --network-encryption wireguard`, or `taffrail "
        + "init --disable network` for another CNI plugin"
    ),
    (["disable-kube-proxy"], "use `taffrail init --disable service-proxy`"),
    (["disable-network-policy"], "use `taffrail init --disable network-policy`"),
    (
      ["disable-cloud-controller"],
      "for a cloud controller manager, use `taffrail init --cloud-provider external`"
    ),
    (["disable-scheduler"], "use `taffrail init --controllers -scheduler`"),
    (["disable-helm-controller"], "Taffrail has no Helm controller, so omit it"),
    (
      ["secrets-encryption"],
      "Secrets are encrypted by default, so omit it; see `taffrail secrets status`"
    ),
    (
      ["datastore-endpoint"],
      "the store is built in; for etcd, use `taffrail init --etcd-servers URL`"
    ),
    (["datastore-cafile"], "use `taffrail init --etcd-cafile FILE`"),
    (["datastore-certfile"], "use `taffrail init --etcd-certfile FILE`"),
    (["datastore-keyfile"], "use `taffrail init --etcd-keyfile FILE`"),
    (["etcd-disable-snapshots"], "use `taffrail init --set backups.interval=off`"),
    (["etcd-snapshot-schedule-cron"], "use `taffrail init --set backups.interval=12h`"),
    (["etcd-snapshot-retention"], "use `taffrail init --set backups.keep=N`"),
    (["etcd-snapshot-dir"], "use `taffrail init --set backups.directory=PATH`"),
    (
      ["etcd-s3", "etcd-s3-bucket", "etcd-s3-folder"],
      "use `taffrail init --set backups.s3.url=s3://BUCKET/PREFIX`"
    ),
    (["etcd-s3-endpoint"], "use `taffrail init --set backups.s3.endpoint=URL`"),
    (["etcd-s3-endpoint-ca"], "use `taffrail init --set backups.s3.caFile=FILE`"),
    (["etcd-s3-region"], "use `taffrail init --set backups.s3.region=REGION`"),
    (
      ["etcd-s3-access-key", "etcd-s3-secret-key"],
      "use `taffrail init --set backups.s3.credentialsFile=FILE`"
    ),
    (
      ["kubelet-arg"],
      "put the setting in a KubeletConfiguration for `taffrail init --kubelet-config FILE`"
    ),
    (
      ["resolv-conf"],
      "set resolvConf in a KubeletConfiguration for `taffrail init --kubelet-config FILE`"
    ),
    (
      [
        "kube-apiserver-arg", "kube-controller-manager-arg", "kube-scheduler-arg", "kube-proxy-arg",
      ], "use `taffrail init --set KEY=VALUE` with a key from `taffrail config settings`"
    ),
  ])

  /// By the value of k3s's `--disable`.
  static let components: [String: String] = table([
    (["traefik"], "Taffrail installs no ingress controller, so omit it"),
    (["servicelb"], "use `taffrail init --set loadBalancer=false`"),
    (["coredns"], "use `taffrail init --disable dns`"),
    (["local-storage"], "use `taffrail init --controllers -local-path`"),
    (["metrics-server"], "use `taffrail init --controllers -resourcemetrics`"),
  ])

  /// Returns the first flag in `advice`, without its dashes.
  static func key(suggestedBy advice: String) -> String? {
    advice.split(whereSeparator: { " `".contains($0) }).first { $0.hasPrefix("--") }
      .map { String($0.dropFirst(2)) }
  }

  private static func table(_ rows: [(words: [String], advice: String)]) -> [String: String] {
    Dictionary(uniqueKeysWithValues: rows.flatMap { row in row.words.map { ($0, row.advice) } })
  }
}
