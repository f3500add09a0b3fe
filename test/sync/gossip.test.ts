import { expect, it, onTestFinished } from 'vitest';
import type { Cluster } from '../../src/cluster/shell.ts';
import { idOf, testNodes } from '../cluster/nodes.ts';
import { eventually } from './nodes.ts';

it('a gossip record keeps its optional fields when another node relays it', async () => {
  const nodes = testNodes();
  onTestFinished(() => nodes.stop());
  const fields = { hasRemote: true, sync: '20be0123456789ab', trouble: 'schedule-lost' } as const;
  const knows = (node: Cluster, more = {}) =>
    eventually(() => expect(node.members().find(({ id }) => id === idOf(2))).toMatchObject({ ...fields, ...more }));
  const relay = await nodes.start(1, { gossip: { suspicionMult: 100 } });
  const origin = await nodes.start(2, { join: [relay.self.addr] });
  origin.announceRemote(true);
  origin.announceSync(fields.sync);
  origin.announce({ schedule: null, errors: 0, trouble: fields.trouble });
  await knows(relay);
  await origin.stop();
  await knows(await nodes.start(3, { join: [relay.self.addr] }), { lastReportDirect: null });
});
