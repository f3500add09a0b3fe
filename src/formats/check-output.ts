// Up to version 0.5.0, the problem of a check quotes the output of its command without a mark. The state, events, alerts
// and recordings repeat that text.
import { quoteStart } from '../base/quoted-output.ts';

const unmarked = /((?:the command|the HEALTHCHECK of the image) (?:ended \w+ \w+ \w+|did not end .*?\))): (.*)/s;

/** Marks the output in any text that may contain such a problem. */
export function presentCheckText(stored: string): string {
  if (!stored.includes(': ')) return stored;
  return stored.replace(unmarked, (whole, problem: string, output: string) =>
    whole.startsWith(quoteStart, problem.length) ? whole : `${problem}${quoteStart}${output}»`,
  );
}
