import type { Settled } from './action-tracker.ts';

/** Keeps the log readable. The recording of the round has the full text. */
const maxText = 500;

function short(value: unknown): string {
  const text = JSON.stringify(value) ?? 'null';
  return text.length <= maxText ? text : `${text.slice(0, maxText)}…`;
}

/** "action 1000 by alice (10.0.0.7): {"button":…} → 200 {"ok":true}", for the log of changes. */
export function settledText({ id, value, sender, status, answer }: Settled): string {
  const said = answer === null || answer === undefined ? '' : ` ${short(answer)}`;
  return `action ${id} by ${sender.principal} (${sender.address}): ${short(value)} → ${status}${said}`;
}
