import type { Stops } from '../../agent/daemon.ts';
import type { RecordStore } from '../../agent/records/store.ts';
import { drillRecord } from '../../apps/model/records.ts';
import type { JsonObject } from '../../base/json.ts';
import { version } from '../../base/version.ts';
import type { Remote } from '../../cantal/remote/remote.ts';
import type { Cluster } from '../../cluster/shell.ts';
import type { DatacentersView } from '../../datacenters/api.ts';
import { type DirectAccess, LinkPort } from '../../datacenters/port.ts';
import { relay, relayedStream } from '../../datacenters/relay.ts';
import { keeperOf, LinkKeeper } from '../../datacenters/shell.ts';
import { targetResolver } from '../../datacenters/targets.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import type { PeerConnector } from '../../http/peers/peer-connector.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import type { PeerStream } from '../../http/peers/peer-streams.ts';
import type { OwnMetric } from '../../native/scanner.ts';
import type { Datacenters } from '../../verwalter/ports.ts';
import { openToAll } from '../access/secret-files.ts';
import { linkMetrics } from './agent/metrics.ts';
import { OwnSite } from './agent/own-facts.ts';
import { type LinkOptions, linkPortOf, optionSettings, storedSettings } from './agent/settings.ts';
import { usageEveryMs } from './agent/usage.ts';
import { datacentersContract as contract } from './contract.ts';
import { linkRecord, unlinked } from './records.ts';

export interface DatacenterSources {
  readonly options: LinkOptions;
  readonly cluster: Cluster;
  readonly remote: Pick<Remote, 'queryByHost'>;
  readonly records: Pick<RecordStore, 'get' | 'onChange'>;
  readonly http: Pick<PeerClient, 'getJson'>;
  readonly connector: PeerConnector | undefined;
  /** The cluster keys. */
  readonly keys: readonly Uint8Array[];
}

export interface DatacenterPart extends Datacenters {
  name(): string | null;
  serve(verwalter: OwnSite['verwalter']): void;
  /** Sets the source of the errors that other sites are told. */
  reportProblems(problems: OwnSite['problems']): void;
  reportDns(dns: OwnSite['dns']): void;
  /** Lists no site unless this node keeps the links. */
  ownView(): DatacentersView;
  /** Asks the node that keeps the links. */
  view(): Promise<DatacentersView>;
  metrics(): readonly OwnMetric[];
  readonly peerStream: PeerStream;
  readonly direct: DirectAccess;
  /** Reads the key file again. */
  reload(): void;
}

const askMs = 700;
const maxViewBytes = 4 * 1024 * 1024;
const factsEveryMs = 5_000;

/** Links this site to others while it has a name. Throws if the options are invalid. */
export function startDatacenters(sources: DatacenterSources, { stops, warn }: Stops): DatacenterPart {
  const { options, cluster, records, keys, connector } = sources;
  const site = new OwnSite(cluster);
  const resolve = targetResolver();
  let byOptions = optionSettings(options);
  let stored = unlinked;
  let settings = byOptions;
  let keeper: LinkKeeper | null = null;
  /** Null: this node, or nobody. */
  let keeperAddr: string | null = null;
  let targetProblems: readonly string[] = [];
  const unsafe = options.datacenterKeyFile === undefined ? null : openToAll(options.datacenterKeyFile);
  if (unsafe !== null) warn(unsafe);

  const port = new LinkPort({
    host: options.host,
    port: linkPortOf(options),
    log: warn,
    accept: (socket) => (keeperAddr === null ? accept(socket) : relay(socket, { addr: keeperAddr, keys, connector })),
  });

  function accept(stream: Parameters<LinkKeeper['accept']>[0]): void {
    if (keeper === null) stream.destroy();
    else keeper.accept(stream);
  }

  function configure(): void {
    stored = linkRecord.get(records) ?? unlinked;
    // Other sites would take a drill for its original.
    settings = drillRecord.get(records) ? null : (byOptions ?? storedSettings(stored));
    cluster.setDatacenter(settings?.name ?? null);
    if (settings === null) port.close();
    else port.open(settings.keys, settings.keySource);
    chooseKeeper();
    findTargets();
  }

  function chooseKeeper(): void {
    if (keeper !== null && keeper.links.self.site !== settings?.name) stopKeeper();
    if (settings === null) return;
    const { id: node } = cluster.self;
    const leadership = cluster.leadership();
    const leads = leadership.role === 'leader';
    const leaderId = leadership.role === 'follower' ? leadership.leaderId : leads ? node : null;
    const members = cluster.members();
    const living = members.filter(({ liveness }) => liveness === 'alive');
    const keeperId = keeperOf(leaderId, [node, ...living.map(({ id }) => id)]);
    keeperAddr = members.find(({ id }) => id === keeperId)?.addr ?? null;
    if (keeperId !== node) stopKeeper();
    else if (keeper === null) {
      const onChange = (): void => site.verwalter?.hurry('datacenters');
      const self = { site: settings.name, node, version };
      keeper = new LinkKeeper({ self, facts: site.facts(stored.forgotten), port, onChange });
      findTargets();
    } else if (keeper.links.facts.leads !== leads) tellFacts();
  }

  function stopKeeper(): void {
    keeper?.stop();
    keeper = null;
  }

  function tellFacts(): void {
    keeper?.step({ kind: 'facts', facts: site.facts(stored.forgotten) });
  }

  function findTargets(): void {
    const [asking, wanted] = [keeper, settings];
    if (asking === null || wanted === null) return;
    void resolve(wanted.targets).then(({ addrs, problems }) => {
      if (JSON.stringify(settings?.targets) !== JSON.stringify(wanted.targets)) return;
      targetProblems = problems;
      asking.step({ kind: 'targets', targets: addrs });
    });
  }

  function measure(): void {
    if (keeper === null || keeper.links.sites.size === 0) return;
    site.measure(sources.remote).catch((error: Error) => warn(`datacenters: CPU and memory: ${error.message}`));
  }

  function ownView(): DatacentersView {
    const { sites = [], deals = [], problems = [] } = keeper?.view(site.lost()) ?? {};
    const own = [...(keeper === null ? [] : targetProblems), ...(port.problem === null ? [] : [port.problem])];
    return { self: settings?.name ?? null, sites, deals, problems: [...problems, ...own], refused: port.refused };
  }

  const timers = [
    setInterval(tellFacts, factsEveryMs).unref(),
    setInterval(() => {
      configure();
      measure();
    }, usageEveryMs).unref(),
  ];
  const subscriptions = [cluster.onChange(chooseKeeper), records.onChange(configure)];
  stops.push(() => {
    for (const timer of timers) clearInterval(timer);
    for (const end of subscriptions) end();
    stopKeeper();
    port.close();
  });
  configure();

  return {
    name: () => settings?.name ?? null,
    serve(verwalter) {
      site.verwalter = verwalter;
    },
    reportProblems(problems) {
      site.problems = problems;
    },
    reportDns(dns) {
      site.dns = dns;
    },
    input() {
      chooseKeeper();
      tellFacts();
      return keeper?.input() as JsonObject | undefined;
    },
    publish(output) {
      tellFacts();
      keeper?.step({ kind: 'output', output });
    },
    ownView,
    async view() {
      const own = ownView();
      if (settings === null || keeperAddr === null) return own;
      try {
        const request = { addr: keeperAddr, timeoutMs: askMs, maxBytes: maxViewBytes };
        return await askPeer(sources.http, contract, 'GET /v1/peer/datacenters', request);
      } catch (error) {
        const problem = `the host that keeps the links does not answer: ${(error as Error).message}`;
        return { ...own, problems: [problem, ...own.problems] };
      }
    },
    metrics: () => (keeper === null ? [] : linkMetrics(keeper)),
    peerStream: relayedStream(accept),
    direct: {
      admit: (guests) => port.admit(guests),
      addressesOf: (name) =>
        [name, null].flatMap((wanted) =>
          [...(keeper?.links.targets ?? [])].flatMap(([addr, { site }]) => (site === wanted ? addr : [])),
        ),
      dial: (addr, key) => port.dialAsGuest(addr, key),
    },
    reload() {
      try {
        byOptions = optionSettings(options);
      } catch (error) {
        warn(`${(error as Error).message}; the previous keys stay in use`);
      }
      configure();
    },
  };
}
