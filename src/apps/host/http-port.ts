// Finds the port that speaks HTTP, if a process names several.
import type { AnswerHead, NoAnswer } from './answer-head.ts';
import type { Outcome } from './check-series.ts';

interface Ports {
  readonly port: number;
  readonly otherPorts?: readonly number[] | undefined;
  readonly check: string;
}

/**
 * Null if the first port speaks HTTP. Only an answer in another protocol rules it out. A silent one may belong to a
 * program that is starting, and whose other port is not meant for visitors.
 */
export async function judgePorts<Target extends Ports>(
  target: Target,
  ask: (target: Target) => Promise<AnswerHead | NoAnswer>,
): Promise<Outcome | null> {
  const { port, otherPorts = [], check } = target;
  const askAt = (each: number): ReturnType<typeof ask> =>
    ask({ ...target, port: each, check: check.startsWith('/') ? check : '/' });
  const own = await askAt(port);
  if (!('problem' in own)) return null;
  const answers = await Promise.all(otherPorts.map(askAt));
  const httpPort = otherPorts[answers.findIndex((answer) => !('problem' in answer))];
  const problem = `port ${port} ${own.problem}`;
  if (httpPort === undefined) return { kind: 'failed', problem };
  if (own.code === 'other-protocol') return { kind: 'failed', problem, httpPort };
  return {
    kind: 'failed',
    problem: `${problem}, but ${httpPort} answers in HTTP. If that is the one for visitors, set port: ${httpPort}`,
  };
}
