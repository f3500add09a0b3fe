// Computes the packet filter of the door network. `nft list table ip lithos` prints the result.
import { groupBy } from '../../base/group-by.ts';
import type { Chain, Ruleset } from '../netlink/nft-table.ts';
import type { Rule, Term } from '../netlink/nft-terms.ts';
import { type Door, type DoorTable, doorAddress, doorPorts, fallbackAddresses } from './api.ts';
import type { Uplink } from './forwarding.ts';
import type { Lease } from './lease.ts';
import {
  closedNetworks,
  containerNetwork,
  gatewayAddresses,
  gatewayInterface,
  gatewayNetwork,
  linkPrefix,
} from './networks.ts';

export interface RulesetInput {
  readonly table: DoorTable | null;
  readonly leases: readonly Lease[];
  /** By the path of a resolv.conf. */
  readonly resolvers: ReadonlyMap<string, readonly string[]>;
  readonly uplinks: readonly Uplink[];
}

export const refusedSet = { name: 'refused', size: 4096, timeoutMs: 3_600_000 } as const;

interface Target {
  readonly address: string;
  readonly port: number;
  readonly weight: number;
}

const tcp: Term = { kind: 'tcp' };
const udp: Term = { kind: 'udp' };
const accept: Term = { kind: 'accept' };
const drop: Term = { kind: 'drop' };
const established: Term = { kind: 'established' };
const translated: Term = { kind: 'translated' };
const toThisHost: Term = { kind: 'to-this-host' };
const fromContainer: Term = { kind: 'from', name: `${linkPrefix}*` };
const toContainer: Term = { kind: 'to', name: `${linkPrefix}*` };
const anyDoor: Term = { kind: 'asked-port', ...doorPorts };
const dnsPort = 53;

function source(within: string): Term {
  return { kind: 'source', within };
}

function destination(within: string): Term {
  return { kind: 'destination', within };
}

function asked(within: string): Term {
  return { kind: 'asked', within };
}

function askedPort(port: number): Term {
  return { kind: 'asked-port', first: port, last: port };
}

function goto(chain: string): Term {
  return { kind: 'goto', chain };
}

export function liveHosts(table: DoorTable | null): readonly string[] {
  return table?.hosts.filter((host) => !table.lost?.includes(host)) ?? [];
}

export function rulesetOf(input: RulesetInput): Ruleset {
  const { table, resolvers, uplinks } = input;
  const leases = input.leases.filter(({ isAlive }) => isAlive);
  const hosts = liveHosts(table);
  const doors = doorsOf(input);
  const toDoorOfHost = [source('@hosts'), table?.address === undefined ? toThisHost : destination(table.address)];
  return {
    counts: refusedSet,
    sets: {
      hosts: table?.hosts ?? [],
      alive: [...gatewayAddresses, ...hosts, ...leases.map(({ address }) => address)],
    },
    chains: [
      ...translationChains(leases, toDoorOfHost, table?.address),
      ...doorChains(doors, leases, new Set(hosts)),
      ...resolverChains(leases, resolvers),
      ...filterChains(toDoorOfHost, uplinks),
      ...isolationChains(leases, doors),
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

function translationChains(leases: readonly Lease[], toDoorOfHost: Rule, own: string | undefined): readonly Chain[] {
  const toDoor = [destination(gatewayNetwork), tcp, anyDoor, goto('doors')];
  const leaves: Rule = [source(containerNetwork), { kind: 'destination', within: containerNetwork, not: true }];
  const masquerade: Term = { kind: 'masquerade' };
  return [
    {
      name: 'nat-prerouting',
      hook: { type: 'nat', at: 'prerouting', priority: -101 },
      rules: [
        [fromContainer, ...toDoor],
        ...[udp, tcp].map((each) => [
          fromContainer,
          destination(gatewayNetwork),
          each,
          askedPort(dnsPort),
          goto('dns'),
        ]),
        [tcp, anyDoor, ...toDoorOfHost, goto('doors')],
      ],
    },
    { name: 'nat-output', hook: { type: 'nat', at: 'output', priority: -101 }, rules: [toDoor] },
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
        ...(own === undefined ? [] : [[...leaves, destination('@hosts'), { kind: 'snat', address: own } as const]]),
        [...leaves, masquerade],
        [fromContainer, goto('hairpin')],
      ],
    },
    // A door can lead an instance to itself, and it would discard packets that come from its own address.
    { name: 'hairpin', rules: leases.map(({ address }) => [source(address), destination(address), masquerade]) },
  ];
}

function doorChains(doors: readonly Door[], leases: readonly Lease[], hosts: ReadonlySet<string>): readonly Chain[] {
  const behind = groupBy(leases, ({ sandbox, wish }) => `${sandbox} ${wish.door?.port}`);
  const chains = doors.map((door): Chain => {
    const local = (behind.get(`${door.sandbox} ${door.port}`) ?? []).flatMap(({ address, port, isOpen }) =>
      isOpen && port !== null ? [{ address, port, weight: 1 }] : [],
    );
    const remote = Object.entries(door.remote)
      .filter(([address, weight]) => weight > 0 && hosts.has(address))
      .map(([address, weight]) => ({ address, port: door.port, weight }));
    const [second, third] = fallbacks(local, remote);
    return {
      name: `door-${door.port}`,
      rules: [
        ...inTurn(destination(doorAddress), [...local, ...remote]),
        ...inTurn(destination(fallbackAddresses[0]), second),
        ...inTurn(destination(fallbackAddresses[1]), third),
        ...inTurn(source('@hosts'), local),
      ],
    };
  });
  return [
    ...chains,
    { name: 'doors', rules: doors.map(({ port }) => [tcp, askedPort(port), goto(`door-${port}`)]) },
    // Otherwise a program of the host that listens on this port would get the connections of a shut door.
    { name: 'shut', rules: doors.map(({ port }) => [tcp, askedPort(port), goto('refuse')]) },
  ];
}

/** Two groups without a common target, unless there is only one. */
function fallbacks(local: readonly Target[], remote: readonly Target[]): [readonly Target[], readonly Target[]] {
  if (local.length > 0 && remote.length > 0) return [local, remote];
  const all = [...local, ...remote];
  const half = Math.ceil(all.length / 2);
  return all.length < 2 ? [all, all] : [all.slice(0, half), all.slice(half)];
}

/** Each rule takes its share of what the rules before it have left. */
function inTurn(match: Term, targets: readonly Target[]): readonly Rule[] {
  let left = targets.reduce((sum, { weight }) => sum + weight, 0);
  return targets.map(({ address, port, weight }) => {
    const turn: Rule = weight === left ? [] : [{ kind: 'turn', share: weight, of: left }];
    left -= weight;
    return [match, tcp, ...turn, { kind: 'dnat', address, port }];
  });
}

function resolverChains(leases: readonly Lease[], resolvers: RulesetInput['resolvers']): readonly Chain[] {
  const files = [...resolvers.keys()];
  const rules = leases.map(({ address, wish }) => [source(address), goto(`dns-${files.indexOf(wish.resolvConf)}`)]);
  return [
    { name: 'dns', rules },
    ...[...resolvers.values()].map(
      (servers, index): Chain => ({
        name: `dns-${index}`,
        rules: gatewayAddresses.map((gateway, at) => [
          destination(gateway),
          { kind: 'dnat', address: servers[at % servers.length] ?? gateway },
        ]),
      }),
    ),
  ];
}

function filterChains(toDoorOfHost: Rule, uplinks: readonly Uplink[]): readonly Chain[] {
  const refuse = goto('refuse');
  const gone: Term = { kind: 'destination', within: '@alive', not: true };
  // Also covers a new connection that inherits the tracking entry of an earlier attempt from the same port.
  const toGoneTarget: Rule = [asked(gatewayNetwork), tcp, anyDoor, { kind: 'from-initiator' }, gone, refuse];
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
        [tcp, anyDoor, ...toDoorOfHost, goto('shut')],
      ],
    },
    {
      name: 'filter-output',
      hook: { type: 'filter', at: 'output', priority: -1 },
      rules: [toGoneTarget, toGoneContainer],
    },
    {
      name: 'filter-forward',
      hook: { type: 'filter', at: 'forward', priority: -1 },
      rules: [
        toGoneTarget,
        toGoneContainer,
        [{ kind: 'to', name: gatewayInterface }, refuse],
        [fromContainer, established, accept],
        [toContainer, established, accept],
        [fromContainer, goto('containers')],
        [toContainer, translated, accept],
        [toContainer, refuse],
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
function isolationChains(leases: readonly Lease[], doors: readonly Door[]): readonly Chain[] {
  const forbid = goto('forbid');
  const count: Term = { kind: 'count', set: refusedSet.name };
  return [
    {
      name: 'containers',
      rules: [
        // Invalid packets are not translated, and their receiver could answer by resetting a valid connection.
        [{ kind: 'invalid' }, drop],
        [tcp, { kind: 'not-syn' }, goto('refuse')],
        ...[udp, tcp].map((each) => [asked(gatewayNetwork), each, askedPort(dnsPort), accept]),
        // The other host would see this host as the source and open any door.
        [asked('@hosts'), tcp, anyDoor, forbid],
        ...leases.map(({ link, address }): Rule => [{ kind: 'from', name: link }, source(address), goto(link)]),
        [goto('refuse')],
      ],
    },
    ...leases.map((lease) => ({ name: lease.link, rules: permissions(lease, doors) })),
    { name: 'enter', rules: [[translated, accept], [goto('refuse')]] },
    {
      name: 'internet',
      rules: [[toThisHost, forbid], ...['@hosts', ...closedNetworks].map((each) => [destination(each), forbid])],
    },
    { name: 'forbid', rules: [[tcp, count], [udp, count], [goto('refuse')]] },
  ];
}

function permissions({ sandbox, wish }: Lease, doors: readonly Door[]): readonly Rule[] {
  const named = (door: Door): boolean => wish.doors.length > 0 && wish.doors.includes(`${door.sandbox}/${door.name}`);
  return [
    ...doors
      .filter((door) => door.sandbox === sandbox || named(door))
      .map(({ port }) => [asked(gatewayNetwork), tcp, askedPort(port), goto('enter')]),
    ...wish.hostPorts.flatMap((range) =>
      [toThisHost, asked('@hosts')].map((host): Rule => [tcp, { kind: 'asked-port', ...range }, host, accept]),
    ),
    // No network in `reaches` includes other containers.
    [asked(containerNetwork), goto('forbid')],
    ...wish.networks.map((network) => [asked(network), accept]),
    [goto('internet')],
  ];
}
