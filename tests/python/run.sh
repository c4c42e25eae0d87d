#!/usr/bin/env bash
# run.sh PROGRAMS NAME [PYTEST-OPTION...]: runs NAME_test.py against the parleyd in that folder.
# The name `delays` runs that benchmark instead. `newest` runs several files on the newest Python
# that the package names.
set -eu
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
venv=$root/build/python
name=$2
options=${*:3}
files=("$root/tests/python/${name}_test.py")
skip() {
  echo "SKIPPED: python.$name: it needs $1"
  exit 77
}
export NODE_PATH=${NODE_PATH:+$NODE_PATH:}$root/build/npm/node_modules
[[ $name =~ ^(core|calls)$ && -e $venv/constraints.txt || -e $venv/requirements.txt ]] ||
  skip "what ./dev packages installs for Python"
built=(--library=python --library=cpp) missing=()
# need_built PROGRAM: of each library on HTTP, unless the caller has chosen libraries.
need_built() {
  local language
  [[ $options != *--library* ]] || return 0
  for language in go typescript java; do
    if [ -x "$root/build/libraries/$language/$1" ]; then built+=("--library=$language")
    else missing+=("api/$language"); fi
  done
}
case $name in
  newest)
    venv+=-$name files=("$root"/tests/python/{core,calls,security,suites,hosts,chat}_test.py)
    [ -e "$venv/requirements.txt" ] || skip "the newest Python that the package names, or micromamba" ;;
  beside)
    [ -n "${PARLEY_RELEASED:-}" ] || skip "a release: ./dev test --beside runs it"
    RELEASED_PROGRAMS=$(realpath "$PARLEY_RELEASED")
    export RELEASED_PROGRAMS
    need_built adapter ;;
  conformance_* | library_units) need_built adapter ;;
  libraries) PATH=$1:$PATH command -v nginx >/dev/null || skip nginx ;;&
  dist) [ "$(id -u)" -eq 0 ] || skip "root, for chroot and to become another user" ;;
  balancer) PATH=$1:$PATH command -v haproxy >/dev/null || skip haproxy ;;
  console*) command -v chromium >/dev/null || skip chromium ;;&
  webshop | console_access) PATH=$1:$PATH command -v nginx >/dev/null || skip nginx ;;
  libraries | http_examples) need_built example ;;
  redis*) node -e 'require("ioredis")' 2>/dev/null || skip "Node.js and ioredis" ;;&
  redis) command -v redis-benchmark >/dev/null || skip redis-tools ;;
  redis_clients)
    [ -x "$root/build/redis_clients/go-redis" ] || skip "Jedis, Lettuce and go-redis"
    php -r 'require "Predis/Autoloader.php";' &>/dev/null || skip "PHP and Predis"
    ruby -e 'require "redis"' 2>/dev/null || skip "Ruby and redis-rb"
    ;;
esac
unset "${!PARLEY_@}" "${!PARLEYD_@}"
PATH=$(realpath "$1"):$PATH
export PYTHONPATH=$root/api/python:$root/tools/package
export PYTHONDONTWRITEBYTECODE=1 PYTEST_DISABLE_PLUGIN_AUTOLOAD=1
[ "$2" != delays ] || exec "$venv/bin/python" "$root/tests/python/delays.py" "${@:3}"
plugins=()
[[ ${files[*]} != */suites_test.py* ]] ||
  plugins=(-p asyncio -o asyncio_default_fixture_loop_scope=function)
[[ $name != console* ]] || plugins=(-o "pythonpath=$root/tests/python" -p console_page)
pytest=("$venv/bin/python" -m pytest -q --tb=short -p no:cacheprovider
  -o tmp_path_retention_policy=failed -W error::pytest.PytestWarning
  "${plugins[@]}" "${files[@]}" "${@:3}")
[ ${#missing[@]} -gt 0 ] || exec "${pytest[@]}"
"${pytest[@]}" "${built[@]}"
skip "the toolchain of ${missing[*]}, and has tested only the other libraries"
