# shellcheck shell=bash disable=SC2154,SC2034 # Shares variables with lib.sh and site.
# The surroundings of `site`: programs, images, three hosts on two networks, a provider's firewall, DNS and a CA.
names=(one two three) domain=www.example.com floating=198.51.100.100
# The address of the client and the CA, which is the router's on another subnet.
outside=192.0.2.1
# The last digits of the private addresses.
declare -A private=([one]=11 [two]=12 [three]=13)

# Installs the missing programs in the cache, and copies Debian's into the hosts' /usr.
gather_programs() (
  local name directory
  source "$repository/tools/lib.sh"
  has_programs curl openssl python3 || install_packages curl openssl python3
  install_programs kubectl traefik
  for name in keepalived lego pebble; do
    install_server $name
    for directory in "$programs/$name"/{usr/bin,usr/sbin,usr/lib,lib}; do
      [ ! -d "$directory" ] || cp -a "$directory" "$work/package/usr/"
    done
  done
  has_programs kubectl traefik keepalived lego pebble || fail "a program is missing; see the messages above"
  ln -s "$(type -P kubectl)" "$(type -P traefik)" "$work/bin/"
)

# pack_as NAME: packs the added files as the image of traefik.yaml with that name.
pack_as() { pack "$(sed -n "\|image: .*/$1:|s/.* //p" "$repository/Docs/examples/traefik.yaml")"; }

# Like the public images, which are based on Alpine.
add_busybox() {
  local applet
  add "$(type -P busybox)" /bin/busybox
  for applet in sh base64 cat cmp grep gzip mkdir rm sleep tar touch tr; do
    ln -s busybox "$work/layer/bin/$applet"
  done
}

# Debian has only lego 4. To run the image's version, put it into PATH.
add_lego() {
  if [[ $(lego run --help) == *--http.address* ]]; then
    add "$(type -P lego)" /lego
  else
    echo "lego 4 runs behind site-lego.sh, in place of lego 5"
    add "$(type -P lego)" /lego4
    install "$here/site-lego.sh" "$work/layer/lego"
  fi
}

build_images() {
  add "$(type -P traefik)" /bin/traefik
  # conda-forge's build needs the dynamic loader, which ldd lists only for a program with libraries.
  add /bin/true /bin/true
  pack_as traefik
  add_busybox
  add_lego
  install -D "$work/pebble.crt" "$work/layer/etc/ssl/certs/ca-certificates.crt"
  pack_as lego
  add_busybox
  add "$(type -P curl)" /bin/curl
  pack_as curl
}

# Gives a host its eth1, on a network without a router.
connect_privately() {
  on router ip link add "private-$1" up master private type veth \
    peer name eth1 address "02:00:00:00:0c:${private[$1]}" netns "$(<"$work/hosts/$1/pid")"
  shell "$1" "ip address add 10.0.0.${private[$1]}/24 dev eth1; ip link set eth1 up"
}

power_off() {
  hosts cut "$1"
  on router ip link delete "private-$1"
  hosts halt "$1"
}

# Boots a host, and starts its enabled services.
power_on() {
  hosts boot "$1"
  connect_privately "$1"
  in_shell "$1" 'systemctl restart keepalived; systemctl start taffrail'
}

# new_machine HOST DIGITS: boots an empty machine in place of one that is off, with another private address.
new_machine() {
  cat "$work/hosts/$1/root/var/log/keepalived.log" >>"$work/replaced.log"
  rm -rf --one-file-system "${work:?}/hosts/$1"/{root,etc,work}
  private[$1]=$2
  hosts boot "$1"
  connect_privately "$1"
  write "$1" /root/shell.sh <"$here/site-shell.sh"
}

# Drops a host's Raft and API traffic on the private network. VRRP and the pod network still pass.
cut_from_servers() {
  on "$1" nft 'table ip outage {
    chain in { type filter hook input priority -10; iifname eth1 tcp dport { 6443, 7101 } drop;
      iifname eth1 tcp sport { 6443, 7101 } drop; }; }'
}
reconnect_to_servers() { on "$1" nft delete table ip outage; }

start_ca() {
  cat >"$work/pebble.json" <<END
{"pebble": {"listenAddress": "$outside:14000", "managementListenAddress": "$outside:15000",
  "certificate": "$work/pebble.crt", "privateKey": "$work/pebble.key", "httpPort": 80, "tlsPort": 443}}
END
  in_background pebble-challtestsrv -dns01 127.0.0.1:8053 -defaultIPv4 $floating -defaultIPv6 '' \
    -http01 '' -https01 '' -tlsalpn01 '' -management 127.0.0.1:8055 >"$work/dns.log" 2>&1
  in_background env PEBBLE_VA_NOSLEEP=1 PEBBLE_AUTHZREUSE=0 \
    pebble -config "$work/pebble.json" -dnsserver 127.0.0.1:8053 >"$work/pebble.log" 2>&1
  check "Pebble runs" '' from_outside --cacert "$work/pebble.crt" -o "$work/root.crt" https://$outside:15000/roots/0
}

create_lab() {
  local host usr=$work/package/usr
  mkdir -p "$work/bin" "$usr"/{bin,share/site,share/doc/taffrail}
  touch "$work/replaced.log"
  gather_programs
  PATH=$PATH:$usr/bin:$work/bin
  openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=pebble \
    -addext subjectAltName=IP:$outside -keyout "$work/pebble.key" -out "$work/pebble.crt" 2>"$work/openssl.log"
  build_images
  mv "$work/images" "$usr/share/site/"
  cp -r "$repository/Docs" "$usr/share/doc/taffrail/"
  cp "$binary" "$usr/share/site/taffrail"
  if [[ -n ${TAFFRAIL_OLD_BINARY:-} && $("$TAFFRAIL_OLD_BINARY" init --help) == *--node-external-ip* ]]; then
    cp "$TAFFRAIL_OLD_BINARY" "$usr/bin/taffrail"
  else
    ln "$usr/share/site/taffrail" "$usr/bin/"
  fi
  pass "the hosts start with $("$usr/bin/taffrail" --version)"
  hosts create "$work/package" "${names[@]/%/:b}"
  expect "the router has no route out" '' on router ip route show default
  on router ip link add private up type bridge
  on router nft -f - <<'END'
table ip provider {
  chain postrouting {
    type filter hook postrouting priority 0
    tcp dport { 80, 443, 6443 } accept
    oifname lan-b ct state new drop
  }
}
END
  for host in "${names[@]}"; do
    connect_privately "$host"
    write "$host" /root/shell.sh <"$here/site-shell.sh"
  done
  start_ca
}
