#!/bin/bash
# typescript.sh build [adapter] | format | lint | test [NODES] | install DIR | cpu NODES
# It works on copies in build/libraries/typescript/, so that the checkout gets no node_modules.
set -euo pipefail

root=$(realpath "$(dirname "$0")/../../..")
out=$root/build/libraries/typescript
library=$root/api/typescript
programs=$root/tests/libraries/typescript
tools=$out/programs/node_modules/.bin
sources=("$library"/{src,test} "$library"/{package,tsconfig}.json "$programs" "$root/examples/cart.mjs")

quietly() {
  local output
  output=$("$@" 2>&1) && return
  echo "$output" >&2
  return 1
}

# install_packages FROM TO: installs what the lock file names, unless that has been done.
install_packages() {
  cp "$1"/package{,-lock}.json "$2"
  cmp -s "$2"/package-lock.json "$2"/node_modules/.installed && return
  (cd "$2" && quietly npm ci --ignore-scripts --no-audit --no-fund)
  cp "$2"/package-lock.json "$2"/node_modules/.installed
}

build_library() {
  local digest
  install_packages "$library" "$out/library"
  digest=$(cd "$library" && sha256sum src/* ./*.json | sha256sum)
  [ "$digest" != "$(cat "$out/library/.built" 2>/dev/null)" ] || return 0
  rm -rf "$out"/library/{.built,src,dist}
  cp -r "$library"/{src,tsconfig.json} "$out/library"
  (cd "$out/library" && quietly npm run build)
  echo "$digest" >"$out/library/.built"
}

# write_program FILE MODULE
write_program() {
  printf '#!/bin/bash\nexec node %q "$@"\n' "$2" >"$1.new"
  chmod +x "$1.new"
  mv "$1.new" "$1"
}

build() {
  mkdir -p "$out"/{library,programs,node_modules/@parley.example}
  exec 9>"$out/.lock"
  flock 9
  build_library
  rm -rf "$out/library/test"
  cp -r "$library/test" "$out/library"
  ln -sfn ../../library "$out/node_modules/@parley.example/client"
  cp -u "$programs"/*.mjs "$root/examples/cart.mjs" "$out/programs"
  write_program "$out/adapter" "$out/programs/adapter.mjs"
  install_packages "$programs" "$out/programs"
  write_program "$out/host" "$out/programs/host.mjs"
  write_program "$out/example" "$out/programs/cart.mjs"
  exec 9>&-
}

prettier() {
  quietly "$tools/prettier" --print-width 100 "$@" "${sources[@]}"
}

# compile FILE...: as a user's project would.
compile() {
  quietly "$out/library/node_modules/.bin/tsc" --ignoreConfig --strict --module nodenext \
    --typeRoots "$out/library/node_modules/@types" --types node "$@"
}

# The page's blocks after the first are one program, whose types have to be right.
compile_page() {
  awk '/^```/ { shown = /^```ts$/ && blocks++; next } shown' "$root/docs/use/typescript.md" \
    >"$out/page.mts"
  compile "$out/page.mts"
}

# DIR has main.ts, which is compiled as both kinds of module against the packed library.
install_in() {
  local project kind
  project=$(realpath "$1")
  (cd "$out/library" && quietly npm pack --ignore-scripts --pack-destination "$project")
  cd "$project"
  echo '{"private": true}' >package.json
  quietly npm install --offline --no-audit --no-fund ./parley.example-client-*.tgz
  cp main.ts esm.mts
  cp main.ts cjs.cts
  compile esm.mts cjs.cts
  for kind in esm.mjs cjs.cjs; do write_program "$project/run-${kind%.*}" "$project/$kind"; done
}

case ${1:-} in
  build) build ;;
  format)
    mkdir -p "$out/programs"
    install_packages "$programs" "$out/programs"
    prettier --write
    ;;
  lint)
    build
    prettier --check
    cd "$out"
    # typescript-eslint cannot load TypeScript 7, so it reads the types with its own TypeScript 6.
    quietly "$tools/eslint" --max-warnings 0 -c programs/eslint.config.mjs library/{src,test} programs
    ;;
  test)
    build
    cd "$out/library"
    PARLEY_GOLDEN=$root/tests/golden quietly node --test test/*.test.mjs ../programs/*.test.mjs
    [ -z "${2:-}" ] || PARLEY_ENDPOINTS=$2 quietly node --test test/on-nodes.mjs
    compile_page
    ;;
  cpu)
    build
    PARLEY_ENDPOINTS=${2:?give the nodes} node "$out/programs/cpu.mjs"
    ;;
  install)
    build
    install_in "${2:?give the folder that has main.ts}"
    ;;
  *)
    echo "usage: $0 build [adapter] | format | lint | test [NODES] | install DIR | cpu NODES" >&2
    exit 2
    ;;
esac
