# Shared by the scripts of tools/: packages, the toolchain, and steps with their times.
# To be sourced after `set -euo pipefail`.

unset CDPATH
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
source "$root/tools/build/compile.sh"
source "$root/tools/build/workspace.sh"
# The programs that the tests need, shared by all checkouts.
programs=$cache/programs

# Debian packages that provide the build's libraries and the nodes' programs; see is_provided.
build_packages=(libsqlite3-dev liblz4-dev zlib1g-dev pkg-config rsync git ca-certificates g++)
node_packages=(containerd runc containernetworking-plugins nftables iproute2 procps mount busybox-static)
# Debian packages that tools/test --guest needs to package Taffrail, and to build and run the guest.
guest_packages=(qemu-utils mmdebstrap debian-archive-keyring e2fsprogs binutils python3)
if [ "$(uname -m)" = x86_64 ]; then guest_packages+=(qemu-system-x86); else guest_packages+=(qemu-system-arm); fi
# Searched after PATH, and for CNI plugins. Taffrail searches the same directories.
system_directories=/usr/local/sbin:/usr/sbin:/sbin:/usr/local/bin:/usr/bin:/bin
cni_directories=(/usr/lib/cni /opt/cni/bin /usr/libexec/cni)

fail() {
  printf '%s: %s\n' "${0##*/}" "$*" >&2
  exit 1
}

# progress LOG: prints the compiler's latest step in a log, such as ": Compiling Raft".
progress() {
  tail -n 20 "$1" | sed -nE 's/^(\[[0-9]+\/[0-9]+\] )?((Compiling|Linking|Fetching|Computing version for) [^ ]+|Waiting for another build or test).*/: \2/p' |
    tail -n 1 | sed 's|https*://.*/||' | cut -c1-50
}

# step TITLE COMMAND...: runs the command, its output in $root/.build/steps/, and shows how long it
# took. Progress is shown in place on a terminal, and elsewhere as a line every 30 seconds. A failure
# ends the script with the end of the output.
step() {
  local title=$1 log began status=0 pid seconds reported=0 terminal=false
  shift
  mkdir -p "$root/.build/steps"
  log="$root/.build/steps/$(printf '%s' "$title" | tr -c 'A-Za-z0-9\n' '-').log"
  began=$(date +%s%N)
  if [ -t 1 ]; then terminal=true; else printf '%s ... ' "$title"; fi
  : >"$log"
  # A background job ignores Ctrl-C, so the progress runs there and the command does not.
  (
    while sleep 1 >/dev/null && kill -0 $$ 2>/dev/null; do
      seconds=$((($(date +%s%N) - began) / 1000000000))
      if $terminal; then
        printf '\r\033[K- %s (%s s)%s' "$title" "$seconds" "$(progress "$log")"
      elif ((seconds >= reported + 30)); then
        ((reported > 0)) || echo
        reported=$seconds
        printf '  %s s%s\n' "$seconds" "$(progress "$log")"
      fi
    done
  ) 2>/dev/null &
  pid=$!
  "$@" >"$log" 2>&1 || status=$?
  kill "$pid" 2>/dev/null || true
  wait "$pid" 2>/dev/null || true
  if $terminal; then printf '\r\033[K'; fi
  local took=$((($(date +%s%N) - began) / 1000000))
  took=$(printf '%d.%d s' $((took / 1000)) $((took % 1000 / 100)))
  if [ "$status" -ne 0 ]; then
    if $terminal; then printf '✗ %s: failed after %s\n' "$title" "$took"; else echo failed; fi
    tail -n 25 "$log" >&2
    fail "\"$title\" failed ($status); all of its output is in $log"
  fi
  if $terminal; then printf '✓ %s: %s\n' "$title" "$took"; else printf '%s\n' "$took"; fi
}

# has_programs NAME...: succeeds if all are in PATH or in the system directories.
has_programs() {
  local name
  for name in "$@"; do
    PATH="$PATH:$system_directories" type -P "$name" >/dev/null || return 1
  done
}

has_cni_plugins() {
  local directory
  for directory in "${cni_directories[@]}"; do
    [ -x "$directory/ptp" ] && [ -x "$directory/host-local" ] && [ -x "$directory/loopback" ] && return
  done
  return 1
}

# is_provided PACKAGE: succeeds if the host has the programs or libraries that Taffrail needs from
# the package, whatever their origin. Docker's containerd.io, for one, provides containerd and runc.
is_provided() {
  case $1 in
    libsqlite3-dev) pkg-config --exists sqlite3 2>/dev/null ;;
    liblz4-dev) pkg-config --exists liblz4 2>/dev/null ;;
    zlib1g-dev) pkg-config --exists zlib 2>/dev/null ;;
    ca-certificates) [[ -s /etc/ssl/certs/ca-certificates.crt || -s /etc/pki/tls/certs/ca-bundle.crt ]] ;;
    # Swift's clang needs only its headers and libraries.
    g++) compgen -G '/usr/include/c++/*/vector' >/dev/null || has_programs g++ ;;
    tzdata) [ -e /usr/share/zoneinfo/Europe/Berlin ] ;;
    containerd) has_programs containerd containerd-shim-runc-v2 ctr ;;
    containernetworking-plugins) has_cni_plugins ;;
    nftables) has_programs nft ;;
    iproute2) has_programs ip ;;
    procps) has_programs sysctl ;;
    busybox-static) has_programs busybox ;;
    qemu-system-x86) has_programs qemu-system-x86_64 ;;
    qemu-system-arm) has_programs qemu-system-aarch64 ;;
    qemu-utils) has_programs qemu-img ;;
    e2fsprogs) has_programs mkfs.ext4 ;;
    binutils) has_programs readelf strip ;;
    mmdebstrap | python3) has_programs "$1" ;;
    pkg-config | rsync | git | mount | runc | iptables) has_programs "$1" ;;
    *) [ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null)" = installed ] ;;
  esac
}

# missing_packages NAME...: prints the packages whose programs or libraries are missing.
missing_packages() {
  local name
  for name in "$@"; do is_provided "$name" || printf '%s\n' "$name"; done
}

# apt_install ARGUMENT...: installs packages; fails rather than remove one.
apt_install() {
  DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-remove --no-upgrade \
    --no-install-recommends "$@"
}

# install_without_conflicts NAME...: installs the packages that need no other package removed.
install_without_conflicts() {
  local name reason installable=()
  step "Updating the package lists" apt-get update -q
  for name in "$@"; do
    if reason=$(apt_install --simulate "${installable[@]}" "$name" 2>&1); then
      installable+=("$name")
    else
      echo "Skipping $name (${reason##*$'\n'}). Taffrail never removes a package;" \
        "see \"apt-get install --simulate $name\" and install its programs another way."
    fi
  done
  [ ${#installable[@]} -eq 0 ] || step "Installing ${installable[*]}" apt_install "${installable[@]}"
}

# install_packages [NAME...]: installs the missing build and node packages, and NAME... Without root
# or apt-get it only lists them. Only a missing build package is an error.
install_packages() {
  local missing needed
  mapfile -t missing < <(missing_packages "${build_packages[@]}" "${node_packages[@]}" "$@")
  if ! command -v apt-get >/dev/null; then
    [ ${#missing[@]} -eq 0 ] ||
      echo "Found no apt-get. Install your distribution's equivalents of: ${missing[*]}"
    return
  fi
  if [ "$(id -u)" -eq 0 ]; then
    [ ${#missing[@]} -eq 0 ] || install_without_conflicts "${missing[@]}"
  elif [ ${#missing[@]} -gt 0 ]; then
    echo "Missing: ${missing[*]}. As root, run: apt-get install --no-remove ${missing[*]}"
  fi
  mapfile -t needed < <(missing_packages "${build_packages[@]}")
  [ ${#needed[@]} -eq 0 ] || fail "the build needs ${needed[*]}; install them and run this again"
}

require_swift() {
  command -v swift >/dev/null ||
    fail "found no Swift toolchain; install Swift 6.3 (https://swift.org/install) and put its bin into PATH"
}

# python_with_venv: prints the path of a Python that can make virtual environments; fails if there
# is none.
python_with_venv() {
  local candidate
  for candidate in "$(command -v python3 || true)" /usr/bin/python3; do
    if [ -n "$candidate" ] && "$candidate" -c \
      'import ensurepip, sys, venv; sys.exit(sys.version_info < (3, 10))' 2>/dev/null; then
      printf '%s' "$candidate"
      return
    fi
  done
  return 1
}

# make_python_environment FOLDER REQUIREMENTS: makes a virtual environment with what the file asks for.
make_python_environment() {
  local python
  python=$(python_with_venv) || {
    echo "no Python from 3.10 on with venv; on Debian: apt-get install python3-venv"
    return 1
  }
  # Each on condition of the one before: the copy is the mark that all of it is there.
  rm -rf "$1" && "$python" -m venv "$1" &&
    timeout 900 "$1/bin/python" -m pip install --disable-pip-version-check --no-input --retries 2 \
      --timeout 20 --only-binary :all: -r "$2" &&
    cp "$2" "$1/installed.txt"
}

# install_python_environment NAME REQUIREMENTS: installs the packages in $programs/NAME, unless they
# are there. Fails where that can't be done, having said why.
install_python_environment() (
  create_cache
  mkdir -p "$programs" && exec 7>>"$programs/$1.lock" && flock 7 || exit
  cmp -s "$2" "$programs/$1/installed.txt" ||
    step "Installing $1" make_python_environment "$programs/$1" "$2"
)

# unpack_etcd DIRECTORY: unpacks Debian's etcd and etcdctl there. Installing the package would also
# start a service.
unpack_etcd() {
  local packages=(etcd-server etcd-client) file
  rm -rf "$1" && mkdir -p "$1" && cd "$1" || return
  apt-get download "${packages[@]}" || { apt-get update -q && apt-get download "${packages[@]}"; } ||
    return
  for file in *.deb; do dpkg-deb --extract "$file" . && rm "$file" || return; done
}

# install_etcd DIRECTORY: puts Debian's etcd first in PATH, if it can be installed.
install_etcd() {
  if ! [[ -x $1/usr/bin/etcd && -x $1/usr/bin/etcdctl ]] && command -v apt-get >/dev/null; then
    (step "Installing etcd" unpack_etcd "$1") || true
  fi
  PATH="$1/usr/bin:$PATH"
}

# unpack_promtool DIRECTORY: unpacks Debian's prometheus there, without starting its service.
unpack_promtool() {
  rm -rf "$1" && mkdir -p "$1" && cd "$1" || return
  apt-get download prometheus || { apt-get update -q && apt-get download prometheus; } || return
  dpkg-deb --extract prometheus_*.deb . && rm prometheus_*.deb
}

# install_promtool DIRECTORY: puts Debian's promtool last in PATH; conda-forge's prometheus has none.
install_promtool() {
  PATH="$PATH:$1/usr/bin"
  if ! command -v promtool >/dev/null && command -v apt-get >/dev/null; then
    (step "Installing promtool" unpack_promtool "$1") || true
  fi
}

# unpack_program NAME DIRECTORY: unpacks Debian's package of a server program there, with the
# packages that it lacks, and writes DIRECTORY/run/NAME. Installing it would also start a service.
unpack_program() {
  local packages file
  rm -rf "$2" && mkdir -p "$2/run" && cd "$2" || return
  apt_install --simulate "$1" >/dev/null || apt-get update -q || return
  mapfile -t packages < <(apt_install --simulate "$1" | awk '$1 == "Inst" { print $2 }')
  apt-get download "${packages[@]}" || { apt-get update -q && apt-get download "${packages[@]}"; } ||
    return
  for file in *.deb; do dpkg-deb --extract "$file" . && rm "$file" || return; done
  printf '#!/bin/bash\nLD_LIBRARY_PATH=%q exec %q "$@"\n' "$2/usr/lib/$(uname -m)-linux-gnu:$2/usr/lib" \
    "$(find "$2/usr" -path "*bin/$1" -print -quit)" >"run/$1" && chmod +x "run/$1"
}

# install_server NAME: puts Debian's NAME, such as nginx, last in PATH unless it is there.
install_server() {
  PATH="$PATH:$programs/$1/run:/usr/sbin"
  if ! command -v "$1" >/dev/null && command -v apt-get >/dev/null; then
    (step "Installing $1" unpack_program "$1" "$programs/$1") || true
  fi
}

# Debian 13 has kubectl 1.32, which also runs on Debian 12, whose own is 1.20.
kubectl_source='deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian trixie main'

# download_kubectl PACKAGE [APT-OPTION...]: unpacks a package in the working directory, and keeps its
# kubectl if it runs. apt verifies the package. It gets its own lists, so this needs no root.
download_kubectl() {
  local apt=(apt-get -q -o "Dir::State::Lists=$PWD/apt/lists" -o "Dir::Cache=$PWD/apt"
    -o Dir::State::status=/dev/null -o Acquire::Languages=none "${@:2}")
  rm -rf apt && mkdir -p apt/lists/partial || return
  # One broken source must not hide the others.
  "${apt[@]}" update || true
  (cd apt && "${apt[@]}" download "$1" && dpkg-deb --extract ./*.deb .) &&
    apt/usr/bin/kubectl version --client && cp -L apt/usr/bin/kubectl apt/kubectl && mv apt/kubectl kubectl
}

# unpack_kubectl DIRECTORY: writes DIRECTORY/kubectl, from $kubectl_source or else the system's sources.
unpack_kubectl() (
  cd "$1" && echo "$kubectl_source" >sources.list || exit
  trap 'rm -rf apt sources.list' EXIT
  download_kubectl kubectl -o "Dir::Etc::SourceList=$PWD/sources.list" -o Dir::Etc::SourceParts=- ||
    download_kubectl kubectl || download_kubectl kubernetes-client
)

# install_kubectl: installs $programs/kubectl/kubectl, unless it is there. Fails if that is impossible.
install_kubectl() (
  create_cache
  mkdir -p "$programs/kubectl" && exec 7>>"$programs/kubectl.lock" && flock 7 || exit
  [ -x "$programs/kubectl/kubectl" ] ||
    { command -v apt-get >/dev/null && step "Installing kubectl" unpack_kubectl "$programs/kubectl"; }
)

# is_kubectl_link FILE: succeeds for a link that provide_kubectl made.
is_kubectl_link() { [[ $(readlink "$1") == */taffrail/programs/kubectl/kubectl ]]; }

# has_own_kubectl: succeeds if PATH has a kubectl that is not a link of provide_kubectl.
has_own_kubectl() {
  local path
  while IFS= read -r path; do
    [[ ! -f $path || ! -x $path ]] || is_kubectl_link "$path" || return 0
  done < <(type -aP kubectl)
  return 1
}

# provide_kubectl DIRECTORY: links kubectl there for as long as the user has none.
provide_kubectl() {
  if is_kubectl_link "$1/kubectl"; then rm "$1/kubectl"; fi
  if has_own_kubectl || [ -e "$1/kubectl" ]; then return; fi
  if install_kubectl; then
    ln -sfn "$programs/kubectl/kubectl" "$1/kubectl"
  else
    echo "kubectl could not be installed, and Taffrail starts without it; see https://kubernetes.io/docs/tasks/tools/"
  fi
}

# package_of PROGRAM: prints the conda-forge package and version that provide a program of the tests.
package_of() {
  case $1 in
    argocd) echo argocd-cli=3.4.3 ;;
    biome) echo biome=2.4.10 ;;
    coredns) echo coredns=1.8.4 ;;
    helm) echo kubernetes-helm=4.2.0 ;;
    kubectl | kubectl.1.33) echo kubernetes-client=1.33.4 ;;
    kubectl.1.30) echo kubernetes-client=1.30.3 ;;
    kube-apiserver | kube-controller-manager | kube-scheduler) echo kubernetes-server=1.34.3 ;;
    kube-apiserver.1.25) echo kubernetes-server=1.25.3 ;;
    kube-apiserver.1.30) echo kubernetes-server=1.30.3 ;;
    kube-apiserver.1.33) echo kubernetes-server=1.33.4 ;;
    kube-proxy | kubeadm | kubelet) echo kubernetes-node=1.34.3 ;;
    kustomize) echo kustomize=5.8.1 ;;
    node) echo nodejs=22.22.3 ;;
    prometheus) echo prometheus=2.34.0 ;;
    redis-server) echo redis-server=8.8.0 ;;
    traefik) echo traefik=3.7.1 ;;
    weed) echo seaweedfs=4.18 ;;
    *) fail "no package is pinned for $1" ;;
  esac
}

# install_programs NAME...: unless a NAME is in PATH, installs its package in the cache and puts it
# into PATH. Without micromamba, it only says what is missing.
install_programs() {
  local name package prefix links="$programs/bin"
  create_cache
  [[ :$PATH: == *":$links:"* ]] || export PATH="$PATH:$links"
  for name in "$@"; do
    # A link may lead to a version that another commit pins.
    [ "$(command -v "$name" || echo "$links/$name")" = "$links/$name" ] || continue
    package=$(package_of "$name")
    prefix="$programs/${package/=/-}"
    if [ -x "$prefix/bin/${name%%.*}" ] || { command -v micromamba >/dev/null && rm -rf "$prefix" &&
      (step "Installing $name" micromamba create -y -p "$prefix" -c conda-forge "$package"); }; then
      mkdir -p "$links"
      ln -sfn "$prefix/bin/${name%%.*}" "$links/$name"
    else
      echo "$name is missing; put it or micromamba into PATH. Tests that need it are skipped."
    fi
  done
}

# Tests that keep the CPU busy for minutes. tools/release-check runs them, and tools/test only by name.
long_tests=(
  # The benchmarks at their smallest sizes.
  benchPrintsItsFigures theClusterBenchmarkRunsAndRemovesItsFiles
  theNodeBenchmarkRestartsItsHostsAndRemovesItsFiles theWriteBenchmarkRunsAndRemovesItsFiles
  scenariosReportARatioAndRemoveTheirFiles theBenchmarkReportsItsRatios
  theRecordBenchmarkReportsItsTargets theSlowBenchmarkJudgesItsRowsAndRemovesItsFiles
  # A join over a round trip of a second.
  aDistantWorkerJoinsAndStaysReady
  # Longer forms of tests that tools/test runs.
  outagesOfTheCorpus kubectlVersions theAdvisedUndoLastsOnARecordingOfUpstream
)
# Tests that try a sample of their cases in tools/test, and all in tools/release-check.
sampled_tests=(
  certificatesResponsesAndProxiesGetUpstreamsVerdicts
  planReportsOutagesAndPassesSafeChangesAtThePublishedRates
  noWriteDisappearsWithoutConsent everyPrintedUndoHealsItsHistoryAndLosesNothing
  aRecordingOfUpstreamEqualsItsSourceAndServesEveryView inferenceAgreesWithTheLogOfTheSource
  everyBurstEnds aProvenCauseStandsAndItsUndoClearsTheFinding
)

# any_of WORD...: prints a regular expression that matches each word.
any_of() (IFS='|' && echo "$*")

# first_new_seed: prints a seed that follows from the sources. Each change tries new seeds, and CI
# tries the same ones as the run before the commit.
first_new_seed() {
  local digest
  digest=$(cd "$root" && find Sources -name '*.swift' -print0 | digest_files)
  echo $((16#${digest:0:10} * 1000))
}

# run_tests BUNDLE NAME [OPTION...]: runs tools/testing/run.py in the working directory, and collects
# the output in .build/steps/NAME.log. The tests do not inherit the locks.
run_tests() {
  local logs=$root/.build/steps/$2 status=0
  rm -rf "$logs"
  # The width limits the unit tests of one job. The tests start kubectl thousands of times, and
  # garbage collection is a third of each start.
  SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH=${SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH:-4} \
    GOGC=${GOGC:-400} python3 -B "$root/tools/testing/run.py" "$1" "$logs" "${@:3}" || status=1
  cat "$logs"/*.log >"$logs.log" 2>/dev/null || return 1
  summarize_tests "$logs.log" && return $status
}

# summarize_tests LOG: repeats the failures and skipped tests in the output of `swift test`, where
# thousands of lines hide them. Fails if a test was skipped and TAFFRAIL_SKIP_NOTHING is set.
summarize_tests() {
  local failed skipped
  # The first issue of each test, with its comments and the cause of a script's failure.
  failed=$(awk '/^[^ ]+ Test .* recorded an issue/ { left = seen[$3]++ ? 0 : 4; if (left) print; next }
    /^(◇|✔|✘)/ { left = 0 } /^ *((FAIL|ERROR): (test|setUp|tearDown)|FAILED: )/ { left = 24 }
    left && left-- { print }' "$1" |
    head -n 100 | cut -c1-600) || true
  skipped=$(grep -aE '^[^ ]+ (Test|Suite) .* skipped(: .*|\.)$' "$1") || true
  [ -z "$failed" ] || printf '\nFailed (all output is in %s):\n%s\n' "$1" "$failed"
  [ -z "$skipped" ] || printf '\nSkipped:\n%s\n' "$skipped"
  if [ -n "$skipped" ] && [ -n "${TAFFRAIL_SKIP_NOTHING:-}" ]; then
    echo "TAFFRAIL_SKIP_NOTHING makes a skipped test a failure; provide what these tests need."
    return 1
  fi
}

# built_program: prints the path of the newest build of taffrail; nothing if there is none.
built_program() {
  local newest='' candidate
  for candidate in "$root/.build/release/taffrail" "$root/.build/debug/taffrail"; do
    if [ -x "$candidate" ] && { [ -z "$newest" ] || [ "$candidate" -nt "$newest" ]; }; then
      newest=$candidate
    fi
  done
  printf '%s' "$newest"
}

# absolute PATH: the path from the root of the file system; the file need not exist.
absolute() {
  case $1 in
    /*) printf '%s' "$1" ;;
    *) printf '%s/%s' "$PWD" "$1" ;;
  esac
}
