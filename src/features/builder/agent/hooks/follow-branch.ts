// Brings the app of a branch to the tip that the forge has now. A delivery only says when to look.

import type { Starter } from '../../../../agent/operations/state.ts';
import { exits } from '../../../../client/exits.ts';
import { parseForgeUrl } from '../../git/forge-url.ts';
import type { Delivery } from '../../git/hook-api.ts';
import { ledgerRecords, type StoredHook } from '../../records.ts';
import type { Branch, Deployer } from '../git/deployer.ts';
import { startGitTask } from '../git/git-task.ts';
import { forgeAddress } from './forge-address.ts';
import { activeHook, secretsOf } from './hook.ts';
import { ledgerIn, repetitionText } from './ledger.ts';
import type { HookPorts } from './ports.ts';

export type Progress = Pick<Delivery, 'state' | 'commit' | 'build' | 'text'>;

const withoutHook: Progress = { state: 'skipped', text: 'The webhook has been removed.' };

/** A preview cannot act on production. */
export function hookStarter(app: string, isProduction: boolean): Starter {
  const schedulerRoles = [isProduction ? app : `${app}_`];
  return { principal: `webhook@${app}`, grant: { role: 'act', schedulerRoles, sees: [app] } };
}

/** Returns the last state, or throws the reason of a failure. */
export async function followBranch(
  ports: HookPorts,
  deployer: Deployer,
  { app, name }: Pick<Branch, 'app' | 'name'>,
  tell: (progress: Progress) => Promise<void>,
): Promise<Progress> {
  const hook = activeHook(ports, app);
  if (hook === null) return withoutHook;
  const isProduction = name === hook.branch;
  const branch: Branch = { app, name, isProduction, isOfWebhook: true, starter: hookStarter(app, isProduction) };
  const target = deployer.targetOf(branch);
  const commit = await fetchTip(ports, app, hook, name);
  if (activeHook(ports, app) === null) return withoutHook;
  if (commit === null) {
    if (isProduction) throw new Error(`${hook.url} has no branch ${name}. Production stays as it is`);
    const { isKept, text } = await deployer.remove(branch);
    return { state: isKept ? 'skipped' : 'removed', text };
  }
  const ledger = ledgerIn(ports.records.get(ledgerRecords.key(app)));
  const repetition = repetitionText({ branch: name, commit }, ledger, ports.state()?.apps[target]);
  if (repetition !== null) return { state: 'skipped', commit, text: repetition };
  const queued = deployer.deploy(branch, { commit, folder: hook.folder, options: {} });
  // Any host may take the request for the removal, so only the record tells of it.
  const quiet = ports.records.onChange(() => {
    if (activeHook(ports, app) === null) queued.stop(`the webhook of ${app} has been removed.`);
  });
  void queued.ended.then(quiet);
  const build = { host: queued.build.host, id: queued.build.id };
  await tell({ state: 'building', commit, build, text: target });
  const { exit, error, release } = await queued.ended;
  if (exit !== exits.fine)
    return { state: 'failed', commit, build, text: error ?? `The deployment of ${target} has failed.` };
  return { state: 'deployed', commit, build, text: release === null ? target : `${target} r${release}` };
}

/** Null: the branch is gone. */
async function fetchTip(ports: HookPorts, app: string, hook: StoredHook, branch: string): Promise<string | null> {
  const { url, hostKeys } = hook;
  const address = await forgeAddress(url);
  const privateKey = parseForgeUrl(url)?.scheme === 'ssh' ? secretsOf(hook, ports.secretsKeyFile).privateKey : null;
  const task = startGitTask(ports.builder, app, address === null ? null : [address]);
  const answer = await task.ask({ kind: 'fetch', forge: { url, address, privateKey, hostKeys }, branch });
  if (answer.kind === 'gone') return null;
  const [commit] = answer.commits;
  if (commit === undefined) throw new Error("the builder's task for git has named no commit");
  return commit;
}
