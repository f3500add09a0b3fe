// Steps for the standby, the key `databases` and the floating address. Each leaves the paired app in `ams`.
import { setTimeout as sleep } from 'node:timers/promises';
import { askReadiness, floating, query } from '../client.ts';
import type { SiteKind, Step } from '../draw.ts';
import { injectFault, switchOff } from '../faults.ts';
import { pairedApp, seconds } from '../history.ts';
import type { SoakHost } from '../host.ts';
import type { Action, Operator } from '../operator.ts';
import { dataUpToIn } from '../status.ts';
import { addressHolder, expectStandby } from './pair.ts';

/** The manual promises 5 s. The rest is for the pause between two requests. */
const addressMovesMs = 6_500;

function remoteOf({ remote }: Operator): SoakHost {
  if (remote === null) throw new Error('there is no second site');
  return remote;
}

async function inRemote(operator: Operator, line: string): Promise<void> {
  const { code, output } = await operator.shell(`stellwerk ${line}`, remoteOf(operator));
  if (code !== 0) throw new Error(`stellwerk ${line} ended with ${code} in ams:\n${output}`);
}

/** Waits until the app works in `fra`, and `ams` could take it. */
async function awaitReversal(operator: Operator): Promise<void> {
  await operator.nextWrite(pairedApp);
  const sinceMs = operator.nowMs();
  await operator.until('the standby in ams', async () => expectStandby(operator, await operator.status(), sinceMs));
}

/** The leader is killed during the way back. The switch may fail then, but must lose nothing. */
async function switchSite(operator: Operator, { delayMs, pick }: Step): Promise<string> {
  await inRemote(operator, `sites switch ${pairedApp} fra`);
  await awaitReversal(operator);
  const leader = await operator.leader();
  operator.doomed = [leader];
  const switching = operator.attempt(`sites switch ${pairedApp} ams`);
  await sleep(500 + delayMs);
  const mend = await injectFault(operator, 'kill agent', leader, pick);
  const { code } = await switching.finally(mend);
  if (code === 0) return 'the next leader continued';
  await awaitReversal(operator);
  await operator.run(`sites switch ${pairedApp} ams`);
  return `repeated after exit code ${code}`;
}

async function loseSite(operator: Operator, { pick }: Step): Promise<string> {
  const remote = remoteOf(operator);
  await sleep(pick * 8_000);
  await remote.cutPower();
  const cutMs = operator.nowMs();
  const output = await operator.run(`sites takeover ${pairedApp} --yes`).finally(() => remote.switchOn());
  const upToMs = dataUpToIn(output);
  if (upToMs === null) throw new Error(`the takeover reports no time: ${output}`);
  const fromMs = upToMs - operator.startMs;
  operator.history.losses.push({ app: pairedApp, fromMs, toMs: cutMs });
  await awaitReversal(operator);
  await operator.run(`sites switch ${pairedApp} ams`);
  return `the copy was ${seconds(cutMs - fromMs)} behind`;
}

async function loadDump(operator: Operator): Promise<void> {
  const [fromMs, file] = [operator.nowMs(), `/root/${operator.nextNumber()}.sql.gz`];
  await inRemote(operator, `db dump ${pairedApp}/db ${file}`);
  const later = await operator.nextWrite(pairedApp);
  await inRemote(operator, `db load ${pairedApp}/db ${file} --yes`);
  operator.history.losses.push({ app: pairedApp, fromMs, toMs: operator.nowMs() });
  const rows = await operator.until('the rows', () => query(floating, pairedApp, 'all'));
  if (rows.includes(`${later}`)) throw new Error(`write ${later} is newer than the dump, but is still there`);
}

async function loseAddress(operator: Operator): Promise<string> {
  const holder = await addressHolder(operator);
  const switchOn = await switchOff(operator, holder);
  const cutMs = operator.nowMs();
  try {
    await operator.until('the move of the address', () => askReadiness(floating, 500).then(() => true));
    const tookMs = operator.nowMs() - cutMs;
    const text = `the address left ${holder.label} after ${seconds(tookMs)}`;
    if (tookMs > addressMovesMs * operator.patience) throw new Error(text);
    return text;
  } finally {
    await switchOn();
  }
}

export const siteActions: Readonly<Record<SiteKind, Action>> = {
  'switch site': { run: switchSite },
  'lose site': { run: loseSite },
  'load dump': { run: loadDump },
  'lose address': { run: loseAddress },
};
