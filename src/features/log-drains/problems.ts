import { declared } from '../../agent/problems/kinds/all.ts';
import type { NodeFacts } from '../../agent/problems/model/facts.ts';
import type { Finding } from '../../agent/problems/model/problem.ts';
import type { Loss } from './api.ts';

/** Nobody can repair a loss, so its problem ends by itself. */
const lossShownMs = 3_600_000;

export function logDrainFindings({
  logDrains = [],
  nowMs,
}: Pick<NodeFacts, 'logDrains' | 'nowMs'>): readonly Finding[] {
  return logDrains.flatMap(({ name, error, loss }) => {
    const findings: Finding[] = [];
    if (error !== null)
      findings.push({
        ...declared('log-drain-failing'),
        subject: name,
        message: `The log drain ${name} fails: ${error}`,
      });
    if (loss !== null && nowMs - loss.atMs < lossShownMs)
      findings.push({ ...declared('log-lines-lost'), subject: name, message: lossText(name, loss) });
    return findings;
  });
}

function lossText(name: string, { lines, gaps, reason }: Loss): string {
  const count = `${gaps > 0 ? 'at least ' : ''}${lines} ${lines === 1 ? 'line' : 'lines'}`;
  const amount = lines === 0 ? 'may have lost lines' : `has lost ${count} so far`;
  return `The log drain ${name} ${amount}. Latest cause: ${reason}`;
}
