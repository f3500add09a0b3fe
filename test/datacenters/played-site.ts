import { LinkPort } from '../../src/datacenters/port.ts';
import { noOutput, type Output } from '../../src/datacenters/report.ts';
import { LinkKeeper } from '../../src/datacenters/shell.ts';
import type { OwnFacts } from '../../src/datacenters/state.ts';

export function factsOf(changes: Partial<OwnFacts> = {}, alive = 3): OwnFacts {
  const figures = { leader: 'leading-host', nodes: { known: 3, alive }, cpu: null, memory: null, errors: 0, roles: {} };
  return { leads: true, members: new Set(), figures, expected: [], forgotten: [], ...changes };
}

/** The real links of a site in this process, without an agent. It dials one address. */
export function playedSite(site: string, addr: string, key: Uint8Array) {
  const port = new LinkPort({ host: '127.0.0.1', port: 0, accept: (socket) => socket.destroy(), log() {} });
  port.open([key], 'the played site');
  const keeper = new LinkKeeper({
    self: { site, node: `${site}-1`, version: '0.2.0' },
    facts: factsOf(),
    port,
    onChange() {},
  });
  const say = (output: Partial<Output>): void => keeper.step({ kind: 'output', output: { ...noOutput, ...output } });
  keeper.step({ kind: 'targets', targets: [addr] });
  say({});
  return {
    port,
    say,
    view: () => keeper.view([]),
    isLinked: () => keeper.view([]).sites.some(({ state, figures }) => state === 'reachable' && figures !== null),
    stop() {
      keeper.stop();
      port.close();
    },
  };
}
