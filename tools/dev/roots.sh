# shellcheck shell=bash disable=SC2154,SC2034  # ./dev reads this file, and has the variables
# Roots: folders with another Debian or Ubuntu, which have their own packages and their own ccache.

roots=${PARLEY_RELEASES:-/var/cache/parley}
# A root that has a folder of this name gets the toolchain mounted there.
root_toolchain=$(realpath -m "$roots/toolchain")

# archive_of MAKER: where this machine's own packages come from, if they are of that maker.
archive_of() {
  # shellcheck disable=SC2016  # apt-get fills these in
  apt-get indextargets --format '$(ORIGIN) $(LABEL) $(REPO_URI)' 'Created-By: Packages' |
    awk -v maker="$1" '$1 == maker && $2 == maker && !found++ { print $3 }'
}

# need_root NAME RELEASE [PACKAGE]
need_root() {
  local folder=$roots/$1 release=$2 uri=${PARLEY_ARCHIVE:-} maker components
  case $release in
    bookworm | trixie) maker=Debian components=main ;;
    noble) maker=Ubuntu components=main,universe ;;
    *) die "RELEASE is bookworm, trixie or noble, not '$release'" ;;
  esac
  [ "$(id -u)" -eq 0 ] || die "only root can mount and chroot: run this command with sudo"
  [ ! -e "$folder/usr/bin/apt-get" ] || return 0
  need_packages "debootstrap:makes a folder with another release"
  command -v debootstrap >/dev/null || die "debootstrap is missing; it makes $folder"
  if [ -z "$uri" ] && command -v apt-get >/dev/null; then
    apt-get update -qq
    uri=$(archive_of $maker)
  fi
  [ -n "$uri" ] || die "apt knows no archive of $maker here; PARLEY_ARCHIVE=URI names one"
  say "making $release in $folder, once"
  rm -rf --one-file-system "$folder.new"
  mkdir -p "$folder.new"
  unshare --mount debootstrap --variant=minbase --components=$components \
    --include="ca-certificates${3:+,$3}" "$release" "$folder.new" "$uri" >&2
  # How this machine reaches archives.
  apt-config dump | grep -E '^Acquire::(Check|Retries|https?::)' \
    >"$folder.new/etc/apt/apt.conf.d/50parley" || true
  mv "$folder.new" "$folder"
}

# in_root NAME BUILD COMMAND...: the command sees this tree read-only, and the folder BUILD as its
# build/. Everything is mounted in a namespace that ends with the command, however it ends.
in_root() {
  local folder=$roots/$1
  cp -L /etc/hosts /etc/resolv.conf "$folder/etc/"
  mkdir -p build "$folder/source-of-parley" "$2"
  # shellcheck disable=SC2016  # the inner shell's own words
  unshare --mount sh -euc '
    mount --bind "$0" "$0"  # tests that make namespaces of their own need a root that is a mount
    for system in proc sys dev; do mount --rbind "/$system" "$0/$system"; done
    mount --bind -o ro "$PWD" "$0/source-of-parley"
    mount --bind "$1" "$0/source-of-parley/build"
    [ ! -d "$0$2" ] || mount --bind -o ro "$2" "$0$2"
    path=$2/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
    shift 2
    exec chroot "$0" /usr/bin/env -i -C /source-of-parley HOME=/root TERM="${TERM:-dumb}" \
      LC_ALL=C.UTF-8 PATH="$path" "$@"
  ' "$folder" "$2" "$root_toolchain" "${@:3}"
}

# test_on_release RELEASE [OPTION...]
test_on_release() {
  local release=${1:-}
  [ $# -gt 1 ] || set -- "$release" -L '^(core|full|long)$'
  need_root "$release" "$release" git
  install_toolchain "$root_toolchain"
  mkdir -p "$roots/$release$root_toolchain"
  say "testing on $release"
  # Each checkout has a build of its own: by the age of files alone, Ninja would take the objects of
  # another one for up to date.
  in_root "$release" "$roots/$release/var/lib/parley-build$(pwd -P | tr / -)" ./dev test "${@:2}"
}

# The packages have to run on this machine's release without its toolchain.
test_installation() {
  local release
  release=$(. /etc/os-release && echo "$VERSION_CODENAME")
  need_root "clean-$release" "$release"
  rm -rf "$build_dir/packages"
  ./dev deb
  in_root "clean-$release" "$build_dir/packages" tests/install/clean_root.sh
}

# cross_build TARGET...: for arm64, in build/arm64/.
cross_build() {
  need_root arm64 bookworm
  install_cross_toolchain "$root_toolchain"
  mkdir -p "$roots/arm64$root_toolchain"
  say "building for arm64 in build/arm64/ ($jobs jobs)"
  in_root arm64 build/arm64 tools/dev/cross_build.sh -j "$jobs" "$@"
}
