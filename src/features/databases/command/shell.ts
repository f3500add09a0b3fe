// `stellwerk db shell`. A server that keeps restarting has no container to enter, and would write to the files under repair.
import { randomBytes } from 'node:crypto';
import { requireActive } from '../../../apps/deployment/cluster/requests.ts';
import { startProgram } from '../../../cli/cluster/containers/cp/program.ts';
import { exec } from '../../../cli/cluster/containers/exec.ts';
import { inSteps, sayOnInterrupt } from '../../../cli/remote/interrupt.ts';
import type { Session } from '../../../cli/remote/session.ts';
import { confirm } from '../../../terminal/ask.ts';
import { tell } from '../../../terminal/tell.ts';
import { Isolation } from '../agent/isolation.ts';
import { repairedRelease } from '../agent/select.ts';
import { localCommits } from '../synchronous/at-start.ts';
import { busyError, runningOperation, select } from './select.ts';

/** The files may name a receiver of the log, which cannot reach a server that is started in the shell. */
const withLocalCommits = ['sh', '-c', `PGOPTIONS="$PGOPTIONS -c ${localCommits}" exec "$@"`, 'sh'];

/** Returns the exit code of the program. */
export async function openShell(
  session: Session,
  [word, ...words]: readonly [string | undefined, ...string[]],
  { yes }: { readonly yes?: boolean },
): Promise<number> {
  const { cluster } = session;
  const { app, name, title, view, engine, process: own } = await select(session, word, repairedRelease);
  const enter = (container: string, host: string, lead: readonly string[] = []): Promise<number> =>
    exec(cluster, {
      ...{ container, host, argv: [...lead, ...(words.length > 0 ? words : ['sh'])] },
      terminal: process.stdin.isTTY === true && process.stdout.isTTY === true,
      complain: (text) => tell(`stellwerk db shell: ${text}`),
    });
  const { instances = [], volumes = [] } = view.processes.find((each) => each.name === name) ?? {};
  const ready = instances.find(({ state }) => state === 'ready');
  if (ready !== undefined && !view.stopped) {
    tell(`note: The server of ${title} runs. To change its files, first run:  stellwerk apps stop ${app}`);
    return enter(ready.container, ready.host);
  }

  requireActive(view);
  const running = await runningOperation(cluster, app);
  if (running !== null) throw busyError(running);
  if (view.release === null && view.updates[0]?.outcome === 'running')
    throw new Error(`the first deployment of ${app} has not ended. See:  stellwerk status ${app}`);
  const needsStop = view.release !== null && !view.stopped;
  const host = (volumes[0] ?? view.storage?.find((each) => each.name === own.volumes[0]))?.host;
  if (!host) throw new Error(`no host has the volume of ${title}. See:  stellwerk status ${app}`);
  const stops = `${title} is not ready. ${app} is stopped until the shell ends.`;
  if (needsStop) await (yes ? tell(stops) : confirm(`${stops} Continue?`));

  const owner = { app, name, host, cluster, from: own, to: own, id: randomBytes(6).toString('hex') };
  const { signal } = new AbortController();
  const isolation = new Isolation({ ...owner, signal, exec: (place, argv) => startProgram(cluster, place, argv) }, 1);
  const lapses = `The cluster ends the shell${needsStop ? ` and starts ${app}` : ''} within two minutes.`;
  let code = 0;
  try {
    await isolation.during(async () => {
      const container = await inSteps(lapses, async () => {
        if (needsStop) await isolation.stopApp(`a shell in ${name}`);
        return isolation.startContainer(repairedRelease(view), true);
      });
      sayOnInterrupt(null);
      code = await enter(container, host, engine.family === 'postgres' ? withLocalCommits : []);
    });
  } finally {
    await isolation.end(true).then(
      () => needsStop && tell(`The stop of ${app} for this shell has ended. See:  stellwerk status ${app}`),
      ({ message }: Error) => tell(`${message}\n${lapses}`),
    );
  }
  return code;
}
