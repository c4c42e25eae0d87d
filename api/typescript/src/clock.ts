// The clock and timers. They are taken when the module loads, since a program's tests may fake them.
import { performance } from "node:perf_hooks";
import timers from "node:timers";

export const { setTimeout, clearTimeout, setImmediate } = timers;

export const now: () => number = performance.now.bind(performance);
