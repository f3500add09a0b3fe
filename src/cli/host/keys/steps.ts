// One step of a change of keys on this host. Each step can be repeated.

import { chownSync, existsSync, renameSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { AgentOptions } from '../../../agent/options/agent.ts';
import { sealCredentials } from '../../../apps/model/credentials.ts';
import { recordsFileName } from '../../../apps/model/records-files.ts';
import { ensureText } from '../../../apps/setup/files.ts';
import type { Phase } from '../../../apps/setup/key-change.ts';
import { readTextFile } from '../../../base/text-file.ts';
import type { Replied } from '../../../client/call.ts';
import { answerOf, ask, call } from '../../../client/call.ts';
import { realTime } from '../../../client/clock.ts';
import { poll } from '../../../client/poll.ts';
import { readKeys } from '../../../features/access/identity.ts';
import { backupCredentials } from '../../../features/backups/access.ts';
import { repositoryMs, withListingMs } from '../../../features/backups/command/show.ts';
import { readTokens, receiveKeyName, type Token } from '../../../http/access/token.ts';
import { tunnelInterface } from '../../../lithos/tunnel/api.ts';
import { newTunnelKey, tunnelKeyFile } from '../../../lithos/tunnel/keys.ts';
import { treeAt } from '../doctor/apps.ts';
import { localAgent } from '../setup/agent-config.ts';
import { run } from '../setup/programs.ts';
import { newKey, newToken, writeKeys, writeSecret } from '../setup/secrets.ts';
import { agentOwner, isCurrent, reloadAgent, restartAgent } from '../setup/service.ts';
import type { StepRequest, StepResult } from './api.ts';
import { changeDeployKey, changeSecretsKey, keysAfter, recordsOutlast } from './key-files.ts';

const limitMs = 60_000;

export async function takeStep({ name, phase, key = '' }: StepRequest, options: AgentOptions): Promise<StepResult> {
  if (phase === 'convert')
    return { conversion: await call(localAgent(options), 'POST /v1/keys/convert', { timeoutMs: limitMs }) };
  if (name === 'backups') return changePassword(options, phase, key);
  if (name === 'tokens') await replaceTokens(options);
  else if (name === 'tunnel') await replaceTunnelKey(options);
  else if (name === 'cluster') changeClusterKey(options, phase, key);
  else (name === 'secrets' ? changeSecretsKey : changeDeployKey)(options, phase, key);
  if (name === 'secrets' || name === 'deploy') reloadAgent();
  return {};
}

function changeClusterKey({ clusterKeyFile: file = '', storageDir }: AgentOptions, phase: Phase, next: string): void {
  const keys = readKeys(file);
  const before = keys.map((key) => key.toString('hex'));
  const records = join(storageDir, recordsFileName);
  if (phase === 'drop' && existsSync(records) && !recordsOutlast(readTextFile(records), keys, Buffer.from(next, 'hex')))
    throw new Error(
      `the agent has not signed ${records} with the new key yet. "stellwerk status" says why it cannot write there`,
    );
  const after = keysAfter(phase, before, next);
  const isChanged = after.join() !== before.join();
  if (isChanged) writeKeys(file, after, agentOwner().gid);
  if (isChanged || !isCurrent([file])) restartAgent();
}

/** Other programs use the other tokens, so those stay. */
export function isOfSetup({ name, role }: Token): boolean {
  return role === 'admin' && name.startsWith('root@');
}

async function replaceTokens(options: AgentOptions): Promise<void> {
  const file = options.tokenFile ?? '';
  const before = readTextFile(file);
  const ofSetup = readTokens(before, file).filter(isOfSetup);
  const after = ofSetup.reduce((text, { secret }) => text.replace(secret, newToken()), before);
  if (after !== before) writeSecret(file, after, agentOwner().gid);
  const keyFile = join(dirname(file), receiveKeyName);
  if (existsSync(keyFile)) replaceReceiveKey(keyFile);
  reloadAgent();
  await until(
    'the agent does not accept the new token',
    async () => (await ask(localAgent(options), 'GET /v1/people')).ok,
  );
}

/** The file gets its owner before its name, so that an interruption locks nobody out. */
function replaceReceiveKey(file: string): void {
  const { uid, gid } = statSync(file);
  const next = `${file}.next`;
  ensureText(next, `${newKey()}\n`, 0o440);
  chownSync(next, uid, gid);
  renameSync(next, file);
}

/** Ends when each other host has answered a handshake with the new key, so that the connections of only one host stall at a time. */
async function replaceTunnelKey({ lithosMaster }: AgentOptions): Promise<void> {
  const handshakes = (): readonly number[] =>
    [...run('wg', 'show', tunnelInterface, 'latest-handshakes').output.matchAll(/\t(\d+)$/gm)].map(([, at]) =>
      Number(at),
    );
  ensureText(tunnelKeyFile(lithosMaster), `${newTunnelKey()}\n`, 0o600);
  await treeAt(lithosMaster).reload();
  const before = Math.max(...handshakes());
  reloadAgent();
  await until('the other hosts do not accept the new key of the tunnel', async () =>
    handshakes().every((at) => at > before),
  );
}

async function changePassword(options: AgentOptions, phase: Phase, password: string): Promise<StepResult> {
  const agent = localAgent(options);
  const { publicKey } = await call(agent, 'GET /v1/cluster-backups');
  const resultOf = <A>(reply: Replied<A>, result: (answer: A) => StepResult): StepResult =>
    !reply.ok && reply.refusal.isLocked === true ? { waitsFor: 'the repository is in use' } : result(answerOf(reply));
  if (phase !== 'use') {
    const reply = await ask(agent, 'POST /v1/cluster-backups/retire-passwords', { timeoutMs: withListingMs });
    return resultOf(reply, (retirement) => ({ retirement }));
  }
  const body = { sealed: sealCredentials(backupCredentials, password, publicKey ?? '') };
  const reply = await ask(agent, 'POST /v1/cluster-backups/password', { body, timeoutMs: repositoryMs });
  return resultOf(reply, ({ isChanged }) => ({ isUnchanged: isChanged === false }));
}

async function until(failure: string, isDone: () => Promise<boolean>): Promise<void> {
  if (!(await poll(realTime, limitMs, isDone, Boolean))) throw new Error(failure);
}
