import type { NodeFacts } from './facts.ts';
import type { Finding } from './problem.ts';

/** Allows for a restart of the receiver, during which data is queued. */
const patienceMs = 15_000;

/** Receivers of metrics that cannot be reached or refuse what they get. */
export function receiverFindings({ receivers }: Pick<NodeFacts, 'receivers'>): readonly Finding[] {
  return receivers.flatMap((receiver): readonly Finding[] => {
    const trouble = troubleOf(receiver);
    if (trouble === null) return [];
    const file = `${receiver.name}.${receiver.kind}.yaml`;
    return [
      {
        kind: 'receiver-failing',
        severity: 'warning',
        subject: file,
        message: `The receiver ${receiver.name} does not accept metrics: ${trouble}`,
        file,
        afterMs: patienceMs,
        advice: 'Check the receiver and its file. What it has missed: GET /v1/sinks',
      },
    ];
  });
}

/** The status of a receiver has further fields, which depend on its protocol. */
function troubleOf(receiver: object): string | null {
  const { rejected, lookupError, receivers } = receiver as {
    readonly rejected?: string | null;
    readonly lookupError?: string | null;
    readonly receivers?: readonly {
      readonly address: string;
      readonly connected: boolean;
      readonly lastError: string | null;
    }[];
  };
  if (typeof rejected === 'string') return rejected;
  if (typeof lookupError === 'string') return lookupError;
  const broken = receivers?.find(({ connected, lastError }) => !connected && lastError !== null);
  return broken === undefined ? null : `${broken.address}: ${broken.lastError}`;
}
