import type { NodeFacts } from './facts.ts';
import { declared } from './kinds/all.ts';
import type { Finding } from './problem.ts';

/** Receivers of metrics that cannot be reached or refuse what they get. */
export function receiverFindings({ receivers }: Pick<NodeFacts, 'receivers'>): readonly Finding[] {
  return receivers.flatMap((receiver): readonly Finding[] => {
    const trouble = troubleOf(receiver);
    if (trouble === null) return [];
    const file = `${receiver.name}.${receiver.kind}.yaml`;
    return [
      {
        ...declared('receiver-failing'),
        subject: file,
        message: `The receiver ${receiver.name} does not accept metrics: ${trouble}`,
        file,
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
