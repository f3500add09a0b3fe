// Computes the packet filter of the door network. `nft list table ip lithos` prints the result.
import { groupBy } from '../../base/group-by.ts';
import type { NumberRange } from '../../config/ids.ts';
import { acceptQueries, resolverChains, translateQueries } from '../dns/rules.ts';
import type { NameServer } from '../dns/servers.ts';
import type { Chain, Ruleset } from '../netlink/nft-table.ts';
import type { Rule, Term } from '../netlink/nft-terms.ts';
import { type Broken, canServe, nothingBroken, withoutBroken } from '../paths/reach.ts';
import { countUse, sleeperAddresses, usedSet, waitChains } from '../sleep/rules.ts';
import { type Door, type DoorTable, doorAddress, fallbackAddresses, readinessAddress } from './api.ts';
import type { Uplink } from './forwarding.ts';
import { type Behind, laneRules } from './lanes.ts';
import type { Lease } from './lease.ts';
import { clampChains, type PacketSizes, usualSizes } from './mtu.ts';
import type { HostsEntry } from './names.ts';
import {
  closedNetworks,
  containerNetwork,
  gatewayAddresses,
  gatewayInterface,
  gatewayNetwork,
  routerNetwork,
} from './networks.ts';
import { portText } from './ports.ts';
import { listChain, noReuse, type Reuse } from './reuse.ts';
import { forwardPublished, passedOn, routeChains, toPort } from './route-chains.ts';
import { allHosts, doorTargets, liveHosts, noRoutes, type Routes, remoteTargets, type Target } from './routes.ts';
import {
  accept,
  anyDoor,
  asked,
  askedPort,
  destination,
  drop,
  established,
  fromContainer,
  fromInitiator,
  gone,
  goto,
  inTurn,
  source,
  tcp,
  toContainer,
  toThisHost,
  translated,
  udp,
} from './rules.ts';
import { gotoSiblings, type Siblings, siblingChains, siblingSources } from './siblings.ts';
import { asThisHost, type HostWay, hostWays, refuseFromTunnel, tunnelChains } from './tunnel-rules.ts';

export interface RulesetInput {
  readonly table: DoorTable | null;
  readonly leases: readonly Lease[];
  /** By the path of a resolv.conf. */
  readonly resolvers: ReadonlyMap<string, readonly string[]>;
  readonly uplinks: readonly Uplink[];
  /** The names that each container may use. */
  readonly names?: ReadonlyMap<string, readonly HostsEntry[]>;
  readonly nameServers?: readonly NameServer[];
  readonly routes?: Routes;
  readonly siblings?: Siblings;
  readonly sizes?: PacketSizes;
  readonly broken?: Broken;
  /** For the new connections of containers that have too many. */
  readonly refusals?: readonly Rule[];
}

export const refusedSet = { name: 'refused', size: 4096, timeoutMs: 3_600_000 } as const;

/**
 * The source ports of UDP to other hosts. If a container could send from the number of a side door, the answers of its
 * own process on another host could enter that door.
 */
const udpSourcePorts = { first: 32_768, last: 65_535 } as const;

/** With `reuse`, the chains of unchanged doors, names and containers are those of the previous ruleset. */
export function rulesetOf(input: RulesetInput, reuse = noReuse): Ruleset {
  const {
    table,
    resolvers,
    uplinks,
    routes = noRoutes,
    nameServers = [],
    broken = nothingBroken,
    siblings = new Map(),
  } = input;
  const leases = input.leases.filter(({ isAlive }) => isAlive);
  const hosts = liveHosts(table);
  const doors = doorsOf(input);
  const ways = hostWays(table);
  const sleepers = sleeperAddresses(input.leases);
  const behind = behindDoors(doors, input.leases, new Set(hosts), broken).map((each) =>
    reuse(`door-${each.door.port}`, [each, ways], () => {
      const { destinations, sources } = laneRules(each, ways);
      return { chain: doorChain(each, destinations), sources };
    }),
  );
  return {
    counts: refusedSet,
    destinationCounts: usedSet,
    sets: {
      sleepers,
      hosts: allHosts(table),
      callers: table?.hosts ?? [],
      alive: [...gatewayAddresses, ...hosts, ...[...leases, ...nameServers].map(({ address }) => address)],
    },
    chains: [
      ...translationChains(
        leases,
        ways,
        routes,
        [...siblingSources(siblings, ways), ...behind.flatMap(({ sources }) => sources)],
        reuse,
      ),
      ...behind.map(({ chain }) => chain),
      ...doorLists(doors, routes, reuse),
      ...waitChains(input.leases),
      ...routeChains(routes, reuse),
      ...siblingChains(siblings, leases, reuse),
      ...resolverChains(leases, nameServers, resolvers),
      ...filterChains(ways, uplinks, routes, refuseFromTunnel(table), countUse(sleepers)),
      {
        name: 'readiness',
        rules: canServe(table, input.leases, broken) ? [] : [[goto('refuse')]],
      },
      ...tunnelChains(table),
      ...clampChains(input.sizes ?? usualSizes),
      ...isolationChains(leases, doors, input, reuse),
    ],
  };
}

/** A door that only a process config names works too. The table decides which sandbox a port belongs to. */
function doorsOf({ table, leases }: RulesetInput): readonly Door[] {
  const doors = new Map(table?.doors.map((door) => [door.port, door]));
  for (const { sandbox, wish } of leases) {
    const port = wish.door?.port;
    if (port !== undefined && !doors.has(port)) doors.set(port, { port, sandbox, name: '', remote: {} });
  }
  return [...doors.values()];
}

function toDoorOfHost(ways: readonly HostWay[], chain: string): readonly Rule[] {
  return ways.flatMap(({ inward }) => [tcp, udp].map((each) => [each, anyDoor, ...inward, goto(chain)]));
}

function translationChains(
  leases: readonly Lease[],
  ways: readonly HostWay[],
  { published }: Routes,
  laneSources: readonly Rule[],
  reuse: Reuse,
): readonly Chain[] {
  const toDoor = [destination(gatewayNetwork), tcp, anyDoor, goto('doors')];
  const leaves: Rule = [source(containerNetwork), { kind: 'destination', within: containerNetwork, not: true }];
  const masquerade: Term = { kind: 'masquerade' };
  const toHost = (match: Rule, ports?: NumberRange): readonly Rule[] =>
    ways.map((way) => [...match, ...asThisHost(way, ports)]);
  const notTo = (within: string): Term => ({ kind: 'destination', within, not: true });
  const toPublished: readonly Rule[] =
    published.length === 0 ? [] : [[toThisHost, notTo('127.0.0.0/8'), notTo(containerNetwork), goto('published')]];
  return [
    {
      name: 'nat-prerouting',
      hook: { type: 'nat', at: 'prerouting', priority: -101 },
      rules: [
        [fromContainer, ...toDoor],
        ...translateQueries,
        [fromContainer, destination(containerNetwork), goto('to-siblings')],
        ...toDoorOfHost(ways, 'doors'),
        ...toPublished,
      ],
    },
    {
      name: 'nat-output',
      hook: { type: 'nat', at: 'output', priority: -101 },
      rules: [[destination(routerNetwork), tcp, anyDoor, goto('doors')], ...toPublished],
    },
    {
      name: 'nat-input',
      hook: { type: 'nat', at: 'input', priority: 99 },
      // A resolver on loopback usually answers only clients on loopback.
      rules: [[fromContainer, translated, destination('127.0.0.0/8'), { kind: 'snat', address: '127.0.0.1' }]],
    },
    {
      name: 'nat-postrouting',
      hook: { type: 'nat', at: 'postrouting', priority: 99 },
      rules: [
        ...laneSources,
        ...toHost([...leaves, udp], udpSourcePorts),
        ...toHost(leaves),
        ...published.flatMap((route) => toHost(passedOn(route), route.protocol === 'udp' ? udpSourcePorts : undefined)),
        [...leaves, masquerade],
        [fromContainer, goto('hairpin')],
      ],
    },
    // A door can lead an instance to itself, and it would discard packets that come from its own address.
    listChain(
      'hairpin',
      leases.map(({ address }) => address),
      (address) => [source(address), destination(address), masquerade],
      reuse,
    ),
  ];
}

function behindDoors(
  doors: readonly Door[],
  all: readonly Lease[],
  hosts: ReadonlySet<string>,
  broken: Broken,
): readonly Behind[] {
  const byDoor = groupBy(all, ({ sandbox, wish }) => `${sandbox} ${wish.door?.port}`);
  return doors.map((door) => {
    const own = byDoor.get(`${door.sandbox} ${door.port}`) ?? [];
    const leases = own.map((lease) => ({
      ...lease,
      isOpen: (lease.isOpen && lease.isAlive) || lease.hold !== undefined,
    }));
    const local = leases.flatMap(doorTargets);
    return { door, leases, ...withoutBroken({ local, remote: remoteTargets(door.remote, door.port, hosts) }, broken) };
  });
}

function doorChain({ door, leases, local, remote }: Behind, destinations: readonly Rule[]): Chain {
  const [second, third] = fallbacks(local, remote);
  return {
    name: `door-${door.port}`,
    rules: [
      ...inTurn([destination(doorAddress), tcp], [...local, ...remote]),
      ...inTurn([destination(fallbackAddresses[0]), tcp], second),
      ...inTurn([destination(fallbackAddresses[1]), tcp], third),
      ...destinations,
      ...inTurn([source('@hosts'), tcp], leases.flatMap(doorTargets)),
    ],
  };
}

function doorLists(doors: readonly Door[], { sideDoors }: Routes, reuse: Reuse): readonly Chain[] {
  const ports = doors.map(({ port }) => port);
  return reuse('doors', [ports, sideDoors.map(portText)], () => [
    {
      name: 'doors',
      rules: [
        ...ports.map((port) => [tcp, askedPort(port), goto(`door-${port}`)]),
        [source('@hosts'), goto('side-doors')],
      ],
    },
    // Otherwise a program of the host that listens on this port would get the connections of a shut door.
    {
      name: 'shut',
      rules: [
        ...ports.map((port) => [tcp, askedPort(port), goto('refuse')]),
        ...sideDoors.map((each) => [...toPort(each), goto('refuse')]),
      ],
    },
  ]);
}

/**
 * Two groups without a common target, unless there is only one. A second can pass between the attempts of a request, and
 * an instance can start here meanwhile. So the third attempt goes to the same hosts with and without a local instance.
 */
function fallbacks(local: readonly Target[], remote: readonly Target[]): [readonly Target[], readonly Target[]] {
  const all = remote.length > 0 ? remote.toSorted((a, b) => (a.address < b.address ? -1 : 1)) : local;
  const half = Math.ceil(all.length / 2);
  const [second, third] = all.length < 2 ? [all, all] : [all.slice(0, half), all.slice(half)];
  return [local.length > 0 && remote.length > 0 ? local : second, third];
}

function filterChains(
  ways: readonly HostWay[],
  uplinks: readonly Uplink[],
  routes: Routes,
  fromTunnel: readonly Rule[],
  counting: readonly Rule[],
): readonly Chain[] {
  const refuse = goto('refuse');
  // Also covers a new connection that inherits the tracking entry of an earlier attempt from the same port.
  const toGoneTarget: Rule = [asked(routerNetwork), tcp, anyDoor, fromInitiator, gone, refuse];
  const toGoneContainer: Rule = [destination(containerNetwork), gone, refuse];
  return [
    {
      name: 'filter-input',
      hook: { type: 'filter', at: 'input', priority: -1 },
      rules: [
        [established, accept],
        [fromContainer, goto('containers')],
        [destination(containerNetwork), { kind: 'from', name: 'lo', not: true }, refuse],
        [tcp, anyDoor, destination(gatewayNetwork), goto('shut')],
        ...toDoorOfHost(ways, 'shut'),
        ...fromTunnel,
      ],
    },
    {
      name: 'filter-output',
      hook: { type: 'filter', at: 'output', priority: -1 },
      rules: [...counting, toGoneTarget, toGoneContainer, [destination(readinessAddress), goto('readiness')]],
    },
    {
      name: 'filter-forward',
      hook: { type: 'filter', at: 'forward', priority: -1 },
      rules: [
        ...counting,
        toGoneTarget,
        toGoneContainer,
        [asked(containerNetwork), { kind: 'asked', within: gatewayNetwork, not: true }, fromInitiator, gone, refuse],
        [{ kind: 'to', name: gatewayInterface }, refuse],
        [fromContainer, established, accept],
        [toContainer, established, accept],
        [fromContainer, goto('containers')],
        [toContainer, translated, accept],
        [toContainer, refuse],
        ...forwardPublished(routes),
        // The answers from other hosts, and the connections of a port that is no longer published.
        [translated, established, accept],
        ...fromTunnel,
        // With br_netfilter, frames within a bridge pass this hook too.
        ...uplinks.map(
          ({ name, isBridge }): Rule =>
            isBridge ? [{ kind: 'from', name }, { kind: 'to', name, not: true }, drop] : [{ kind: 'from', name }, drop],
        ),
      ],
    },
    { name: 'refuse', rules: [[tcp, { kind: 'reset' }], [{ kind: 'unreachable' }]] },
  ];
}

/** Decide on the connections that containers open. */
function isolationChains(
  leases: readonly Lease[],
  doors: readonly Door[],
  { names, refusals = [] }: RulesetInput,
  reuse: Reuse,
): readonly Chain[] {
  const bySandbox = groupBy(doors, ({ sandbox }) => sandbox);
  const byName = groupBy(doors, ({ sandbox, name }) => `${sandbox}/${name}`);
  const chainOf = ({ name, link, sandbox, wish }: Lease): Chain => {
    const others = wish.doors.flatMap((each) => (wish.ports?.[each] ? [] : (byName.get(each) ?? [])));
    const reached = [...(bySandbox.get(sandbox) ?? []), ...others];
    const ports = [...new Set(reached.map(({ port }) => port))];
    const addresses = [...new Map(names?.get(name)?.map((entry) => [entry.address, entry.ports]))];
    return reuse(link, [sandbox, wish, ports, addresses], () => ({
      name: link,
      rules: permissions({ sandbox, wish }, ports, addresses),
    }));
  };
  const forbid = goto('forbid');
  const count: Term = { kind: 'count', set: refusedSet.name };
  return [
    reuse('containers', [refusals, leases.map(({ link, address }) => `${link} ${address}`)], () => ({
      name: 'containers',
      rules: [
        // Invalid packets are not translated, and their receiver could answer by resetting a valid connection.
        [{ kind: 'invalid' }, drop],
        [tcp, { kind: 'not-syn' }, goto('refuse')],
        ...refusals,
        ...acceptQueries,
        // The other host would see this host as the source and open any door.
        ...[tcp, udp].map((each) => [asked('@hosts'), each, anyDoor, forbid]),
        ...leases.map(({ link, address }): Rule => [{ kind: 'from', name: link }, source(address), goto(link)]),
        [goto('refuse')],
      ],
    })),
    ...leases.map(chainOf),
    { name: 'enter', rules: [[translated, accept], [goto('refuse')]] },
    {
      name: 'internet',
      rules: [[toThisHost, forbid], ...['@hosts', ...closedNetworks].map((each) => [destination(each), forbid])],
    },
    { name: 'forbid', rules: [[tcp, count], [udp, count], [goto('refuse')]] },
  ];
}

function enterName(address: string, ports: HostsEntry['ports']): readonly Rule[] {
  if (ports === undefined) return [[asked(address), goto('enter')]];
  return ports.flatMap((port) =>
    [tcp, udp].map((protocol) => [asked(address), protocol, askedPort(port), goto('enter')]),
  );
}

/** `doors` and `names` have the ports of the doors and the addresses of the names that the container may use. */
function permissions(
  { sandbox, wish }: Pick<Lease, 'sandbox' | 'wish'>,
  doors: readonly number[],
  names: readonly (readonly [address: string, ports: HostsEntry['ports']])[],
): readonly Rule[] {
  return [
    ...doors.map((port) => [asked(gatewayNetwork), tcp, askedPort(port), goto('enter')]),
    ...names.flatMap(([address, ports]) => enterName(address, ports)),
    [asked(containerNetwork), { kind: 'asked', within: routerNetwork, not: true }, gotoSiblings(sandbox)],
    ...(wish.isOffline ? [[goto('refuse')]] : []),
    ...wish.hostPorts.flatMap((range) =>
      [toThisHost, asked('@hosts')].map((host): Rule => [tcp, { kind: 'asked-port', ...range }, host, accept]),
    ),
    // No network in `reaches` includes other containers.
    [asked(containerNetwork), goto('forbid')],
    ...wish.networks.map((network) => [asked(network), accept]),
    [goto('internet')],
  ];
}
