import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";

test("imports: the modules form no circle, not even with their types", () => {
  const checked = new Set();
  const check = (name, importers) => {
    assert.ok(!importers.includes(name), [...importers, name].join(" imports "));
    if (checked.has(name)) return;
    const source = readFileSync(new URL(`../src/${name}.ts`, import.meta.url), "utf8");
    for (const [, next] of source.matchAll(/"\.\/(.+?)\.js"/g)) check(next, [...importers, name]);
    checked.add(name);
  };
  check("index", []);
});
