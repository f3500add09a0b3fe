// How charts write times.

const minutes = { hour: '2-digit', minute: '2-digit' } as const;
const days = { day: 'numeric', month: 'short' } as const;

/** With its day, unless that is today. */
export function momentText(time: number): string {
  const date = new Date(time);
  const isToday = date.toDateString() === new Date().toDateString();
  return isToday ? date.toLocaleTimeString('en-GB') : date.toLocaleString('en-GB', { ...days, ...minutes });
}

/** A label of an axis whose labels are `distanceMs` apart. */
export function tickText(time: number, distanceMs: number): string {
  const date = new Date(time);
  const isMidnight = distanceMs >= 3_600_000 && date.getHours() + date.getMinutes() === 0;
  if (distanceMs >= 86_400_000 || isMidnight) return date.toLocaleDateString('en-GB', days);
  return date.toLocaleTimeString('en-GB', distanceMs < 60_000 ? {} : minutes);
}

/** What the last value of a range is called. The margin allows for the clock of the browser. */
export function endText({ to }: { readonly to: number }): string {
  return to < Date.now() - 600_000 ? 'last' : 'now';
}
