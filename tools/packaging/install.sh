#!/bin/sh
# Installs Taffrail from the files of tools/package. Nothing runs before the last line, so a
# truncated download of this script does nothing.
set -eu

usage() {
  cat <<'END'
install.sh [--bin-dir DIRECTORY] [--allow-downgrade] [SOURCE]

Installs Taffrail for this machine's architecture, after verifying its SHA-256 checksum. SOURCE is
the directory or the http(s) URL that has the packages and SHA256SUMS-ARCH. It defaults to this
script's directory.

As root, it installs the Debian package with apt-get, or else unpacks the tarball into /usr. As
another user, it installs the executable alone into ~/.local/bin.

  --bin-dir DIRECTORY  Install only taffrail and its kubectl-taffrail link, into this directory.
  --allow-downgrade    Replace a newer release.
  --help               Show this help.
END
}

say() { printf '%s\n' "$*"; }
fail() {
  say "install.sh: $*" >&2
  exit 1
}
has() { command -v "$1" >/dev/null; }

parse_arguments() {
  source='' directory='' downgrade=''
  while [ $# -gt 0 ]; do
    case $1 in
      --bin-dir=?*) directory=${1#*=} ;;
      --bin-dir)
        case ${2:-} in '' | -*) fail "--bin-dir needs a directory" ;; esac
        directory=$2
        shift
        ;;
      --allow-downgrade) downgrade=--allow-downgrades ;;
      --help | -h) usage && exit ;;
      -* | '') fail "unknown argument '$1'; see install.sh --help" ;;
      *)
        [ -z "$source" ] || fail "there is more than one source; see install.sh --help"
        source=$1
        ;;
    esac
    shift
  done
  [ -n "$source" ] || case $0 in
    *.sh) source=$(dirname "$0") ;;
    *) fail "name the packages' directory or URL, as in: sh -s -- URL" ;;
  esac
  source=${source#file://}
  # Messages omit a URL's password.
  shown=$(say "$source" | sed 's,://[^/]*@,://,; s,/$,,')
  case $source in
    http*://*[?#]*) fail "the URL must name a directory, without a query; or download the files first" ;;
    http*://*@*@*) fail "write an @ in the URL's password as %40" ;;
    http://* | https://*) ;;
    *) [ -d "$source" ] || fail "$shown is neither a directory nor an http:// or https:// URL" ;;
  esac
  source=${source%/}
  if [ -z "$directory" ] && [ "$(id -u)" -ne 0 ]; then
    [ -n "${HOME:-}" ] || fail "HOME is not set; use --bin-dir"
    directory=$HOME/.local/bin
  fi
  # shellcheck disable=SC2088 # The tilde is literal.
  case $directory in
    '' | /*) ;;
    '~' | '~/'*) directory=$HOME${directory#?} ;;
    '~'*) fail "cannot expand $directory; give its absolute path" ;;
    *) directory=$PWD/$directory ;;
  esac
}

choose_architecture() {
  case $(uname -sm) in
    'Linux x86_64') architecture=amd64 ;;
    'Linux aarch64' | 'Linux arm64') architecture=arm64 ;;
    *) fail "Taffrail needs Linux on x86-64 or ARM64, and this is $(uname -sm)" ;;
  esac
  # The 32-bit Raspberry Pi OS runs on a 64-bit kernel.
  [ "$(getconf LONG_BIT 2>/dev/null)" != 32 ] || fail "this system is 32-bit; install its 64-bit edition"
}

# fetch NAME: copies a file of the source to $work, where nobody else can change it. The shell opens
# the copy, because a snap of curl has another /tmp.
fetch() {
  case $source in
    http://* | https://*)
      if has curl; then
        curl -fgsSL --proto-redir "=https,${source%%:*}" --connect-timeout 30 --speed-time 60 "$source/$1"
      elif wget --version >/dev/null 2>&1; then
        wget -T 60 -t 1 -O - "$source/$1" 2>"$work/log" ||
          { grep '^[^-]' "$work/log" | tail -n 2 >&2 && false; }
      elif has wget; then
        # Some builds of BusyBox crash on a timeout option.
        wget -q -O - "$source/$1"
      else
        fail "found neither curl nor wget; install one, or copy the packages to this machine"
      fi
      ;;
    *) cat "$source/$1" ;;
  esac >"$work/$1" || {
    require_space "${work%/*}"
    fail "cannot get $shown/$1, so nothing was installed; see the error above"
  }
}

# require_space DIRECTORY: explains a failed write.
require_space() {
  [ "$(df -Pk "$1" | awk 'END { print $4 }')" -ge 1024 ] ||
    fail "$1 is full; free some space and run this again to complete the installation"
}

# listed SUFFIX: prints the checksum and the name of the package with this suffix. Reads the GNU and
# BSD formats, also with a byte order mark, CRLF or in UTF-16.
listed() {
  tr -cd ' -~\n' <"$work/$sums" | sed -nE "s/^SHA256 \((.*)\) = (.*)/\2 \1/
    s,^([0-9a-fA-F]{64}) +[*]?(.*/)?(taffrail_[0-9A-Za-z.+~-]+_$architecture\.$1)\$,\1 \3,p"
}

# fetch_package SUFFIX: sets $package to a verified copy, and $version.
fetch_package() {
  # shellcheck disable=SC2046 # Splits the line into its fields.
  set -- "$1" $(listed "$1")
  [ $# -eq 3 ] || fail "$shown/$sums must list exactly one .$1 file in the format of sha256sum;" \
    "copy it again from tools/package"
  package=$work/$3 version=$(say "$3" | cut -d_ -f2)
  reject_downgrade
  fetch "$3"
  [ "$(sha256sum <"$package" | cut -c1-64)" = "$(say "$2" | tr A-F a-f)" ] ||
    fail "$shown/$3 does not match its checksum, so nothing was installed; copy both files again"
}

reject_downgrade() {
  present=$("$directory/taffrail" --version 2>/dev/null | sed -n 's/^taffrail \([0-9.]*\).*/\1/p')
  [ -n "$downgrade" ] || [ "$(printf '%s\n' "$present" "$version" | sort -V | tail -n 1)" = "$version" ] ||
    fail "Taffrail $present is installed, and $version may not open its data. Read \"Downgrading\" in" \
      "Docs/operate/releases.md, then use --allow-downgrade."
}

package_status() { dpkg-query -W -f '${db:Status-Status} ${Version}' taffrail 2>/dev/null || true; }

# Minimal systems exclude the files in /usr/share.
is_package_installed() {
  [ "$(package_status)" = "installed $version" ] && [ -e /usr/bin/kubectl-taffrail ] &&
    dpkg-deb --info "$package" md5sums | grep -v ' usr/share/' | (cd / && md5sum -c >/dev/null 2>&1)
}

install_debian_package() {
  # A reinstallation would restart the service.
  if is_package_installed; then
    result="Already installed"
    return
  fi
  # apt reads the file as another user.
  chmod 711 "$work"
  set -- install -y -q --no-remove $downgrade -o DPkg::Lock::Timeout=300 "$package"
  export DEBIAN_FRONTEND=noninteractive
  apt-get "$@" || { apt-get update -q && apt-get "$@"; } ||
    fail "apt-get could not install the package; see its output above"
  # apt skips a version that it has, but cannot complete an unpacked package with --reinstall.
  is_package_installed || { apt-get "$@" --reinstall && is_package_installed; } ||
    fail "the installed files do not match the package; see dpkg --verify taffrail"
}

# stage DIRECTORY COMMAND...: writes the command's output to $staged, a new file in the directory.
stage() {
  parent=$1
  shift
  mkdir -p "$parent" && staged=$(mktemp "$parent/.taffrail.XXXXXX") ||
    fail "cannot write to $parent; choose another directory with --bin-dir"
  "$@" >"$staged" || { require_space "$parent" && fail "cannot unpack into $parent; see the error above"; }
}

# Replaces the executable atomically, and only by one that starts here.
install_executable() {
  [ ! -e "$directory/taffrail" ] || [ "$(head -c 4 "$directory/taffrail" 2>&1 | tail -c 3)" = ELF ] ||
    fail "$directory/taffrail exists and is not an ELF executable; rename it, or choose another --bin-dir"
  stage "$directory" tar -xzOf "$package" usr/bin/taffrail
  chmod 755 "$staged"
  "$staged" --version >/dev/null || case $? in
    126) fail "cannot execute a file in $directory; if it is mounted noexec, choose another --bin-dir" ;;
    *) fail "the executable does not start, so nothing was installed." \
      "It needs glibc, libstdc++, SQLite, LZ4 and zlib; see the error above." ;;
  esac
  mv -f "$staged" "$directory/taffrail"
  link=$directory/kubectl-taffrail
  [ -e "$link" ] || ln -sf taffrail "$link"
  # shellcheck disable=SC3013 # dash and BusyBox have -ef.
  [ "$link" -ef "$directory/taffrail" ] || say "Kept $link, which is not a link to this executable."
}

# Replaces each file atomically, and leaves the modes of existing directories alone.
install_tarball() {
  mkdir "$work/tree"
  tar -C "$work/tree" -xzf "$package" usr/lib usr/share ||
    { require_space "${work%/*}" && fail "cannot unpack the tarball; see the error above"; }
  install_executable
  for file in $(cd "$work/tree" && find usr -type f); do
    stage "/${file%/*}" cat "$work/tree/$file"
    chmod 644 "$staged"
    mv -f "$staged" "/$file"
  done
  if [ -d /run/systemd/system ]; then
    systemctl daemon-reload
    ! systemctl --quiet is-active taffrail.service ||
      say "The service keeps its previous executable until: systemctl restart taffrail"
  fi
}

main() {
  parse_arguments "$@"
  choose_architecture
  for program in sha256sum tar gzip; do has $program || fail "found no $program; install it"; done
  umask 022
  export LC_ALL=C
  work=$(mktemp -d) || fail "cannot create a temporary directory; set TMPDIR to a writable one"
  staged='' sums=SHA256SUMS-$architecture result=Installed
  trap 'rm -rf "$work" ${staged:+"$staged"}' EXIT
  trap 'exit 1' HUP INT TERM
  fetch "$sums"
  if [ -n "$directory" ]; then
    fetch_package tar.gz
    install_executable
  elif has apt-get; then
    directory=/usr/bin
    fetch_package deb
    install_debian_package
  else
    directory=/usr/bin
    fetch_package tar.gz
    install_tarball
  fi
  installed=$("$directory/taffrail" --version) || fail "$directory/taffrail does not start"
  say "$result $directory/taffrail: $installed"
  found=$(command -v taffrail) || true
  # shellcheck disable=SC3013 # dash and BusyBox have -ef.
  [ "$found" -ef "$directory/taffrail" ] || say "Add $directory to PATH${found:+, before ${found%/*}}."
}

{ main "$@" </dev/null; }
