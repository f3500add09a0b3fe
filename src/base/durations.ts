// How messages and pages show a duration. The files of config formats write their own syntax.

const secondsPer = { d: 86_400, h: 3600, min: 60 } as const;

/** The largest part that is not zero, and the next one. */
function largestParts(seconds: number): readonly (readonly [count: number, unit: string])[] {
  const parts = [
    [Math.floor(seconds / secondsPer.d), 'd'],
    [Math.floor((seconds % secondsPer.d) / secondsPer.h), 'h'],
    [Math.floor((seconds % secondsPer.h) / secondsPer.min), 'min'],
    [seconds % secondsPer.min, 's'],
  ] as const;
  return parts.slice(parts.findIndex(([count]) => count > 0)).slice(0, 2);
}

/** The two largest parts, as `2 h 5 min`; below a minute `12 s`. */
export function formatDuration(ms: number): string {
  const shown = largestParts(Math.max(0, Math.round(ms / 1000))).filter(([count], index) => index === 0 || count > 0);
  return shown.map((part) => part.join(' ')).join(' ');
}

/** For a value that ticks on a page, and should keep its width: `4 min 05 s`. */
export function tickingDuration(ms: number): string {
  return largestParts(Math.floor(Math.max(0, ms) / 1000))
    .map(([count, unit], index) => `${String(count).padStart(index === 0 || unit === 'h' ? 1 : 2, '0')} ${unit}`)
    .join(' ');
}

/** One unit, for ages in lists: `90 s`, `3 days`. */
export function roughDuration(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 120) return `${minutes} min`;
  const hours = Math.round(minutes / 60);
  return hours < 48 ? `${hours} h` : `${Math.round(hours / 24)} days`;
}

/** For a forecast in a sentence: `20 minutes`. */
export function durationInWords(ms: number): string {
  const minutes = Math.max(1, Math.round(ms / 60_000));
  if (minutes < 90) return minutes === 1 ? '1 minute' : `${minutes} minutes`;
  return `${Math.round(minutes / 60)} hours`;
}

/** How long a step has taken: `1.5 s`. */
export function formatSeconds(ms: number): string {
  return `${(Math.round(ms / 100) / 10).toFixed(1)} s`;
}

export function agoText(atMs: number, nowMs: number): string {
  return `${formatDuration(nowMs - atMs)} ago`;
}
