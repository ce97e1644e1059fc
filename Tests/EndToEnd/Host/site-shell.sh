# shellcheck shell=bash
# Stand-ins for systemd, apt and the operator's editor, for the manual's commands on a host of `site`.
PATH=/root/bin:$PATH
unset KUBECONFIG
cd /root || exit

daemon() { setsid --fork "${@:2}" </dev/null >>"/var/log/$1.log" 2>&1; }

systemctl() {
  local pid run=/var/lib/taffrail/run
  case $* in
    "restart keepalived") daemon keepalived keepalived --dont-fork --log-console --no-syslog --vrrp ;;
    "reload keepalived") kill -HUP "$(</run/keepalived.pid)" ;;
    "stop keepalived")
      kill "$(</run/keepalived.pid)"
      while [ -e /run/keepalived.pid ]; do sleep 0.1; done
      ;;
    "start taffrail") daemon taffrail taffrail run ;;
    "restart taffrail")
      read -r pid _ <$run/supervisor.pid
      kill "$pid"
      flock $run/supervisor.lock true
      systemctl start taffrail
      ;;
    *) echo "site-shell.sh has no stand-in for: systemctl $*" >&2 && false ;;
  esac
}

apt-get() {
  case $* in
    "install -y keepalived curl") mkdir -p /etc/keepalived ;;
    "install ./taffrail_"*.deb)
      mkdir -p /root/bin
      ln -sf /usr/share/site/taffrail /root/bin/
      systemctl restart taffrail
      ;;
    *) echo "site-shell.sh has no stand-in for: apt-get $*" >&2 && false ;;
  esac
}

# The hosts have the example's names and addresses. In place of a provider's API, a file records the claim.
editor() { sed -i 's|# notify_master [^ ]*|notify_master "/usr/bin/touch /run/claimed"|' "$1"; }

# Starts the service after `init` and `join`, and loads the images in place of a registry.
taffrail() {
  local image
  [[ $1 == init || $1 == join ]] || { command taffrail "$@"; return; }
  command taffrail "$@" --no-start
  systemctl start taffrail
  until kubectl --kubeconfig /var/lib/taffrail/kubeconfig wait "node/$HOSTNAME" --for condition=Ready; do sleep 1; done
  for image in /usr/share/site/images/*; do command taffrail images load "$image"; done
}
