# shellcheck shell=bash
# The results of tools/release-check, each for the sources that it ran on.

# release_sources: prints a digest of the inputs of the native, optimized executable and its packages.
release_sources() {
  (cd "${root:?}" && find Package.swift Sources tools/{build,packaging,package} -type f \
    ! -regex 'tools/build/\(cross-frontend\|debian.sh\|emulate\|quick-frontend\)' -print0 | digest_files) | cut -c1-16
}

# open_results: sets $sources and $results, and locks the checkout's results with descriptor 8.
open_results() {
  sources=$(release_sources) results=$root/.build/release-check/$sources
  mkdir -p "$results"
  exec 8>>"$results/../lock"
  flock --nonblock 8 || fail "tools/release-check already runs in this checkout"
}

# result_file NAME: prints the path of a check's result. It changes with the files that the
# caller's check_inputs lists for that check, and with the caller's function check_NAME.
result_file() {
  local inputs files
  mapfile -t inputs < <(check_inputs "$1")
  files=$(cd "$root" && find -H "${inputs[@]}" -type f ! -name '*.pyc' -print0 | digest_files)
  echo "$results/$1.$({ echo "$files" && declare -f "check_$1"; } | sha256sum | cut -c1-16)"
}

has_passed() { grep -qs ' passed$' "$(result_file "$1")"; }

# record_check NAME COMMAND...: runs a check. One that is interrupted has no result.
record_check() {
  local start=$SECONDS result=passed file
  file=$(result_file "$1")
  rm -f "$file"
  ("${@:2}") 8>&- || result=FAILED
  [[ $(release_sources) == "$sources" && $(result_file "$1") == "$file" ]] ||
    fail "the sources or tests changed during the check $1; run this again"
  printf '%6d s  %-12s %s\n' $((SECONDS - start)) "$1" $result >"$file"
}

# print_results NAME...
print_results() {
  local name
  printf '\nChecks of the sources %s:\n' "$sources"
  for name in "$@"; do cat "$(result_file "$name")" 2>/dev/null || printf '%8s  %-12s not run\n' '' "$name"; done
}

# open_release_cache: sets XDG_CACHE_HOME to a cache that has built no other sources. It is outside
# the checkout, whose path may be too long for a socket or closed to the tests' other users.
open_release_cache() {
  local link
  for link in "$results"/../*/cache; do [ "$link" -ef "$results/cache" ] || remove_release_cache "$link"; done
  if [ ! -O "$results/cache" ]; then ln -sfn "$(mktemp -d /var/tmp/taffrail-release.XXXXXX)" "$results/cache"; fi
  XDG_CACHE_HOME=$(readlink "$results/cache")
  export XDG_CACHE_HOME
}

# remove_release_cache LINK
remove_release_cache() {
  [[ $(readlink "$1") != /var/tmp/taffrail-release.?????? ]] || rm -rf --one-file-system "$(readlink "$1")" "$1"
}
