#!/usr/bin/env bash
# run.sh PROGRAMS NAME [PYTEST-OPTION...]: runs NAME_test.py against the parleyd in that folder.
set -eu
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
venv=$root/build/python
if [ ! -e "$venv/requirements.txt" ]; then
  echo "SKIPPED: python.$2: it needs what ./dev packages installs for Python"
  exit 77
fi
unset "${!PARLEY_@}" "${!PARLEYD_@}"
PATH=$(realpath "$1"):$PATH PYTHONPATH=$root/api/python PYTHONDONTWRITEBYTECODE=1 \
  exec "$venv/bin/python" -m pytest -q --tb=short -p no:cacheprovider \
  -o tmp_path_retention_policy=failed -W error::pytest.PytestWarning \
  "$root/tests/python/$2_test.py" "${@:3}"
