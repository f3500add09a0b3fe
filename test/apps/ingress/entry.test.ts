import { describe, expect, it } from 'vitest';
import { entryOf } from '../../../src/features/ingress/agent/entry.ts';
import type { Observed } from '../../../src/features/ingress/routers.ts';
import { type AskProbe, blockedAmong } from '../../../src/features/ingress/vrrp-paths.ts';
import type { FloatingStatus } from '../../../src/lithos/floating/api.ts';

const waiting: FloatingStatus = {
  obstacle: null,
  hasHook: false,
  routed: [],
  hookResults: {},
  hasTable: false,
  strangers: {},
};
const takingPart = { ...waiting, hasTable: true };
const lacking = { ...waiting, obstacle: { kind: 'no-keepalived', text: '' } } as const;

function host(number: number, floating: FloatingStatus | null = waiting): Observed {
  const report = floating && {
    readiness: 'ready' as const,
    addresses: [],
    holds: [],
    hasDnsHook: false,
    floating,
    dns: null,
  };
  return {
    hostname: `web${number}`,
    id: `${number}`,
    address: `${number}`,
    port: 80,
    isDrained: false,
    readiness: 'ready',
    report,
  };
}

/** The hosts in `closed` admit only replies. Those in `old` know no test. */
function network(closed: string, old = ''): AskProbe {
  const [sent, received] = [new Set<string>(), new Map<string, number>()];
  return async (_, { own, peer, sends }) => {
    if (old.includes(own)) return null;
    if (sends) sent.add(own + peer);
    if (sends && (!closed.includes(peer) || sent.has(peer + own)))
      received.set(peer + own, (received.get(peer + own) ?? 0) + 1);
    return received.get(own + peer) ?? 0;
  };
}

describe.concurrent('the test of VRRP', () => {
  it('opens no firewall for its own repetition', async () => {
    const ask = network('12');
    for (const routers of [
      [host(1), host(2)],
      [host(2), host(1)],
    ])
      expect(await blockedAmong(ask, routers)).toEqual([{ from: 'web1', to: 'web2' }]);
  });

  it('blames neither an open path nor one to a host that does not answer', async () => {
    expect(await blockedAmong(network('3', '3'), [host(1), host(2), host(3)])).toEqual([]);
  });
});

describe.concurrent('a router', () => {
  const heldBack = { ...waiting, obstacle: { kind: 'no-interface', cause: 'no-vrrp', text: '' } } as const;
  const lost = { ...host(1, null), readiness: 'down' } as const;

  it.each([
    ['enters if it hears the holder', waiting, host(3, takingPart), '', true],
    ['waits if it does not', waiting, host(3, takingPart), '2', 'no-vrrp'],
    ['continues after an upgrade, whatever the paths', takingPart, host(1, takingPart), '12', true],
    ['leaves the address to a lower id', waiting, host(1, heldBack), '12', 'no-vrrp'],
    ['enters before a higher id', waiting, host(3, heldBack), '23', true],
    ['does not wait for a host without keepalived', waiting, host(1, lacking), '12', true],
    ['tests only when it has keepalived', lacking, host(1, takingPart), '', undefined],
    ['waits for a serving router that may not know it', waiting, host(1, null), '', 'unannounced'],
    ['does not wait for a lost one', waiting, lost, '', true],
  ] as const)('%s', async (_, status, other, closed, expected) => {
    const entry = await entryOf({
      own: host(2),
      status,
      others: async () => [other],
      isKnown: false,
      ask: network(closed),
    });
    expect(entry.mayEnter || entry.obstacle?.cause).toBe(expected);
  });

  it('that is older than the address does not wait for a silent agent', async () => {
    const others = async () => [host(1, null)];
    expect(await entryOf({ own: host(2), status: waiting, others, isKnown: true, ask: network('') })).toEqual({
      mayEnter: true,
    });
  });
});
