// The router of this host, the guard of the images that it serves, and the DNS records that lead to it.

import { usesIngressCredentials } from '../../../apps/certificates/settings.ts';
import { ImageGuard } from '../../../apps/host/image-guard.ts';
import { type Ingress, startIngress } from '../../../apps/ingress/start.ts';
import { containerName } from '../../../apps/model/state.ts';
import { startRouter } from '../../../apps/router/start.ts';
import { keyFileOf } from '../../../apps/setup/keys.ts';
import { stanceOf } from '../../../apps/standby/clearance.ts';
import { joinAddr, localIpOf } from '../../../base/address.ts';
import { drainsRequestsOf } from '../../log-drains/records.ts';
import type { AppsContext } from './context.ts';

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
