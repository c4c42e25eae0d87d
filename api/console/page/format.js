// Numbers as people read them.

export const whole = (n) => Math.round(n).toLocaleString("en");
export const wholeOrDash = (n) => (n ? whole(n) : "–");
export const plural = (n, word) => `${whole(n)} ${word}${n === 1 ? "" : "s"}`;
export const percent = (share) => `${(share * 100).toFixed(share < 0.9995 ? 1 : 0)} %`;
export const perSecond = (n) => (n > 0 && n < 10 ? n.toFixed(1) : whole(n));

export function duration(ms) {
  if (ms < 0) return "never";
  if (ms < 1000) return "< 1 s";
  if (ms < 90e3) return `${Math.round(ms / 1000)} s`;
  if (ms < 90 * 60e3) return `${Math.round(ms / 60e3)} min`;
  if (ms < 48 * 3600e3) return `${Math.round(ms / 3600e3)} h`;
  return `${Math.round(ms / 86400e3)} d`;
}

export function latency(ms) {
  if (ms < 0) return "–";
  if (ms < 0.1) return "< 0.1 ms";
  if (ms < 1000) return `${ms.toFixed(ms < 10 ? 1 : 0)} ms`;
  return `${(ms / 1000).toFixed(1)} s`;
}

export function bytes(n) {
  if (!n) return "–";
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const unit = Math.min(units.length - 1, Math.floor(Math.log2(n) / 10));
  const count = n / 1024 ** unit;
  return `${count.toFixed(unit && count < 100 ? 1 : 0)} ${units[unit]}`;
}

export const freeSpace = (node) =>
  node.capacityBytes && !node.freeBytes ? "full" : bytes(node.freeBytes);
