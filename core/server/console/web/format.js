// Numbers with units, and local times. Each function gives a dash for null.
// They do without Intl, whose first use would delay the first page by tens of milliseconds.

/** @typedef {number | bigint | null | undefined} Amount */

const NONE = "–";
/** @type {[string, number][]} */
const TIME_UNITS = [["d", 86_400_000], ["h", 3_600_000], ["min", 60_000], ["s", 1000]];

/** @param {(value: number) => string} write @returns {(value: Amount) => string} */
const orNone = (write) => (value) => (value == null || Number.isNaN(value) ? NONE : write(Number(value)));

/** @param {number} value */
const pad = (value, digits = 2) => String(value).padStart(digits, "0");

/**
 * 1,234,567
 * @param {Amount} value
 */
export function count(value) {
  if (value == null) return NONE;
  return String(typeof value === "bigint" ? value : Math.round(value)).replace(/\B(?=(\d{3})+$)/g, ",");
}

/** 1.23M */
export const compact = orNone((value) => {
  const units = ["", "K", "M", "B", "T"];
  let unit = 0;
  for (; Math.abs(value) >= 999.5 && unit < units.length - 1; unit++) value /= 1000;
  return `${Number(Math.abs(value) < 10 ? value.toFixed(2) : value.toPrecision(3))}${units[unit]}`;
});

/**
 * 3 records
 * @param {Amount} value @param {string} one
 */
export const plural = (value, one, many = `${one}s`) => `${count(value)} ${Number(value) === 1 ? one : many}`;

/** 1.5 MiB */
export const bytes = orNone((value) => {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let unit = 0;
  for (; Math.abs(value) >= 1023.5 && unit < units.length - 1; unit++) value /= 1024;
  return `${Number(value.toFixed(unit === 0 || Math.abs(value) >= 100 ? 0 : 1))} ${units[unit]}`;
});

/** 1.2K/s */
export const rate = orNone((value) => `${compact(value)}/s`);

/** 1.5 MiB/s */
export const byteRate = orNone((value) => `${bytes(value)}/s`);

/** 12.5 %, from a fraction */
export const percent = orNone((value) => `${Number((100 * value).toFixed(1))} %`);

/** 250 ms, 1.5 s, 2 h 5 min, from milliseconds */
export const duration = orNone((ms) => {
  const sign = ms < 0 ? "-" : "";
  const size = Math.abs(ms);
  if (size === 0) return "0 s";
  if (size < 1000) return `${sign}${Number(size.toFixed(size < 10 ? 2 : 0))} ms`;
  if (size < 10_000) return `${sign}${Number((size / 1000).toFixed(1))} s`;
  const parts = TIME_UNITS.map(([unit, unitMs], index) =>
    ({ unit, amount: Math.floor((index === 0 ? size : size % TIME_UNITS[index - 1][1]) / unitMs) }));
  const first = parts.findIndex(({ amount }) => amount > 0);
  return sign + parts.slice(first, first + 2).filter(({ amount }) => amount > 0)
    .map(({ unit, amount }) => `${count(amount)} ${unit}`).join(" ");
});

/** 14:05:09 */
export const clock = orNone((ms) => {
  const date = new Date(ms);
  return `${pad(date.getHours())}:${pad(date.getMinutes())}:${pad(date.getSeconds())}`;
});

/**
 * 2026-01-31 14:05:09. A number that is not a possible time stays a number.
 * @param {Amount} ms
 */
export function time(ms) {
  if (ms == null) return NONE;
  const date = new Date(Number(ms));
  if (Number.isNaN(date.getTime())) return String(ms);
  return `${date.getFullYear()}-${pad(date.getMonth() + 1)}-${pad(date.getDate())} ${clock(ms)}`;
}

/** 3 min ago, in 2 h */
export const ago = orNone((ms) => {
  const age = Date.now() - ms;
  const [unit, unitMs] = TIME_UNITS.find(([, size]) => Math.abs(age) >= size) ?? ["", 0];
  if (Math.abs(age) < 5000) return "just now";
  const text = `${count(Math.floor(Math.abs(age) / unitMs))} ${unit}`;
  return age > 0 ? `${text} ago` : `in ${text}`;
});
