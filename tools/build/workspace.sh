# shellcheck shell=bash
# The build cache. SwiftPM reuses compiled code only at the path where it compiled it, so every
# checkout is copied to one workspace per kind of build, and built there. Sourced by tools/lib.sh.

# cache_directory: prints the directory of the workspaces and of the tests' programs.
cache_directory() {
  if [[ ${XDG_CACHE_HOME:-} == /* ]]; then echo "${XDG_CACHE_HOME%/}/taffrail"; else echo ~/.cache/taffrail; fi
}
cache=$(cache_directory)
# Set by open_workspace. The profile is quick or release.
workspace='' profile=release

create_cache() {
  # Its owner can replace the programs in it.
  [[ ! -e $cache || -O $cache ]] || fail "$cache belongs to another user; set XDG_CACHE_HOME to a directory of yours"
  mkdir -p "$cache" && [ -w "$cache" ] ||
    fail "cannot write to $cache; set XDG_CACHE_HOME to a writable directory"
}

# copy_sources: makes the workspace equal to the checkout. Files are compared by content, and only a
# changed one gets a new timestamp, which is what SwiftPM looks at. Emacs's locks are dangling links.
copy_sources() {
  rsync --recursive --copy-links --perms --chmod=u+w --checksum --delete --force \
    --exclude='.#*' --include=/{Package.swift,Sources,Tests,tools,Docs,cluster.conf,README.md,LICENSE,.ci} \
    --exclude='/*' "${root:?}/" "$workspace/"
}

# untracked_inputs: prints the inputs of all compiled code whose changes SwiftPM does not notice.
untracked_inputs() {
  local flags
  read -ra flags <<<"$(pkg-config --cflags sqlite3 liblz4)"
  pwd -P && toolchain_directory && swiftc --version 2>&1 &&
    sed -n '/^ *\.package(url:/p' Package.swift && sed '/^ *#/d' "$(frontend_wrapper)" &&
    "$(c_compiler)" "${header_flags[@]:?}" "${flags[@]}" -E -P -dD -x c++ tools/build/prefix.h \
      -include sqlite3.h -include lz4.h -include zlib.h
}

# empty_output: replaces .build by newly fetched dependencies. The old output is kept until they are there.
empty_output() {
  [ ! -e .build ] || echo "Building from scratch: the toolchain, a dependency, a system header or the wrapper changed"
  mkdir -p .build && mv .build .build-old || return
  [ ! -e Package.resolved ] || mv Package.resolved .build-old || return
  swift package resolve && rm -f .build-old/inputs.sha256 && rm -rf .build-old && mkdir -p .build
}

# restore_output: undoes an empty_output that failed or was interrupted.
restore_output() {
  [ -e .build-old ] || return 0
  rm -rf .build && mv .build-old .build || return
  [ ! -e .build/Package.resolved ] || mv .build/Package.resolved .
}

# remove_deleted_modules: removes the module file of deleted sources, which could still be imported.
remove_deleted_modules() {
  local name names
  names=$(find Sources Tests -name '*.swift' -printf '%h\n' | cut -d/ -f2,3 | tr / '\n' | sort -u) || return
  while IFS= read -r name; do
    rm -f ".build/release/Modules/$name.swiftmodule" || return
  done < <(grep -svxFe "$names" .build/directories)
  echo "$names" >.build/directories
}

# discard_stale_output: removes or outdates, in the working directory, all that SwiftPM would wrongly
# reuse. Each digest is written last, so that an interrupted run is repeated.
discard_stale_output() {
  local digest
  restore_output && digest=$(untracked_inputs | sha256sum) || return
  if [ "$digest" != "$(cat .build/inputs.sha256 2>/dev/null)" ]; then
    empty_output && echo "$digest" >.build/inputs.sha256 || return
  fi
  remove_deleted_modules || return
  # A C header is no input of the Swift modules that import it.
  digest=$(find Sources Tests -regex '.*\.\(h\|hpp\|inc\|def\|modulemap\)' -print0 | digest_files) || return
  if [ "$digest" != "$(cat .build/headers.sha256 2>/dev/null)" ]; then
    find Sources Tests -name '*.swift' -exec touch {} + && echo "$digest" >.build/headers.sha256
  fi
}

# digest_files: prints one digest of the names and contents of the NUL-separated files on its input.
digest_files() { LC_ALL=C sort -z | xargs -0 --no-run-if-empty sha256sum | sha256sum; }

# open_workspace PROFILE [NAME]: locks a workspace and copies the checkout to it. The lock is
# descriptor 9. Compilers inherit it, so those of a killed script keep others out until they end.
open_workspace() {
  profile=$1 workspace=$cache/${2:-$1}
  has_programs rsync || fail "the build needs rsync; install it and run this again"
  create_cache
  [[ ! -e $workspace || -e $workspace.lock ]] ||
    { echo "$workspace has no $workspace.lock, so it may hold your files; move or delete it" && return 1; }
  exec 9>>"$workspace.lock" && mkdir -p "$workspace" || return
  flock --nonblock 9 || { echo "Waiting for another build or test in $workspace" && flock 9; } || return
  workspace_commit=$(source_commit)
  copy_sources && (cd "$workspace" && discard_stale_output)
}

# build_product NAME: builds a product in the open workspace, as $workspace/.build/release/NAME.
# The compiler's messages get relative paths, so that they lead to the checkout's files.
build_product() (
  cd -P "${workspace:?}" || exit
  TAFFRAIL_COMMIT=$workspace_commit compile_product "$profile" "$1" 2>&1 |
    while IFS= read -r line || [ -n "$line" ]; do printf '%s\n' "${line#"$PWD/"}"; done
)

# publish_product NAME: copies an executable to .build/release of the checkout. Running processes
# keep the file that they started with.
publish_product() {
  local built=$workspace/.build/release/$1 directory
  directory=$(realpath -m "$root/.build/release")
  if ! cmp -s "$built" "$directory/$1"; then
    install -D "$built" "$directory/.$1.$profile" && mv -fT "$directory/.$1.$profile" "$directory/$1" || return
  fi
  evict "$built" && evict "$directory/$1"
}

# evict FILE: drops a file from the page cache. Linux maps a freshly written executable in large
# folios, which costs each of its processes 25 MB.
evict() { sync "$1" && dd if="$1" iflag=nocache count=0 status=none; }

# build_program [PROFILE [NAME]]: builds .build/release/NAME of the checkout, by default the optimized
# taffrail. It contains the Swift runtime, so it also runs on machines without a toolchain.
build_program() (
  { [ -n "$workspace" ] || open_workspace "${1:-release}"; } &&
    build_product "${2:-taffrail}" && publish_product "${2:-taffrail}"
)
