#!/usr/bin/env bash
# dist.sh VERSION PROGRAMS OUT MACHINE: packs the static programs into a tar file and a wheel.
set -euo pipefail
umask 022
here=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
version=$1 programs=$2 out=$3 machine=$4
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT

# The linker reads no file of these packages, since their code is in headers.
header_packages=(libasio-dev libcli11-dev libfmt-dev libspdlog-dev libtomlplusplus-dev nlohmann-json3-dev)

# Debian 12 lists some files by their paths from before /usr was merged.
linked_packages() {
  local file
  grep -ohP '(^|\s)\K/[^\s:()]+\.[ao](?=[\s:(]|$)' "$programs"/{parleyd,parley}.map | sort -u |
    xargs -d '\n' realpath -m | grep -E '^(/usr)?/lib/' | sort -u | while read -r file; do
    dpkg-query --search "$file" 2>/dev/null || dpkg-query --search "${file#/usr}" || exit
  done | cut -d: -f1
}

# write_notices FOLDER: each library's copyright file, and the licences that these refer to.
write_notices() {
  local packages package licence
  packages=$({ linked_packages && printf '%s\n' "${header_packages[@]}"; } | sort -u)
  install -Dm 644 "$here/debian/copyright" "$1/parley.txt"
  install -m 644 "$here/gcc-runtime.txt" "$1"
  for package in $packages; do
    install -m 644 "/usr/share/doc/$package/copyright" "$1/$package.txt"
  done
  for licence in /usr/share/common-licenses/*; do
    if grep -qE "common-licenses/${licence##*/}\.?([^-.0-9]|\$)" "$1"/*.txt; then
      install -Dm 644 "$licence" "$1/common-licenses/${licence##*/}"
    fi
  done
  {
    echo "parleyd and parley contain the runtime libraries of GCC (gcc-runtime.txt),"
    echo "and code of these Debian packages (name, source package, version):"
    # shellcheck disable=SC2086,SC2016  # names without spaces, and the variables are dpkg's
    dpkg-query --show --showformat '${Package} ${source:Package} ${source:Version}\n' $packages
  } >"$1/README"
}

pack_tar() {
  local name=parley-$version-linux-$machine
  install -Dt "$stage/$name" "$programs"/{parleyd,parley}
  cp -r "$stage/notices" "$stage/$name"
  tar -C "$stage" --sort=name --owner=0 --group=0 --numeric-owner -czf "$stage/out/$name.tar.gz" "$name"
}

pack_wheel() {
  local root=$stage/wheel
  local name=$root/parley_server-$version
  install -Dt "$name.data/scripts" "$programs"/{parleyd,parley}
  install -Dm 644 -t "$root/pytest_parley" "$here"/pytest_parley/{*.py,py.typed}
  mkdir -p "$name.dist-info"
  cp -r "$stage/notices" "$name.dist-info"
  # The client is no requirement: it is on no registry, where pip could find a stranger's package.
  cat >"$name.dist-info/METADATA" <<TXT
Metadata-Version: 2.1
Name: parley-server
Version: $version
Summary: The programs of Parley, a distributed key-value store, and a fixture for pytest
Classifier: Framework :: Pytest
Requires-Python: >=3.14
TXT
  cat >"$name.dist-info/WHEEL" <<TXT
Wheel-Version: 1.0
Generator: parley
Root-Is-Purelib: false
Tag: py3-none-manylinux_2_17_$machine
Tag: py3-none-musllinux_1_1_$machine
TXT
  printf '[pytest11]\npytest_parley = pytest_parley\n' >"$name.dist-info/entry_points.txt"
  /usr/bin/python3 -m wheel pack --dest-dir "$stage/out" "$root" >/dev/null
}

command -v dpkg-query >/dev/null ||
  { echo "dist.sh: the notices come from Debian's packages: build on Debian or Ubuntu" >&2; exit 2; }
mkdir -p "$stage/out" "$out"
write_notices "$stage/notices"
pack_tar
pack_wheel
(cd "$stage/out" && sha256sum -- *.tar.gz *.whl >SHA256SUMS)
rm -f "$out"/parley-*.tar.gz "$out"/parley_server-*.whl
mv "$stage"/out/* "$out"
