import { join } from 'node:path';
import type { AgentOptions } from '../../../agent/options/agent.ts';
import { sendAction } from '../../../apps/deployment/cluster/requests.ts';
import type { RouterSettings } from '../../../apps/model/host-settings.ts';
import { type Choices, readChoices, writeChoices } from '../../../apps/setup/choices.ts';
import { cloudflare, trustedNetworks } from '../../../apps/setup/cloudflare.ts';
import { ensureText } from '../../../apps/setup/files.ts';
import { removeFirstScheduler } from '../../../apps/setup/first-scheduler.ts';
import { installedDataDir, readHostSettings, usualGrants, writeHostFiles } from '../../../apps/setup/host-files.ts';
import { readAppKeys } from '../../../apps/setup/keys.ts';
import type { Grants } from '../../../apps/setup/pattern-file.ts';
import { findProgram } from '../../../base/find-program.ts';
import type { AgentClient } from '../../../client/agent.ts';
import { ask } from '../../../client/call.ts';
import { UsageError } from '../../../client/exits.ts';
import { publicAuthority } from '../../../features/certificates/authority.ts';
import { routerObstacle, treeAt } from '../doctor/apps.ts';
import { listKept } from '../doctor/pool.ts';
import { setUpFirewalls } from '../firewall/set-up.ts';
import { chooseKeys, type PeerOffer, refuseOtherKeys } from './app-keys.ts';
import { type PoolChoices, setUpPool } from './pool.ts';
import { agentOwner, reloadAgent, startKeeper, startTree } from './service.ts';
import { installSshLogin } from './ssh.ts';
import { setUpTunnel } from './tunnel.ts';
import { writtenOptions } from './written-options.ts';

const defaults: Choices = {
  router: true,
  http: 80,
  https: 443,
  trustedProxy: [],
  proxyProtocol: [],
  acme: publicAuthority,
  acmeRoots: '',
  sshUser: 'deploy',
  tunnel: true,
  firewall: true,
  ...usualGrants,
};

/** A host or cluster that has never made these choices lacks the features, and setup must not add them unasked. */
const unchosen: Grants & Pick<Choices, 'tunnel' | 'proxyProtocol'> = {
  imageMode: false,
  publishPorts: [],
  tunnel: false,
  proxyProtocol: [],
};

export interface AppsSetup {
  readonly given: Partial<Choices>;
  readonly pool: PoolChoices;
  /** Of the host named by --join. Its keys replace those of this host. */
  readonly joined: PeerOffer | undefined;
  /** Of the other living hosts that are set up for apps. */
  askPeers(): Promise<readonly PeerOffer[]>;
}

/** The command line takes precedence over earlier runs, and these over the cluster. */
export function mergeChoices(
  given: Partial<Choices>,
  earlier: Partial<Choices> | null,
  cluster?: Partial<Choices>,
): Choices {
  const before = {
    ...defaults,
    ...(cluster && { ...unchosen, ...cluster }),
    router: true,
    ...(earlier && { ...unchosen, ...earlier }),
  };
  // Roots belong to one authority.
  const acmeRoots = (given.acme ?? before.acme) === before.acme ? before.acmeRoots : '';
  const choices = { ...before, acmeRoots, ...given };
  if (choices.http === choices.https)
    throw new UsageError(`--http and --https are both ${choices.http}; choose two ports`);
  const { http, https, proxyProtocol = [] } = choices;
  if (new Set([http, https, ...proxyProtocol]).size < 2 + proxyProtocol.length)
    throw new UsageError(`--proxy-protocol needs two ports of its own, apart from ${http} and ${https}`);
  return choices;
}

/** A joining host may inherit what its options lack, so this needs the choices of the cluster. */
export function checkProxies({ trustedProxy, proxyProtocol = [] }: Choices, given: Partial<Choices>): void {
  if (proxyProtocol.length > 0 && trustedProxy.length === 0)
    throw new UsageError(
      'the PROXY protocol needs the address of the load balancer in --trusted-proxy; or give --proxy-protocol none',
    );
  if (given.cloudflareList !== undefined && !trustedProxy.includes(cloudflare))
    throw new UsageError('--refresh-cloudflare needs --trusted-proxy cloudflare');
}

export function routerSettingsOf(nginx: string, choices: Choices): RouterSettings {
  const { http, https, trustedProxy, cloudflareList, proxyProtocol: [plain, secure] = [] } = choices;
  return {
    ...{ nginx, http, https, trusted_proxies: trustedNetworks(trustedProxy, cloudflareList) },
    ...(plain !== undefined && secure !== undefined && { proxy_protocol: { http: plain, https: secure } }),
  };
}

/** Prepares a host of a running cluster for apps. Returns whether anything changed. */
export async function setUpApps(options: AgentOptions, { given, pool, joined, askPeers }: AppsSetup): Promise<boolean> {
  const { configDir, syncDir, lithosMaster, tokenFile = writtenOptions['token-file'] } = options;
  const peer = joined ?? (await askPeers())[0];
  const choices = mergeChoices(given, readChoices(configDir), peer?.choices);
  checkProxies(choices, given);
  const keys = chooseKeys([joined?.keys ?? {}, readAppKeys(configDir)], peer, configDir);
  const { http, https, proxyProtocol = [], acme, acmeRoots } = choices;
  startTree();
  const tree = treeAt(lithosMaster);
  const installed = readHostSettings(configDir)?.router;
  const obstacle = choices.router
    ? await routerObstacle([http, https, ...proxyProtocol], installed, await tree.status().catch(() => null))
    : null;
  if (obstacle !== null && installed !== undefined)
    throw new Error(`${obstacle.detail}. Its settings stay as they are.\nfix: ${obstacle.fix}`);
  const nginx = choices.router && obstacle === null ? findProgram('nginx') : null;
  const roots = join(configDir, 'acme-roots.pem');
  const agent = agentOwner();
  const tunnel = setUpTunnel(lithosMaster, choices.tunnel);
  const changes = [
    tunnel.isChanged,
    setUpFirewalls(options, choices, { hasRouter: nginx !== null, hasTunnel: tunnel.hasTunnel }),
    // Before the host offers itself to the scheduler, which may place a volume at once.
    await setUpPool(lithosMaster, pool),
    acmeRoots !== '' && ensureText(roots, acmeRoots),
    writeHostFiles({
      ...{ configDir, syncDir, lithosMaster, dataDir: installedDataDir, keys, agent, grants: choices, given },
      ...(nginx !== null && { router: routerSettingsOf(nginx, choices) }),
      ...(tunnel.hasTunnel && { tunnel: true }),
      ...(acme !== 'off' && { acme: { url: acme, ...(acmeRoots !== '' && { roots }) } }),
    }),
    writeChoices(configDir, choices),
    installSshLogin(choices.sshUser, tokenFile, agent),
    removeFirstScheduler(configDir),
  ];
  if (given.cloudflareList !== undefined)
    process.stderr.write(`Cloudflare lists ${given.cloudflareList.networks.length} networks.\n`);
  await startKeeper(() => listKept(lithosMaster));
  reloadAgent();
  // The findings that setup prints afterwards explain a failure.
  await tree.reload().catch(() => {});
  if (joined === undefined) refuseOtherKeys(keys, await askPeers());
  return changes.includes(true);
}

/** Returns whether it changed. */
export async function setDomain(agent: AgentClient, name: string): Promise<boolean> {
  const reply = await ask(agent, 'GET /v1/apps');
  if (reply.ok && reply.value.domain === name) return false;
  await sendAction({ ...agent, user: 'root' }, 'hosts', { action: 'domain', name }).catch((error: Error) => {
    throw new Error(
      `this host is set up, but the domain is not set: ${error.message}\nRun "stellwerk setup" on the other hosts, then the same command again`,
    );
  });
  return true;
}
