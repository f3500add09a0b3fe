// The site `ams` runs an app whose standby is in `fra`, the three hosts. So its copy and its visitors meet all their faults.
import { join } from 'node:path';
import { push } from '../../../support/cluster/registry.ts';
import { postgresImage } from '../../../support/stack-images.ts';
import { domainOf, floating, query } from '../client.ts';
import { pairedApp } from '../history.ts';
import type { SoakHost } from '../host.ts';
import type { Operator } from '../operator.ts';
import { postgresVersion } from '../project.ts';
import { registryUrl, writeYaml } from '../stack.ts';
import type { StatusOutput } from '../status.ts';

export async function addSite(operator: Operator, remote: SoakHost): Promise<void> {
  await push(registryUrl, await postgresImage(postgresVersion() ?? '', ['psql', 'pg_dump', 'pg_restore']));
  await remote.install(operator.setting.packageFile);
  await remote.setUp(null);
  await operator.run(`ingress address ${floating.ip}`);

  await operator.run('sites name fra');
  const addresses = operator.hosts.map(({ ip }) => ip).join(' ');
  await remote.must(`stellwerk sites join --name ams ${addresses}`, await operator.run('sites key 2> /dev/null'));
  await remote.must('stellwerk sites accept fra');
  const key = await remote.must('stellwerk sites accept fra --print-key 2> /dev/null');
  await operator.run('sites accept ams --ask-key', key);

  writeYaml(join(operator.projects, pairedApp, 'stellwerk.yaml'), {
    image: 'ledger:1',
    run: 'httpd -f -p 8080 -h /www',
    port: 8080,
    http: domainOf(pairedApp),
    tls: 'off',
    databases: { db: 'postgres:17' },
    standby: 'fra',
  });
  await operator.runIn(pairedApp, 'deploy', remote);
  await operator.until(`the table of ${pairedApp}`, () => query(floating, pairedApp, 'create'));
  operator.remote = remote;
}

/** Throws unless exactly one host has the floating address. */
export async function addressHolder({ hosts }: Operator): Promise<SoakHost> {
  const lists = await Promise.all(hosts.map((host) => host.must(`ip -brief address show to ${floating.ip}`)));
  const holders = hosts.filter((_, index) => lists[index]?.includes(floating.ip));
  if (holders[0] === undefined || holders.length > 1)
    throw new Error(`${holders.length} hosts have the floating address`);
  return holders[0];
}

/** Throws unless the standby is ready, and has the data up to `sinceMs` of the soak's time. */
export function expectStandby({ startMs }: Operator, { apps }: StatusOutput, sinceMs: number): true {
  const standby = apps.find(({ name }) => name === pairedApp)?.standby;
  if (standby?.lack !== null) throw new Error(`the standby is not ready: ${standby?.lack}`);
  if ((standby.upTo ?? 0) < startMs + sinceMs) throw new Error('the standby gets no new data');
  return true;
}

/** Throws what is wrong with the pair or the floating address. */
export async function expectPaired(operator: Operator, status: StatusOutput, sinceMs: number): Promise<void> {
  const last = operator.history.requests.findLast(({ app }) => app === pairedApp);
  if (last?.failure !== null) throw new Error(`${pairedApp} fails through ${floating.label}: ${last?.failure}`);
  expectStandby(operator, status, sinceMs - 10_000);
  await addressHolder(operator);
}
