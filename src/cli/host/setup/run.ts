import { existsSync, mkdirSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Joining } from '../../../agent/invitations/exchange.ts';
import { memberInvitation } from '../../../agent/invitations/text.ts';
import type { Welcome } from '../../../agent/invitations/welcome.ts';
import { type Choices, choicesIn, readChoices } from '../../../apps/setup/choices.ts';
import { hasOwnScheduler } from '../../../apps/setup/first-scheduler.ts';
import { readHostSettings } from '../../../apps/setup/host-files.ts';
import { isWildcard } from '../../../base/address.ts';
import { stellwerk } from '../../../base/advice.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { shortHostname } from '../../../base/short-hostname.ts';
import { readTextFile } from '../../../base/text-file.ts';
import type { AgentClient } from '../../../client/agent.ts';
import { call } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import { systemAddresses } from '../../../cluster/own-addresses.ts';
import { readKeys, readMachineId } from '../../../features/access/identity.ts';
import type { Answer } from '../../../http/endpoint.ts';
import { appFindings, treeFaults } from '../doctor/apps.ts';
import { tunnelObstacle } from '../doctor/tunnel.ts';
import { candidates } from './addresses.ts';
import { type AgentConfig, localAgent, readAgentConfig } from './agent-config.ts';
import type { PeerOffer } from './app-keys.ts';
import { mergeChoices, setDomain, setUpApps } from './apps.ts';
import { askInvitation } from './ask.ts';
import { examineCopy, giveIdentity, releaseCopy } from './copy.ts';
import type { CopyRole } from './copy-plan.ts';
import { callBackProblem, type Joined, joinedBy } from './join-path.ts';
import { type ClusterState, nextSteps, portsText, remoteVariable } from './next-steps.ts';
import { noLeaderText } from './no-leader.ts';
import { withOptions } from './options-text.ts';
import { checkedAddress, findPlacement, lacksAddress } from './own-place.ts';
import { type Placement, placementText } from './placement.ts';
import { checkPoolChoices, type PoolChoices } from './pool.ts';
import { reach, requestWelcome } from './reach.ts';
import { fetchCloudflareList } from './refresh-cloudflare.ts';
import { ensureAdminToken, existingKeys, letAgentRead, newKey, writeKeys } from './secrets.ts';
import { agentOwner, ensureService, isCurrent, restart } from './service.ts';
import { awaitTunnel, lackOfMember, requireTunnel } from './tunnel.ts';
import { configuredPlacement, missingOptions } from './wanted-options.ts';
import { writtenOptions } from './written-options.ts';

export interface SetupOptions extends Partial<Choices>, PoolChoices {
  readonly domain?: string;
  readonly address?: string;
  readonly join?: string;
  readonly as?: CopyRole;
  readonly refreshCloudflare?: true;
}

const say = (line: string): void => void process.stderr.write(`${line}\n`);

/**
 * Creates a cluster or joins one. Each step checks the current state, so a second run completes an interrupted one. All
 * possible checks run before anything is written.
 */
export async function runSetup({
  address: addressText,
  join: named,
  domain,
  as,
  ...rest
}: SetupOptions): Promise<number> {
  if (process.getuid?.() !== 0) throw new Error('this needs root: run it with sudo');
  // The agent must be able to read the new folders, whatever umask root has.
  process.umask(0o022);
  const address = checkedAddress(addressText);
  checkPoolChoices(rest);
  const cloudflareList = rest.refreshCloudflare && (await fetchCloudflareList(new Date()));
  const installed = ensureService();
  if (installed !== null) say(installed);
  let config = readAgentConfig();
  const given = choicesIn({ ...rest, cloudflareList });
  // Refuses contradictory options before an invitation is used up.
  mergeChoices(given, readChoices(config.options.configDir));
  const keyFile = config.options.clusterKeyFile ?? writtenOptions['cluster-key-file'];
  const keys = existingKeys(keyFile);
  // Neither another host nor an earlier run as a single host can choose clear text for a host that joins.
  const isMember = keys !== null && readChoices(config.options.configDir) !== null;
  const needsConsent = named !== undefined && !isMember && given.tunnel !== false;
  if (needsConsent) requireTunnel(tunnelObstacle(stellwerk('setup', '--join', named)));
  const copy = await examineCopy(config, { given: as, address, join: named }, say);
  const hasMoved = lacksAddress(config.options.host);
  if (hasMoved && copy === null && address === undefined) throw new Error(movedText(config.options.host));
  if (copy !== null) {
    giveIdentity(copy, config, say);
    config = readAgentConfig();
  }
  const host = copy === null || copy.role === 'same' ? named : copy.member;
  const joined = host === undefined ? null : await joinCluster(host, config, keys, keyFile);
  if (needsConsent && given.tunnel === undefined && joined?.welcome.lacksTunnel) requireTunnel(lackOfMember(named));
  const placement = await findPlacement(address, hasMoved ? null : configuredPlacement(config), joined?.path ?? null);
  announce(placement, config, joined);
  const chosen = placement.advertise ?? placement.host;
  const isNew = await write(config, keyFile, keys === null, placement, joined?.welcome ?? null, () => {
    if (copy !== null) releaseCopy(copy, config, keys ?? []);
  });
  const { options } = readAgentConfig();
  const agent = localAgent(options);
  const state = await waitForCluster(agent, options, joined !== null);
  // An existing cluster runs builds only if its administrator wants that.
  if (readHostSettings(options.configDir) === null && joined === null && state.hosts.length === 1)
    await call(agent, 'POST /v1/builder', { body: { isEnabled: true }, timeoutMs: answerMs });
  const changes = [
    isNew,
    await setUpApps(options, {
      given: needsConsent ? { ...given, tunnel: true } : given,
      pool: rest,
      joined: joined === null ? undefined : offersOf(joined.welcome)[0],
      askPeers: () => askPeers(agent, options, keyFile),
    }),
    domain !== undefined && (await setDomain(agent, domain)),
  ];
  if (joined !== null && placement.advertise !== null) await checkNat(joined, placement, options, keyFile);
  const place = isWildcard(chosen) ? (candidates(systemAddresses())[0]?.ip ?? chosen) : chosen;
  const settings = readHostSettings(options.configDir);
  const hasOwn = hasOwnScheduler(options.configDir);
  if (settings?.tunnel) await awaitTunnel(options.lithosMaster, !hasOwn && !joined?.welcome.ownScheduler);
  const outcome = {
    hasJoined: joined !== null,
    isRemote: process.env[remoteVariable] === '1',
    router: settings?.router,
    hasTunnel: settings?.tunnel,
    problems: [...(await appFindings(options)).filter(({ available }) => !available), ...(await treeFaults(options))],
  };
  if (!changes.includes(true)) process.stdout.write('Nothing had to be changed.\n');
  process.stdout.write(nextSteps(state, { address: place, port: options.port }, outcome));
  const scheduler = join(options.configDir, 'scheduler');
  if (hasOwn) process.stdout.write(`Apps run only if the scheduler in ${scheduler} uses the module stellwerk/apps.\n`);
  else if (joined?.welcome.ownScheduler)
    process.stdout.write(
      `The cluster has its own scheduler. Copy ${scheduler} and the templates from ${joined.welcome.hosts[0]} to this host.\n`,
    );
  return exits.fine;
}

/** Another address is no safe guess, because the interface of a private network may only be down. */
function movedText(address: string): string {
  const present = candidates(systemAddresses()).map(({ ip }) => ip);
  return `no interface of this host has its address ${address} any more, so nothing was changed. Bring it back, or add the new one: --address ${present.join(' or ') || 'IP'}`;
}

function offersOf({ apps, hosts: [host = ''] }: Welcome): readonly PeerOffer[] {
  return apps === null ? [] : [{ ...apps, host }];
}

async function askPeers(
  agent: AgentClient,
  options: AgentConfig['options'],
  keyFile: string,
): Promise<readonly PeerOffer[]> {
  const invitation = memberInvitation(readKeys(keyFile)[0]!);
  const [, ...peers] = await livingHosts(agent);
  // A host that has just stopped still counts as alive.
  const replies = await Promise.all(
    peers.map(({ addr }) => requestWelcome(addr, invitation, joiningAs(options)).catch(() => null)),
  );
  return replies.flatMap((reply) => (reply?.kind === 'welcome' ? offersOf(reply.welcome) : []));
}

function joiningAs({ hostname = shortHostname(), machineId = readMachineId().id }: AgentConfig['options']): Joining {
  return { hostname, machineId, date: Date.now() };
}

function announce(placement: Placement, { options }: AgentConfig, joined: Joined | null): void {
  const { host, advertise } = placement;
  if (options.host === host && (options.advertise ?? null) === advertise) return;
  say(placementText(placement, advertise === joined?.path.seenAs));
  if (joined?.isInside && advertise === null) {
    say(
      `${joined.path.name} is behind a NAT. If hosts outside it must reach this one, run: stellwerk setup --address OUTSIDE_IP`,
    );
  }
}

async function checkNat(
  joined: Joined,
  { host, advertise }: Placement,
  options: AgentConfig['options'],
  keyFile: string,
): Promise<void> {
  const problem = await callBackProblem(joined, joiningAs(options).machineId, options.peerTls, readKeys(keyFile));
  if (problem === null) return;
  throw new Error(
    `this host has joined, but ${joined.path.name} cannot connect to it: ${problem}\nThe NAT must forward all of ${advertise} to ${host}, and the firewalls must allow ${portsText(options.port)}. Then run the same command again; it needs no invitation any more`,
  );
}

/** Gets the cluster key. A host that has it already needs no invitation. */
async function joinCluster(
  host: string,
  { options }: AgentConfig,
  keys: readonly Buffer[] | null,
  keyFile: string,
): Promise<Joined> {
  const reached = await reach(host);
  if (readMachineId().random && options.machineId === undefined) {
    throw new Error('/etc/machine-id is missing or empty, so this host has no identity: run systemd-machine-id-setup');
  }
  const [key] = keys ?? [];
  const invitation = key === undefined ? await askInvitation() : memberInvitation(key);
  const reply = await requestWelcome(reached.addr, invitation, joiningAs(options));
  if (reply.kind === 'welcome') return joinedBy(reached, reply.welcome);
  if (key !== undefined && reply.status === 403) {
    throw new Error(
      `this host is already in another cluster than ${host}. To move it, put its key aside and run the same command again: mv ${keyFile} ${keyFile}.old`,
    );
  }
  throw new Error(reply.error);
}

/** Writes missing files and restarts the agent unless it already uses them. Returns whether anything changed. */
async function write(
  config: AgentConfig,
  keyFile: string,
  needsKey: boolean,
  { host: address, advertise }: Placement,
  welcome: Welcome | null,
  beforeStart: () => void,
): Promise<boolean> {
  const { options, file } = config;
  const group = agentOwner().gid;
  const tokenFile = options.tokenFile ?? writtenOptions['token-file'];
  const missing = missingOptions(config, { address, advertise, welcome });
  for (const folder of new Set([keyFile, tokenFile, file].map((each) => dirname(each)))) {
    mkdirSync(folder, { recursive: true, mode: 0o755 });
  }
  const hostname = options.hostname ?? shortHostname();
  ensureAdminToken(tokenFile, `root@${hostname}`.slice(0, 64), group);
  if (needsKey) writeKeys(keyFile, welcome?.keys ?? [newKey()], group);
  for (const secret of [keyFile, tokenFile]) letAgentRead(secret, group);
  if (Object.keys(missing).length > 0) {
    const before = existsSync(file) ? readTextFile(file) : '';
    const mode = existsSync(file) ? statSync(file).mode & 0o777 : 0o644;
    replaceFile(file, withOptions(before, missing), { mode, durable: true });
  }
  if (isCurrent([keyFile, tokenFile, file])) return false;
  restart(() => {
    // Hosts of a former cluster would count as missing ones of this cluster, and could prevent a leader.
    if (needsKey) rmSync(join(options.storageDir, 'peers.json'), { force: true });
    beforeStart();
  });
  return true;
}

const answerMs = 60_000;
const againMs = 250;

/** Waits until this host has a leader, and another host if it has joined one. */
async function waitForCluster(
  agent: AgentClient,
  options: AgentConfig['options'],
  hasJoined: boolean,
): Promise<ClusterState> {
  const deadline = Date.now() + answerMs;
  for (;;) {
    const state = await stateOf(agent).catch((error: Error) => error);
    const isComplete = !(state instanceof Error) && state.leader !== null && (!hasJoined || state.hosts.length > 1);
    if (isComplete) return state;
    if (Date.now() > deadline) throw new Error(await whyNot(agent, state, options, hasJoined));
    await sleep(againMs);
  }
}

async function whyNot(
  agent: AgentClient,
  state: ClusterState | Error,
  { port, tokenFile }: AgentConfig['options'],
  hasJoined: boolean,
): Promise<string> {
  const again = 'then run the same command again; it needs no invitation any more';
  if (state instanceof Error) {
    return `the agent runs, but does not answer: ${state.message}\nLook at: journalctl --unit stellwerk-agent --lines 50`;
  }
  if (state.hosts.length === 1 && hasJoined) {
    return `this host has the cluster key, but hears nothing from the other hosts. Let ${portsText(port)} through the firewalls in both directions, ${again}`;
  }
  return noLeaderText(agent, state.hosts, tokenFile);
}

type Member = Pick<Answer<'GET /v1/peers'>['peers'][number], 'id' | 'hostname' | 'addr'>;

/** This host comes first. */
async function livingHosts(agent: AgentClient): Promise<readonly [Member, ...Member[]]> {
  const { self, peers } = await call(agent, 'GET /v1/peers', { timeoutMs: answerMs });
  return [self, ...peers.filter(({ liveness }) => liveness === 'alive')];
}

async function stateOf(agent: AgentClient): Promise<ClusterState> {
  const alive = await livingHosts(agent);
  const { leaderId } = await call(agent, 'GET /v1/election', { timeoutMs: answerMs });
  return {
    self: alive[0].hostname,
    hosts: alive.map(({ hostname }) => hostname).sort(),
    leader: alive.find(({ id }) => id === leaderId)?.hostname ?? null,
  };
}
