// Finds the way to a PostgreSQL on this host. Commits that wait must never depend on one way, because the user controls both.
import { postgres } from '../../../features/databases/postgres.ts';
import { scriptCall } from '../../../features/databases/scripts.ts';
import { PostgresPrimary, type PrimaryReport } from '../../../features/databases/synchronous/primary.ts';
import { roleStatement } from '../../../features/databases/synchronous/role.ts';
import { type Login, stateOf } from '../../../features/databases/synchronous/session.ts';
import { runCommand } from '../../../lithos/tree/run-command.ts';
import { containerName } from '../../model/state.ts';
import type { StorageContext } from '../context.ts';
import type { Primary } from './guard.ts';
import { agentAccounts } from './logins.ts';
import { serverOf } from './plan.ts';

/** The role is missing, has another password or has lost its rights; no rule admits it; the database is gone. */
const refusals = ['28P01', '42501', '28000', '3D000'];
/** A session in the container costs a process. So a server whose commits do not wait gets one this rarely, and not during a usual start. */
const insideMs = 5_000;

export function localPrimary(context: Pick<StorageContext, 'containers' | 'keys' | 'tree'>): Primary {
  const server = new PostgresPrimary();
  /** The last look from inside. */
  let last: { readonly key: string; readonly atMs: number; readonly report: PrimaryReport | null } | undefined;
  const isRecent = (key: string): boolean =>
    last?.key === key && !last.report?.awaited && performance.now() - last.atMs < insideMs;

  const inside = (container: string, port: number) => async (sql: string) => {
    const command = { words: scriptCall({ engine: postgres, port }, 'inside', [sql]), timeoutMs: 10_000 };
    const end = await runCommand(context.tree.client(), container, command);
    if (end.kind === 'ended' && end.code === 0) return end.output;
    throw new Error(`psql has failed in its container: ${'reason' in end ? end.reason : end.output.trim()}`);
  };

  /** Null: the server has refused the login. */
  function lookAs(login: Login, epoch: number): Promise<PrimaryReport | null> {
    server.use(login);
    return server
      .look(epoch)
      .catch((error) => (refusals.includes(stateOf(error) ?? '') ? null : Promise.reject(error)));
  }

  async function lookByPort(container: string, login: Login, epoch: number, isOpen: boolean) {
    const [key, run] = [`${container} ${login.host} ${isOpen}`, inside(container, login.port)];
    if (isRecent(key) && last?.report) return last.report;
    const report =
      (await lookAs(login, epoch)) ??
      (await run(roleStatement(login.password, isOpen)).then(() => lookAs(login, epoch)));
    if (report !== null) return report;
    server.useInside(run);
    last = { key, atMs: performance.now(), report: await server.look(epoch) };
    return last.report;
  }

  /** The script of a user may commit on the socket before it starts the real server. The first start of an image must not begin to wait there. */
  async function lookWithoutPort(container: string, port: number, epoch: number) {
    if (last?.key !== container) last = { key: container, atMs: performance.now(), report: null };
    if (isRecent(container)) return null;
    server.useInside(inside(container, port));
    const report = await server.look(epoch).catch(() => null);
    last = { key: container, atMs: performance.now(), report: report?.awaited ? report : null };
    return last.report;
  }

  return {
    async look(volume) {
      const instance = serverOf(volume);
      const name = instance && containerName(volume.app.name, instance.key);
      const { phase, network } = context.containers().find((each) => each.name === name) ?? {};
      const [isDraining, isOpen] = [network?.door === 'draining', network?.door === 'open'];
      if (!name || !network || !(isDraining ? server.isConnected : phase === 'running')) {
        server.close();
        last = undefined;
        return null;
      }
      if (isDraining && (await server.leaveIfLast())) return null;
      const [epoch, { port }] = [volume.identity.log?.epoch ?? 0, instance.process];
      const login = { host: network.address, port: network.port, ...agentAccounts(context.keys, volume)[0] } as Login;
      const found = await (network.port === null
        ? lookWithoutPort(name, typeof port === 'number' ? port : postgres.port, epoch)
        : lookByPort(name, login, epoch, isOpen));
      if (found === null) return null;
      const { hasWaiters, ...report } = found;
      return { ...report, isReachable: hasWaiters || isOpen, isEnding: isDraining };
    },
    await: (epoch) => server.await(epoch),
    barrier: (epoch) => server.barrier(epoch),
    evict: () => server.evict(),
    close: () => server.close(),
  };
}
