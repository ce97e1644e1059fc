# shellcheck shell=bash
# The compilers' flags and environment. Sourced by tools/lib.sh.

# The flags of quick and release builds. The executable and the tests use the same ones, because any
# difference recompiles all dependencies.
#   exclusivity  Dynamic checks cost a tenth of a short request. Package.swift turns them back on
#                for Taffrail's own modules.
#   debug info   Line tables give backtraces their source lines; more only slows the build. A quick
#                build has none.
release_flags=(
  -c release -Xswiftc -enforce-exclusivity=unchecked -Xswiftc -gline-tables-only -Xcc -g0 -Xcxx -g0
)

# source_commit: prints the commit for `taffrail --version`. Set TAFFRAIL_COMMIT to build from an
# archive without git history.
source_commit() {
  local commit=${TAFFRAIL_COMMIT:-}
  if [ -z "$commit" ] && [ -e "${root:?}/.git" ] && commit=$(git -C "$root" rev-parse HEAD 2>/dev/null); then
    commit=${commit:0:12}
    [ -z "$(git -C "$root" status --porcelain -- Package.swift Sources)" ] || commit+=-dirty
  fi
  printf '%s' "${commit:-unknown}"
}

# The flags of the precompiled header, which must agree with those of the C++ sources.
header_flags=(-std=c++17 -fPIC -fblocks -w)

# precompile_headers FILE LEVEL: precompiles tools/build/prefix.h, unless FILE is still usable.
precompile_headers() {
  local command=("$(c_compiler)" "${header_flags[@]}" "$2")
  # By default, an upgraded system header is noticed only by a source file that uses it.
  # Without timestamps, a package that reinstalls the same headers recompiles nothing.
  "${command[@]}" -include-pch "$1" -Xclang -fmodules-validate-system-headers \
    -fsyntax-only -x c++ /dev/null 2>/dev/null ||
    "${command[@]}" -fpch-instantiate-templates -Xclang -fno-pch-timestamp \
      -x c++-header "$PWD/tools/build/prefix.h" -o "$1"
}

# toolchain_directory: prints the directory with the Swift toolchain's bin and lib.
toolchain_directory() {
  swiftc -print-target-info | sed -n 's|.*"runtimeResourcePath": "\(.*\)/lib/swift".*|\1|p'
}

c_compiler() { echo "${CC:-$(toolchain_directory)/bin/clang}"; }

# frontend_wrapper: prints the script that selects the optimized modules of $profile.
frontend_wrapper() {
  if [ "$profile" = quick ]; then echo tools/build/quick-frontend; else echo tools/build/swift-frontend; fi
}

# default_profile: prints the profile of tools/up. No quick build has run pods on ARM64.
default_profile() { if [ "$(uname -m)" = x86_64 ]; then echo quick; else echo release; fi; }

# compile_product PROFILE NAME: builds one product of the package in the working directory.
compile_product() {
  local profile=$1 wrapped=$PWD/.build/toolchain header=$PWD/.build/prefix.pch level=-O2
  local flags=("${release_flags[@]}" -Xcxx -include-pch -Xcxx "$header")
  # BoringSSL's ciphers and big numbers are assembly, so they stay fast.
  [ "$profile" != quick ] || level=-O0 flags+=(-Xcc -O0 -Xswiftc -gnone)
  # The driver looks for the toolchain's libraries beside the frontend.
  install -C -D "$(frontend_wrapper)" "$wrapped/bin/swift-frontend" &&
    ln -sfn "$(toolchain_directory)/lib" "$wrapped/lib" && precompile_headers "$header" "$level" || return
  # SWIFT_DETERMINISTIC_HASHING  SwiftPM passes a package's traits to the compiler in hash order, so
  #                              with random seeds it recompiles an unchanged SwiftProtobuf.
  # GLIBC_TUNABLES               Huge pages and a larger malloc cache speed up the compilers.
  SWIFT_DETERMINISTIC_HASHING=1 SWIFT_DRIVER_SWIFT_FRONTEND_EXEC="$wrapped/bin/swift-frontend" \
    GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=1000 \
    swift build --product "$2" "${flags[@]}"
}

# build_debug_program: builds .build/debug/taffrail in the checkout, as plain `swift build` does.
build_debug_program() {
  TAFFRAIL_COMMIT=$(source_commit) SWIFT_DETERMINISTIC_HASHING=1 swift build --product taffrail &&
    evict "$root/.build/debug/taffrail"
}
