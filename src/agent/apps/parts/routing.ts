// The router of this host, the guard of the images that it serves, and the DNS records that lead to it.

import { ImageGuard } from '../../../apps/host/image-guard.ts';
import { containerName } from '../../../apps/model/state.ts';
import { keyFileOf } from '../../../apps/setup/keys.ts';
import { joinAddr, localIpOf } from '../../../base/address.ts';
import { usesIngressCredentials } from '../../../features/certificates/settings.ts';
import { type Ingress, startIngress } from '../../../features/ingress/agent.ts';
import { drainsRequestsOf } from '../../../features/log-drains/records.ts';
import { stanceOf } from '../../../features/sites/standby/clearance.ts';
import type { AppsContext } from './context.ts';
import { startRouter } from './router.ts';

export interface Routing {
  readonly guard: ImageGuard;
  readonly router: ReturnType<typeof startRouter>;
  readonly ingress: Ingress;
}

export function startRouting(context: AppsContext): Routing {
  const { options, lifetime, later, settings, state, role, isDrained, isRemovedHost } = context;
  const { verwalter, cluster: peers, sync, records, http, tree } = options;
  const guard = new ImageGuard({
    sync,
    hasContainer: async (app, process) =>
      (await tree.client().status()).containers.some(({ name }) => name === containerName(app, process)),
    log: lifetime.warn,
  });
  const router = startRouter({
    guard,
    settings,
    role,
    onChange: verwalter.onChange,
    agent: joinAddr(localIpOf(options.host), options.port),
    hasLogDrain: (app) => drainsRequestsOf(records, app),
    treeStatus: tree.status,
    keys: options.keys,
    secretsKeyFile: keyFileOf(options.configDir, 'secrets'),
    configDir: options.configDir,
    neverLeader: options.neverLeader,
    records,
    peers,
    http,
    log: lifetime.warn,
    rerender: verwalter.recheckRender,
  });
  const ingress = startIngress({
    ...{ peers, http, records, settings, state },
    tree: tree.client,
    sites: () => Object.keys(role()?.sites ?? {}),
    isDrained,
    isRemoved: isRemovedHost,
    isServing: (hostname) => later.absences().get(hostname) === 'serving',
    links: options.links,
    isUsedByCertificates: (code) => usesIngressCredentials(records, code),
    stanceOf: (name) => stanceOf(role(), state(), name, later.isCleared()),
    configDir: options.configDir,
    onChange: verwalter.onChange,
    log: lifetime.warn,
  });
  return { guard, router, ingress };
}
