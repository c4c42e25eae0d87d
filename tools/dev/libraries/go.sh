#!/usr/bin/env bash
# Builds, checks and installs the library for Go:
#   go.sh build [adapter] | format | lint | test | install DIR | cost
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
out=$root/build/libraries/go
module=parley.example/parley.git/api/go
adapter=$root/tests/libraries/go/adapter
example=$root/examples/payment.go
# These two are modules of their own, since they need OpenTelemetry and go-redis.
host=$root/tests/libraries/go/host
cost=$root/tests/libraries/go/cost
sources=("$root/api/go" "$adapter" "$example" "$host" "$cost")
staticcheck=honnef.co/go/tools/cmd/staticcheck@v0.8.2
export GOFLAGS=-buildvcs=false GOWORK=off

# Programs outside the module are built as lists of files from within it, and so import this copy.
in_module() { (cd "$root/api/go" && "$@"); }

build() {
  in_module go build -race -o "$out/adapter" "$adapter"/*.go
  [[ ${1:-} == adapter ]] && return
  go build -C "$host" -race -o "$out/host" .
  in_module go build -o "$out/example" "$example"
}

lint() {
  local unformatted tools program
  unformatted=$(gofmt -l "${sources[@]}")
  if [[ -n $unformatted ]]; then
    echo "Run '$0 format' to format these files: $unformatted" >&2
    return 1
  fi
  tools=$out/$(go env GOVERSION)-${staticcheck#*@}
  [[ -x $tools/staticcheck ]] || GOBIN=$tools go install "$staticcheck"
  check() { in_module go vet "$@" && in_module "$tools/staticcheck" -checks all "$@"; }
  check ./...
  check "$example"
  check "$adapter"/*.go
  for program in "$host" "$cost"; do
    (cd "$program" && go vet . && "$tools/staticcheck" -checks all .)
  done
  check_page
}

# The functions that follow the program in docs/use/go.md have to compile with it.
check_page() {
  sed -n '/^```go$/,/^```$/{/^```/!p}' "$root/docs/use/go.md" |
    sed 's|^import ($|& "crypto/tls"; "crypto/x509"; "log/slog"; "maps"; "net/http"; "sync/atomic"|' >"$out/page.go"
  in_module go vet "$out/page.go"
}

# This follows docs/use/go.md, with a repository that has the library as it is in the working tree.
install_in() {
  scratch=$(mktemp -d)
  trap 'rm -rf "$scratch"' EXIT
  mkdir -p "$scratch/parley/api"
  cp -r "$root/api/go" "$scratch/parley/api"
  git -C "$scratch/parley" init -q -b main
  git -C "$scratch/parley" add .
  git -C "$scratch/parley" -c user.name=test -c user.email=test@parley.example commit -qm library
  export GOPRIVATE=parley.example GOMODCACHE=$scratch/modules GOFLAGS="$GOFLAGS -modcacherw"
  export GIT_CONFIG_GLOBAL=$scratch/gitconfig
  git config --global url."file://$scratch/parley".insteadOf https://parley.example/parley
  cd "$1"
  go mod init shop
  go mod edit -require "$module@main"
  go mod tidy
  go build -o run .
}

case ${1:-} in
  build) build "${2:-}" ;;
  format) gofmt -w "${sources[@]}" ;;
  lint) lint ;;
  test) in_module go test -race -count=1 ./... ;;
  install) install_in "${2:?give the folder with main.go}" ;;
  cost) cd "$cost" && go run . ;;
  *)
    echo "usage: $0 build [adapter] | format | lint | test | install DIR | cost" >&2
    exit 2
    ;;
esac
