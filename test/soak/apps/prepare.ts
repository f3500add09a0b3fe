// Brings the three hosts to the state in which the steps begin.
import { query, startClient } from './client.ts';
import { databaseApps } from './history.ts';
import type { Operator } from './operator.ts';
import { writeProjects } from './stack.ts';
import { person } from './steps.ts';
import { copied } from './volumes/copies.ts';

/** The package may be that of version 0.3.0, so this and `SoakHost.setUp` use the commands of that version. */
export async function prepare(operator: Operator, packageFile: string): Promise<void> {
  const { hosts } = operator;
  const [first = operator.host('web1'), second = first, third = first] = hosts;
  writeProjects(operator.projects);
  await Promise.all(hosts.map((host) => host.install(packageFile)));
  await first.setUp(null);
  for (const host of [second, third]) await host.setUp(first);
  operator.note({ prepared: 'hosts' });
  await operator.run(`users add ${person}`);
  await operator.run('secrets set ledger TOKEN', 'first');
  await Promise.all([
    operator.runIn('ledger', 'deploy'),
    operator.runIn('notes', 'deploy'),
    operator.runIn('site', 'deploy', second),
    operator.runIn('site', 'deploy --stage staging', third),
  ]);
  for (const app of databaseApps) await operator.until(`the table of ${app}`, () => query(first, app, 'create'));
}

/** Installs the package of the soak on one host after the other, while the clients write. */
export async function upgrade(operator: Operator): Promise<void> {
  const stopClient = startClient(operator);
  try {
    for (const host of operator.hosts) {
      for (const app of databaseApps) {
        await operator.nextWrite(app);
        await copied(operator, app);
      }
      await host.installPackage(operator.setting.packageFile);
      await host.must('stellwerk setup');
      operator.note({ upgraded: host.label });
    }
  } finally {
    await stopClient();
  }
}
