# shellcheck shell=bash
# Trees of Debian packages, for the cross compiler and the guests.

# bootstrap SUITE DIRECTORY OPTION...: runs mmdebstrap with the variables of tools/cross-build --help.
bootstrap() {
  local mirror=${TAFFRAIL_DEBIAN_MIRROR:-${TAFFRAIL_GUEST_MIRROR:-}} options=("${@:3}")
  [ -n "$mirror" ] || read -r _ mirror < <(apt-get indextargets --format '$(CODENAME) $(REPO_URI)' \
    'Label: Debian' 2>/dev/null | grep -E '^[a-z]+ ') || {
    echo "apt lists no Debian mirror; run apt-get update, or set TAFFRAIL_DEBIAN_MIRROR" >&2
    return 1
  }
  [ -z "${TAFFRAIL_DEBIAN_SNAPSHOT:-}" ] || options+=('--aptopt=Acquire::Check-Valid-Until "false"')
  # The mount namespace keeps the chroot's mounts off the host, also after an interruption.
  unshare --mount mmdebstrap "${options[@]}" "$1" "$2" "$mirror"
}
