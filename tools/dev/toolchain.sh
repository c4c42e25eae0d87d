# shellcheck shell=bash disable=SC2154,SC2034  # ./dev reads this file, and has the variables
# The compiler, CMake and Python that Parley needs. Debian's are too old, so they come from
# conda-forge where the PATH has none.

min_gcc=16 min_cross_gcc=15 min_cmake=4.4 min_python=$(<.python-version)

# ./dev toolchain installs them here.
own_toolchain=${XDG_DATA_HOME:-$HOME/.local/share}/parley/toolchain

# version_of COMMAND...: the first number that it prints, or nothing.
version_of() { "$@" 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)*' | sed -n 1p || true; }

# is_at_least MIN-VERSION VERSION
is_at_least() { [ -n "$2" ] && printf '%s\n' "$1" "$2" | sort -CV; }

# cached NAME: that variable of CMake in the build folder, or nothing.
cached() { sed -n "s/^$1:[A-Z]*=//p" "$build_dir/CMakeCache.txt" 2>/dev/null || true; }

# The compiler that the build folder has, or will get.
compiler() { cached CMAKE_CXX_COMPILER | grep . || echo "${CXX:-c++}"; }

# The Python of .python-version, the newest for which pycapnp has a wheel, or else python3. pyenv
# puts programs on the PATH that fail, so only running one shows that it is there.
chosen_python() {
  if "python$min_python" --version &>/dev/null; then echo "python$min_python"; else echo python3; fi
}

# check_toolchain gcc|cmake|python...: if any of these is too old, ./dev ends with one line.
check_toolchain() {
  local tool name min asked found lacks=
  local cure="put what is needed on the PATH, or run ./dev toolchain to get it from conda-forge"
  for tool in "$@"; do
    case $tool in
      gcc) name=GCC min=$min_gcc asked=("$(compiler)" -dumpfullversion) ;;
      cmake) name=CMake min=$min_cmake asked=(cmake --version) ;;
      python) name=Python min=$min_python asked=("$(chosen_python)" --version) ;;
    esac
    found=$(version_of "${asked[@]}")
    ! is_at_least "$min" "$found" || continue
    lacks+="${lacks:+, }$name $min (found ${found:-none})"
    if [ "$tool" = gcc ] && [ -n "$(cached CMAKE_CXX_COMPILER)" ]; then
      cure+="; then remove $build_dir/, which keeps its compiler"
    fi
  done
  [ -z "$lacks" ] || die "Parley needs $lacks: $cure"
}

# from_conda_forge FOLDER MICROMAMBA-ARGUMENT...: unless the folder has been made in the same way.
from_conda_forge() {
  ! grep -qsxF -- "${*:2}" "$1/made-of" || return 0
  command -v micromamba >/dev/null ||
    die "needs micromamba on the PATH, to install from conda-forge: see https://mamba.readthedocs.io"
  say "installing into $1/: ${*:2}"
  rm -rf "$1"
  micromamba create -qy -p "$1" --override-channels -c conda-forge "${@:2}" >&2
  echo "${*:2}" >"$1/made-of"
}

# install_gcc FOLDER PROCESSOR VERSION PREFIX: FOLDER/bin gets PREFIXgcc, PREFIXg++ and so on.
# They use the system's headers and libraries, where conda-forge's would use only its own.
install_gcc() {
  local gcc=$1/gcc-$2 platform=linux-${2/x86_64/64} system=$2-linux-gnu name runtime
  local wanted=({gcc_impl,gxx_impl,libgcc-devel,libstdcxx-devel}_"$platform=$3")
  [ -n "$4" ] || wanted+=({libgcc,libstdcxx,libsanitizer}"=$3")
  from_conda_forge "$gcc" --no-deps "${wanted[@]}" {binutils_impl,ld_impl}_"$platform"
  # These add a search path to static programs too, which then do not start.
  rm -f "$gcc"/lib/gcc/*/*/specs
  runtime=$(find "$gcc/lib" -name libstdc++.so.6 -printf '%h\n' | sort | sed -n 1p)
  mkdir -p "$1/bin"
  for name in cc c++ gcc g++; do
    cat >"$1/bin/$4$name" <<END
#!/bin/sh
case " \$* " in *" -static "* | *" -static-pie "* | " -v ") ;; *) set -- "\$@" "-Wl,-rpath,$runtime" ;; esac
exec "$gcc/bin/$2-conda-linux-gnu-$name" --sysroot=/ -idirafter /usr/include/$system \\
  -B/usr/lib/$system "\$@"
END
    chmod +x "$1/bin/$4$name"
  done
  ln -sf "$gcc/bin/$2-conda-linux-gnu-gcov" "$1/bin/${4}gcov"
}

install_cmake() {
  from_conda_forge "$1/cmake" "cmake=$min_cmake"
  mkdir -p "$1/bin"
  ln -sf "$1"/cmake/bin/{cmake,cpack,ctest} "$1/bin"
}

# install_toolchain FOLDER: its programs are in FOLDER/bin. The folder cannot be moved afterwards.
install_toolchain() {
  install_gcc "$1" "$(uname -m)" $min_gcc ''
  install_cmake "$1"
  from_conda_forge "$1/python" "python=$min_python"
  ln -sf "$1/python/bin/python$min_python" "$1/bin"
}

# install_cross_toolchain FOLDER: conda-forge has no newer compiler for arm64 that runs on x86-64.
install_cross_toolchain() {
  install_gcc "$1" aarch64 $min_cross_gcc aarch64-linux-gnu-
  install_cmake "$1"
}
