import { expect, it } from 'vitest';
import { clockFindings } from '../../../src/agent/problems/cluster.ts';
import { withCauses } from '../../../src/agent/problems/estranged.ts';
import { tunnelFindings } from '../../../src/agent/problems/tunnels.ts';

const down = (host: string) => ({ kind: 'agent-down', host });
const causes = (findings: readonly object[], facts: object) =>
  withCauses(findings as never, { hostname: 'web1', ...facts }).map(({ kind, host, severity }) => [
    kind,
    host,
    severity,
  ]);
const alone = [{ kind: 'no-leader' }, down('web2'), down('web3')];

it('a host whose key the others refuse blames neither their agents nor the election', () => {
  expect(causes(alone, { otherKeys: { hosts: ['web2', 'web3'], others: 2 } })).toEqual([
    ['key-refused', 'web1', 'critical'],
  ]);
});

it('the others name the one host with another key', () => {
  expect(causes([down('web2'), down('web3')], { otherKeys: { hosts: ['web3'], others: 2 } })).toEqual([
    ['agent-down', 'web2', undefined],
    ['key-refused', 'web3', 'error'],
  ]);
});

it('neither of two hosts takes itself for the removed one', () => {
  expect(causes([down('web2')], { otherKeys: { hosts: ['web2'], others: 1 } })).toEqual([
    ['key-refused', 'web2', 'error'],
  ]);
});

it('a host without its address reports only that', () => {
  expect(causes(alone, { missingAddress: '192.0.2.1' })).toEqual([['address-lost', 'web1', 'critical']]);
});

it.each([
  [5_000, 'warning'],
  [3 * 3_600_000, 'error'],
])('a clock that is %i ms ahead is a %s', (skewMs, severity) => {
  const members = [0, skewMs].map((each, index) => ({ hostname: `web${index + 2}`, liveness: 'alive', skewMs: each }));
  expect(clockFindings({ hostname: 'web1', members } as never)).toMatchObject([{ host: 'web3', severity }]);
});

it('two hosts with one tunnel key are reported', () => {
  const host = (key: string) => ({ address: '192.0.2.1', tunnel: { key } });
  const state = { hosts: { web1: host('a'), web2: host('b'), web4: host('b') } };
  expect(tunnelFindings({ apps: { state } } as never).map(({ kind, host }) => `${kind} ${host}`)).toEqual([
    'tunnel-key-twice web2',
    'tunnel-key-twice web4',
  ]);
});
