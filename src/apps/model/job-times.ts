// The field `at` of a job in a release. stellwerk/cron reads the same form.

export function jobTimesText(at: string, timezone: string | null): string {
  return timezone === null ? at : `CRON_TZ=${timezone} ${at}`;
}

export function jobTimesOf(text: string): { readonly at: string; readonly timezone?: string } {
  const [, timezone, at = text] = /^CRON_TZ=(\S+) (.*)$/.exec(text) ?? [];
  return timezone === undefined ? { at } : { at, timezone };
}
