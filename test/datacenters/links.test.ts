import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { seeded } from '../../src/base/random.ts';
import { linkConfig } from '../../src/datacenters/config.ts';
import { datacentersInput } from '../../src/datacenters/input.ts';
import { readMessage } from '../../src/datacenters/messages.ts';
import { noOutput, type Output, readOutput } from '../../src/datacenters/report.ts';
import { type LinkEvent, startLinks } from '../../src/datacenters/state.ts';
import { stepLinks } from '../../src/datacenters/step.ts';
import { Traffic } from '../../src/datacenters/traffic.ts';
import { linksView } from '../../src/datacenters/views.ts';
import { type LinkEndpoint, VirtualLinks } from '../../src/datacenters/virtual-links.ts';
import { factsOf } from './played-site.ts';

function twoSites(delayMs = 300) {
  const weather = { isCut: false, dials: [] as number[] };
  const network: VirtualLinks = new VirtualLinks({
    sites: ['fra', 'ams'],
    random: seeded(1),
    path: () => ({ isCut: weather.isCut, delayMs, jitterMs: 0, loss: 0 }),
    wallMs: (site, atMs) => atMs + (site === 'ams' ? 86_400_000 : 0),
    observe({ links }, _event, effects) {
      if (links.self.site === 'fra' && effects.some(({ kind }) => kind === 'dial')) weather.dials.push(network.nowMs);
    },
  });
  const say = (keeper: LinkEndpoint, output: Partial<Output> = {}) =>
    network.tell(keeper, { kind: 'output', output: { ...noOutput, ...output } });
  const [fra, ams] = [network.start('fra', 'f1', factsOf()), network.start('ams', 'a2', factsOf())];
  const pass = (ms: number) => network.runTo(network.nowMs + ms);
  say(fra);
  say(ams);
  pass(10_000);
  return {
    ...{ network, weather, fra, ams, say, pass },
    seen: () => datacentersInput(fra.links, network.nowMs).others.ams,
    view: ({ links }: LinkEndpoint) =>
      linksView({ links, traffic: new Traffic(), lost: [], granted: new Map(), nowMs: network.nowMs }),
  };
}

const asking = { requests: { fra: { web: { instances: 4, lease_ms: 20_000 } } } };

describe('a link', () => {
  test.each([20, 1_000])('keeps one connection if both sides dial, with %i ms of delay', (delayMs) => {
    const { fra, ams, seen, pass, weather } = twoSites(delayMs);
    const dials = weather.dials.length;
    pass(600_000);
    expect([...ams.links.connections.values()].map(({ target }) => target)).toEqual(['fra']);
    expect([fra.links.connections.size, weather.dials.length]).toEqual([1, dials]);
    expect(seen()).toMatchObject({ state: 'reachable', rtt_ms: 2 * delayMs });
  });

  test('shows the difference between the clocks, and counts silences', () => {
    const { fra, view, pass, weather } = twoSites();
    for (const isCut of [true, false, true, false]) {
      weather.isCut = isCut;
      pass(60_000);
    }
    expect(view(fra).sites[1]?.link).toMatchObject({ skew_ms: 86_400_000, silences: 2 });
  });

  test('is dialled again after pauses that grow to about 30 s', () => {
    const { weather, pass } = twoSites();
    weather.isCut = true;
    pass(3_600_000);
    const pauses = weather.dials.slice(8).map((atMs, index) => atMs - (weather.dials[index + 7] ?? 0));
    expect(Math.min(...pauses)).toBeGreaterThanOrEqual(15_000);
    expect(Math.max(...pauses)).toBeLessThanOrEqual(46_000);
  });

  test('ends a request with the next report, or after its lease of silence', () => {
    const { ams, say, pass, seen, weather } = twoSites();
    for (const output of [asking, {}, asking]) {
      say(ams, output);
      pass(1_500);
      expect(seen()?.requests).toEqual(output === asking ? asking.requests.fra : {});
    }
    weather.isCut = true;
    pass(17_000);
    expect(seen()).toMatchObject({ state: 'silent', requests: asking.requests.fra });
    pass(3_000);
    expect(seen()?.requests).toEqual({});
  });

  test('renews a lease while the other site has no leader', () => {
    const { network, ams, say, pass, seen } = twoSites();
    say(ams, asking);
    pass(2_000);
    network.stop(ams, true);
    network.start('ams', 'a1', factsOf({ leads: false }));
    pass(600_000);
    expect(seen()).toMatchObject({ state: 'leaderless', requests: asking.requests.fra });
  });

  test('prefers the leader that sees more hosts, and tells the other one', () => {
    const { network, say, pass, seen, view, ams } = twoSites();
    const minority = network.start('ams', 'a1', factsOf({}, 1));
    say(minority, asking);
    pass(30_000);
    expect(seen()).toMatchObject({ nodes: { alive: 3 }, requests: {} });
    expect([view(ams).problems, view(minority).problems]).toEqual([[], [expect.stringContaining('another leader')]]);
  });

  test('keeps the last good report if one is too large, and calls it stale after five minutes without a round', () => {
    const { network, ams, say, pass, seen, view } = twoSites();
    const huge = Object.fromEntries(Array.from({ length: 2_000 }, (_, index) => [`figure${index}`, index]));
    say(ams, { roles: { web: { running: 1 }, huge } });
    pass(10_000);
    expect([seen()?.roles, view(ams).problems]).toEqual([{}, [expect.stringMatching(/largest role is huge$/)]]);
    say(ams);
    pass(300_000);
    network.tell(ams, { kind: 'facts', facts: factsOf() });
    pass(1_000);
    expect(seen()?.stale).toBe(true);
  });
});

describe('the messages of other versions', () => {
  const recorded = readFileSync(join(import.meta.dirname, 'protocol-1.jsonl'), 'utf8')
    .trim()
    .split('\n');

  function receive(messages: readonly object[]) {
    const env = { nowMs: 0, wallMs: 0, random: () => 0.5 };
    const links = startLinks(linkConfig, { site: 'fra', node: 'f1', session: 's', version: '0.2.0' }, factsOf(), env);
    const known = messages.flatMap((each) => readMessage(each) ?? []);
    const events = known.map((message): LinkEvent => ({ kind: 'message', connection: 'c', message }));
    for (const event of [{ kind: 'connected', connection: 'c' } as const, ...events]) stepLinks(links, event, env);
    return datacentersInput(links, 70_000 * Number(messages.length === 1)).others.ams;
  }

  test('those of protocol 1 are understood', () => {
    expect(receive(recorded.map((line) => JSON.parse(line)))).toMatchObject({
      state: 'reachable',
      roles: { web: { running: 10, room: 6 } },
      requests: { batch: { instances: 2 } },
      grants: { web: { instances: 4, data: { entries: ['10.2.0.1:8000'] } } },
    });
  });

  test('unknown fields and kinds are ignored', () => {
    const later = recorded.map((line) =>
      JSON.parse(line.replace('[1,1]', '[1,2]').replace(/"(at|leader)"/g, '"new":[{}],$&')),
    );
    expect(receive([...later, { kind: 'ask' }])).toEqual(receive(recorded.map((line) => JSON.parse(line))));
  });

  test('a site without a common protocol is incompatible, not silent', () => {
    expect(receive([{ ...JSON.parse(recorded[0] ?? ''), protocols: [7, 8] }])?.state).toBe('incompatible');
  });
});

test('mistakes in the output of a scheduler are named with their path, and left out', () => {
  const requests = { ams: { web: { instances: 1.5 }, api: { instances: 2, lease_ms: 5 } } };
  expect(readOutput({ requests, roles: { web: { load: 'high', running: 3 } } })).toEqual({
    output: {
      ...noOutput,
      requests: { ams: { api: { instances: 2, lease_ms: 60_000 } } },
      roles: { web: { running: 3 } },
    },
    problems: [
      'datacenters.requests.ams.web.instances: expected a whole number from 0',
      'datacenters.requests.ams.api.lease_ms: expected 15000 to 3600000',
      'datacenters.roles.web.load: expected a number from 0',
    ],
  });
});
