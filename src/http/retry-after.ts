/** Reads the header Retry-After (RFC 9110, section 10.2.3), which has seconds or a date. Null: missing or invalid. */
export function retryAfterMs(header: string | null | undefined, nowMs = Date.now()): number | null {
  const text = header ?? '';
  // The oldest of the three formats of a date names no time zone.
  const date = /\d \d{4}$/.test(text) ? `${text} GMT` : text;
  const waitMs = /^\d{1,9}$/.test(text) ? Number(text) * 1000 : Date.parse(date) - nowMs;
  return Number.isNaN(waitMs) ? null : Math.max(0, waitMs);
}
