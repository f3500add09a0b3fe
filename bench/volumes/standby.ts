// The peer of the receiver: PostgreSQL's own synchronous standby, on a plain folder of another host.
import { appendFileSync } from 'node:fs';
import { postgresProgram } from '../../test/soak/apps/volumes/databases.ts';
import type { DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import { childrenOf, readProc } from '../../test/support/proc.ts';
import { succeed } from '../../test/support/running.ts';

const asPostgres = ['setpriv', '--reuid=postgres', '--regid=postgres', '--clear-groups', 'env', '--chdir=/'];

/** Like the receiver, it connects through the door of the process `db`. Returns the pid of its postmaster. */
export async function startStandby(
  cluster: DeployCluster,
  app: string,
  sql: (statement: string) => Promise<string>,
): Promise<number> {
  const { door, instances = [] } = (await cluster.app(app)).processes.find(({ name }) => name === 'db') ?? {};
  const primary = cluster.host(instances[0]?.host ?? '');
  const host = cluster.host((primary.number % cluster.hosts.length) + 1);
  const server = await primary.pidOf(instances[0]?.container ?? '');
  appendFileSync(`/proc/${server}/cwd/pg_hba.conf`, 'host replication postgres all trust\n');
  await sql('SELECT pg_reload_conf()');

  const data = host.path('standby');
  const source = `host=${primary.ip} port=${door} user=postgres application_name=standby`;
  const backup = [postgresProgram('pg_basebackup'), '-d', source, '-D', data, '-R', '--checkpoint=fast'];
  await succeed(host.exec(['install', '-d', '-m', '700', '-o', 'postgres', data]));
  await succeed(host.exec([...asPostgres, ...backup]));
  const given = await sql("SELECT format('--%s=%s', name, setting) FROM pg_settings WHERE source = 'command line'");
  const options = [...given.trim().split('\n'), '--listen_addresses=', `--unix_socket_directories=${data}`];
  const child = host.spawn('standby', [...asPostgres, postgresProgram('postgres'), '-D', data, ...options]);
  await sql("ALTER SYSTEM SET synchronous_standby_names = 'standby'");
  await sql('SELECT pg_reload_conf()');
  return cluster.until('the standby', () => childrenOf(child.pid)[0]);
}

/** The processor time of a process and of its running children. */
export function processorMs(pid: number): number {
  const [user, system] = readProc(`${pid}/stat`).split(') ').at(-1)?.split(' ').slice(11) ?? [];
  return childrenOf(pid).reduce((sum, each) => sum + processorMs(each), 10 * (Number(user ?? 0) + Number(system ?? 0)));
}
