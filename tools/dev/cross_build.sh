#!/usr/bin/env bash
# cross_build.sh NINJA-ARGUMENT...: builds for arm64 with conda-forge's GCC. It replaces
# libraries with those of arm64, so it runs only in the root that ./dev makes for it (roots.sh).
set -euo pipefail
say() { printf '\033[1m==>\033[0m %s\n' "$*" >&2; }
[ "$PWD" = /source-of-parley ] || { say "this script is a part of ./dev dist --arch arm64"; exit 2; }
. tools/dev/packages.sh

wanted=("qemu-user:runs the unit tests" "catch2:the tests")
for entry in "${packages[@]}" "${dist_packages[@]}" "${speed_packages[@]}"; do
  case ${entry%%:*} in
    mold) ;;
    binutils) wanted+=("binutils-aarch64-linux-gnu:${entry#*:}") ;;
    libasio-dev | libcli11-dev) wanted+=("$entry") ;;  # They consist of headers.
    lib* | zlib* | pkg-config) wanted+=("${entry%%:*}:arm64:${entry#*:}") ;;
    *) wanted+=("$entry") ;;
  esac
done
dpkg --add-architecture arm64
need_packages "${wanted[@]}"

cmake -S . -B build -G Ninja --log-level=WARNING -DCMAKE_SYSTEM_NAME=Linux \
  -DCMAKE_SYSTEM_PROCESSOR=aarch64 -DCMAKE_C_COMPILER=aarch64-linux-gnu-gcc \
  -DCMAKE_CXX_COMPILER=aarch64-linux-gnu-g++ -DPKG_CONFIG_EXECUTABLE=aarch64-linux-gnu-pkg-config \
  -DCMAKE_CROSSCOMPILING_EMULATOR=qemu-aarch64 >/dev/null
NINJA_STATUS='[%f/%t, %es] ' exec ninja -C build "$@"
