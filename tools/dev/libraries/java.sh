#!/usr/bin/env bash
# Builds, checks and installs the library for Java:
#   java.sh build [adapter] | format | lint | test [NODES] | install DIR | cpu NODES
# NODES are the hosts of three nodes, with commas. Without them, the tests that need nodes are skipped.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
out=$root/build/libraries/java
library=$root/api/java
programs=$root/tests/libraries/java
copy_jars=org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies
# These programs are short-lived, so the optimizing compiler would only cost time.
quick=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC)
export MAVEN_OPTS="${quick[*]} ${MAVEN_OPTS:-}"

maven() {
  local output
  output=$(mvn --batch-mode --no-transfer-progress "$@" 2>&1) || { echo "$output" >&2 && return 1; }
}

library_maven() { maven -f "$library" -Dparley.target="$out/target" "$@"; }

# is_fresh NAME PATH... tells whether NAME was made after the last change under each path.
is_fresh() { [[ -e $out/$1.made && -z $(find "${@:2}" "${BASH_SOURCE[0]}" -newer "$out/$1.made") ]]; }

# fetch NAME FOLDER copies the jars that the POM in FOLDER depends on.
fetch() {
  is_fresh "$1" "$2/pom.xml" && return
  rm -rf "${out:?}/$1"
  maven -f "$2" -Dparley.target="$out/target" "$copy_jars" -DincludeScope=runtime -DoutputDirectory="$out/$1"
  touch "$out/$1.made"
}

# compile NAME SOURCE [JAR-FOLDER] makes the classes of a file or folder. Warnings are errors.
compile() {
  local sources
  is_fresh "$1" "$2" "$library/src/main" "$library/pom.xml" "$programs/pom.xml" && return
  rm -rf "$out/classes/$1" "$out/$1.made"
  mapfile -t sources < <(find "$2" -name '*.java')
  javac "${quick[@]/#/-J}" --release 25 -parameters -Xlint:all,-classfile,-path,-processing -Werror \
    -cp "$out/classes/library:$out/jars/*${3:+:$3/*}" -d "$out/classes/$1" "${sources[@]}"
  touch "$out/$1.made"
}

# launcher FILE CLASSPATH CLASS writes a script that starts a class.
launcher() {
  printf '#!/usr/bin/env bash\nexec java %s -cp %q %s "$@"\n' "${quick[*]}" "$2" "$3" > "$1"
  chmod +x "$1"
}

# program NAME SOURCE CLASS [JAR-FOLDER]
program() {
  compile "$1" "$2" "${4:-}"
  launcher "$out/$1" "$out/classes/$1:$out/classes/library:$out/jars/*${4:+:$4/*}" "$3"
}

build() {
  fetch jars "$library"
  compile library "$library/src/main"
  program adapter "$programs/adapter" adapter.Adapter
  [[ ${1:-} == adapter ]] && return
  fetch spring "$programs"
  program host "$programs/host" host.Shop "$out/spring"
  program example "$root/examples/Note.java" Note
}

# Javadoc would also demand a tag for each parameter, which Google's style does not.
check_javadoc() {
  local output
  output=$(javadoc "${quick[@]/#/-J}" -J-Duser.language=en -quiet -Xdoclint:all -Xmaxwarns 9999 \
    -cp "$out/jars/*" -sourcepath "$library/src/main/java" -d "$out/javadoc" example.parley 2>&1) ||
    { grep -A2 error <<< "$output" >&2 && return 1; }
  ! grep ' warning: ' <<< "$output" | grep -v -e 'no @param' -e 'no @return' >&2
}

# This follows docs/use/java.md: the jar and its POM go to Maven's local repository, where a project finds them.
install_in() {
  local version
  version=$(sed -n 's|^  <version>\(.*\)</version>|\1|p' "$library/pom.xml")
  library_maven -Dmaven.test.skip package
  cd "$1"
  mkdir -p src/main/java
  cp Main.java src/main/java
  cp "$out/target/parley-client-$version.jar" parley-client.jar
  cp "$library/pom.xml" parley-client.pom
  maven org.apache.maven.plugins:maven-install-plugin:3.2.0:install-file -Dfile=parley-client.jar -DpomFile=parley-client.pom
  cat > pom.xml << END
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>example.shop</groupId>
  <artifactId>shop</artifactId>
  <version>1</version>
  <properties><maven.compiler.release>25</maven.compiler.release></properties>
  <dependencies>$(sed -n '/^<dependency>/,/^<\/dependency>/p' "$root/docs/use/java.md")</dependencies>
</project>
END
  maven org.apache.maven.plugins:maven-compiler-plugin:3.16.0:compile "$copy_jars"
  launcher run "$PWD/target/classes:$PWD/target/dependency/*" Main
}

# The nodes need --redis-port 7403. This run does use the optimizing compiler.
measure_cpu() {
  build adapter
  fetch jedis "$root/tests/python/redis_clients"
  compile cpu "$programs/cpu" "$out/jedis"
  java -cp "$out/classes/cpu:$out/classes/library:$out/jars/*:$out/jedis/*" cpu.Cpu "$1"
}

mkdir -p "$out"
case ${1:-} in
  build) build "${2:-}" ;;
  format) maven -f "$programs" fmt:format ;;
  lint)
    maven -f "$programs" fmt:check checkstyle:check
    build
    check_javadoc
    ;;
  test) library_maven -DargLine="${quick[*]}" -Dparley.nodes="${2:-}" -Dparley.golden="$root/tests/golden" test ;;
  install) install_in "${2:?give the folder with Main.java}" ;;
  cpu) measure_cpu "${2:?give the hosts of the nodes}" ;;
  *)
    echo "usage: $0 build [adapter] | format | lint | test [NODES] | install DIR | cpu NODES" >&2
    exit 2
    ;;
esac
