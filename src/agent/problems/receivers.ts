import type { SinkStatus } from '../../cantal/sinks/sinks.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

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

function troubleOf(receiver: SinkStatus): string | null {
  if ('rejected' in receiver) return receiver.rejected;
  if (receiver.lookupError !== null) return receiver.lookupError;
  const broken = receiver.receivers.find(({ connected, lastError }) => !connected && lastError !== null);
  return broken === undefined ? null : `${broken.address}: ${broken.lastError}`;
}
