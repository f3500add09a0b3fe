// What a provider does with an image of a disk.
import { setTimeout as sleep } from 'node:timers/promises';
import { newKey } from '../../../../src/cli/host/setup/secrets.ts';
import { treeClient } from '../../../../src/lithos/tree/client.ts';
import type { Step } from '../draw.ts';
import { type DatabaseApp, databaseApps } from '../history.ts';
import type { SoakHost } from '../host.ts';
import type { Operator } from '../operator.ts';
import { copied } from './copies.ts';

/** Longer than a host waits for a schedule after its boot. */
const cloneMs = 75_000;

/** The image lacks writes that the copies have. */
async function imageOf(operator: Operator, host: SoakHost): Promise<string> {
  const image = await host.saveImage();
  for (const app of databaseApps) {
    await operator.nextWrite(app);
    await copied(operator, app);
  }
  return image;
}

/** A volume with `failover: auto` may have left the host already. */
async function continueFromCopy(operator: Operator, host: SoakHost, app: DatabaseApp): Promise<void> {
  const isBehind = await operator.until(`the report about the files of ${app}`, async () => {
    const { storage = [], warnings } = await operator.app(app);
    if (storage.some(({ name, host: home }) => name === 'data' && home !== host.name)) return 'no';
    return warnings.some((text) => text.includes('than its copy')) && 'yes';
  });
  if (isBehind === 'yes') await operator.run(`volumes move ${(await operator.database(app)).subject}`);
}

export async function resetHolder(operator: Operator, { database, lastsMs }: Step): Promise<string> {
  const { home } = await operator.database(database);
  const homes = await Promise.all(databaseApps.map(async (app) => (await operator.database(app)).home));
  const image = await imageOf(operator, home);
  const end = operator.begin('power cut', home);
  await home.cutPower();
  await sleep(lastsMs / 2);
  await home.bootImage(image).finally(end);
  for (const app of databaseApps.filter((_, index) => homes[index] === home))
    await continueFromCopy(operator, home, app);
  return home.label;
}

export async function cloneHolder(operator: Operator, { database, pick }: Step): Promise<string> {
  const { home } = await operator.database(database);
  const clone = home.sibling(9);
  try {
    await clone.bootImage(await imageOf(operator, home), pick < 0.5 ? {} : { machineId: newKey().slice(0, 32) });
    await sleep(cloneMs);
    const { containers } = await treeClient(clone.path('run/lithos/tree.sock')).status();
    const started = containers.flatMap(({ name, pid }) => (pid === null ? [] : name));
    if (started.length > 0) throw new Error(`the clone of ${home.label} runs ${started.join(', ')}`);
  } finally {
    await clone.destroy();
  }
  return `${home.label}, with ${pick < 0.5 ? 'the same' : 'another'} machine id`;
}
