#!/usr/bin/env bash
# Fetches Jedis, Lettuce and go-redis, and builds their programs into build/redis_clients/.
set -eu
cd "$(dirname "${BASH_SOURCE[0]}")"
out=$(realpath -m ../../../build/redis_clients)
if ! cmp -s pom.xml "$out/pom.xml"; then
  rm -rf "$out"
  mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies \
    -DoutputDirectory="$out" -DmarkersDirectory="$out"
  cp pom.xml "$out/"
fi
javac --release 25 -cp "$out/*" -d "$out" Writers.java
CGO_ENABLED=0 GOWORK=off go build -buildvcs=false -o "$out/go-redis" .
