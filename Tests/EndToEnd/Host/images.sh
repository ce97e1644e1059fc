# shellcheck shell=bash disable=SC2154 # lib.sh sets $work.
# Builds stand-ins for public images from this machine's programs, in $work/images.

# add PROGRAM PATH: puts a program and its libraries into the next image.
add() {
  local library
  install -D "$1" "$work/layer$2"
  for library in $(ldd "$1" 2>/dev/null | grep -o '/[^ ]*'); do
    install -D "$library" "$work/layer$library"
  done
}

# pack NAME: writes the added programs as an image archive in Docker's format.
pack() {
  local directory=$work/image
  mkdir -p "$directory" "$work/images"
  tar -C "$work/layer" -cf "$directory/layer.tar" .
  printf '{"architecture": "%s", "os": "linux", "config": {"Env": ["PATH=/bin"]},
    "rootfs": {"type": "layers", "diff_ids": ["sha256:%s"]}}' \
    "$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')" \
    "$(sha256sum <"$directory/layer.tar" | cut -d' ' -f1)" >"$directory/config.json"
  echo "[{\"Config\": \"config.json\", \"RepoTags\": [\"$1\"], \"Layers\": [\"layer.tar\"]}]" \
    >"$directory/manifest.json"
  tar -C "$directory" -cf "$work/images/${1//[^a-z]/}.tar" manifest.json config.json layer.tar
  rm -rf "$directory" "$work/layer"
}
