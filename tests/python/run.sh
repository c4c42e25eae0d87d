#!/usr/bin/env bash
# run.sh PROGRAMS NAME [PYTEST-OPTION...]: runs NAME_test.py against the parleyd in that folder.
# The name `delays` runs that benchmark instead.
set -eu
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
venv=$root/build/python
if [ ! -e "$venv/requirements.txt" ]; then
  echo "SKIPPED: python.$2: it needs what ./dev packages installs for Python"
  exit 77
fi
if [ "$2" = balancer ] && ! PATH=$1:$PATH command -v haproxy >/dev/null; then
  echo "SKIPPED: python.$2: it needs haproxy"
  exit 77
fi
unset "${!PARLEY_@}" "${!PARLEYD_@}"
PATH=$(realpath "$1"):$PATH
export PYTHONPATH=$root/api/python PYTHONDONTWRITEBYTECODE=1
[ "$2" != delays ] || exec "$venv/bin/python" "$root/tests/python/delays.py"
exec "$venv/bin/python" -m pytest -q --tb=short -p no:cacheprovider \
  -o tmp_path_retention_policy=failed -W error::pytest.PytestWarning \
  "$root/tests/python/$2_test.py" "${@:3}"
