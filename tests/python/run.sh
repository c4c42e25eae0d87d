#!/usr/bin/env bash
# run.sh PROGRAMS NAME [PYTEST-OPTION...]: runs NAME_test.py against the parleyd in that folder.
# The name `delays` runs that benchmark instead.
set -eu
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
venv=$root/build/python
name=$2
skip() {
  echo "SKIPPED: python.$name: it needs $1"
  exit 77
}
export NODE_PATH=${NODE_PATH:+$NODE_PATH:}$root/build/npm/node_modules
[[ $name =~ ^(core|calls)$ && -e $venv/constraints.txt || -e $venv/requirements.txt ]] ||
  skip "what ./dev packages installs for Python"
case $name in
  balancer) PATH=$1:$PATH command -v haproxy >/dev/null || skip haproxy ;;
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
export PYTHONPATH=$root/api/python PYTHONDONTWRITEBYTECODE=1
[ "$2" != delays ] || exec "$venv/bin/python" "$root/tests/python/delays.py"
exec "$venv/bin/python" -m pytest -q --tb=short -p no:cacheprovider \
  -o tmp_path_retention_policy=failed -W error::pytest.PytestWarning \
  "$root/tests/python/$2_test.py" "${@:3}"
