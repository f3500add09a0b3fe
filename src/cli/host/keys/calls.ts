// `stellwerk _keys CALL`: the part of `stellwerk keys replace` that runs as root on a host.

import { existsSync, rmSync } from 'node:fs';
import type { AgentOptions } from '../../../agent/options/agent.ts';
import { ensureText } from '../../../apps/setup/files.ts';
import { type KeyChange, type KeyName, keyChangeFile, readKeyChange } from '../../../apps/setup/key-change.ts';
import { keyFileOf, keyNames } from '../../../apps/setup/keys.ts';
import { errorText } from '../../../base/error-text.ts';
import { parse } from '../../../base/schema.ts';
import { readTextFile } from '../../../base/text-file.ts';
import { call } from '../../../client/call.ts';
import { readTokens } from '../../../http/access/token.ts';
import { tunnelKeyFile } from '../../../lithos/tunnel/keys.ts';
import { localAgent, readAgentConfig } from '../setup/agent-config.ts';
import type { HostKeys, KeyCalls } from './api.ts';
import { deployKeyObstacle } from './key-files.ts';
import { keyRequests } from './messages.ts';
import { isOfSetup, takeStep } from './steps.ts';

type Handlers = {
  readonly [C in keyof KeyCalls]: (request: KeyCalls[C][0], options: AgentOptions) => Promise<KeyCalls[C][1]>;
};

const handlers: Handlers = {
  inspect: (_, options) => inspect(options),
  async begin(given, { configDir }) {
    return save(configDir, { keys: {}, done: [], ...readKeyChange(configDir), ...given });
  },
  async step(request, options) {
    const { owner, name, phase, key } = request;
    const before = ownChange(options.configDir, owner);
    // A repeated command must find a key that is in use. A password it asks for again, because a person must know it.
    const keys = name === 'backups' ? before.keys : { ...before.keys, [name]: key };
    const change = save(options.configDir, { ...before, keys });
    const result = await takeStep(request, options);
    if (result.waitsFor === undefined)
      save(options.configDir, { ...change, done: [...change.done, `${name} ${phase}`] });
    return result;
  },
  async finish({ owner }, { configDir }) {
    ownChange(configDir, owner);
    rmSync(keyChangeFile(configDir));
    return {};
  },
};

export async function answerKeyCall(name = ''): Promise<void> {
  try {
    if (!isCall(name)) throw new Error('this command is a part of: stellwerk keys replace HOST…');
    process.umask(0o022);
    const answer = await answerTo(name, JSON.parse(readTextFile(0)));
    process.stdout.write(`${JSON.stringify(answer)}\n`);
  } catch (error) {
    process.stderr.write(`${errorText(error)}\n`);
    process.exitCode = 1;
  }
}

function isCall(name: string): name is keyof KeyCalls {
  return Object.hasOwn(handlers, name);
}

function answerTo<C extends keyof KeyCalls>(name: C, request: unknown): Promise<KeyCalls[C][1]> {
  return handlers[name](parse(keyRequests[name], request) as KeyCalls[C][0], readAgentConfig().options);
}

async function inspect(options: AgentOptions): Promise<HostKeys> {
  const { configDir, clusterKeyFile, tokenFile, lithosMaster } = options;
  if (clusterKeyFile === undefined || tokenFile === undefined)
    throw new Error('stellwerk-agent has no cluster key or no tokens here, so "stellwerk setup" has not set it up');
  const ofApps = keyNames.filter((name) => existsSync(keyFileOf(configDir, name)));
  const { repository, drill } = await call(localAgent(options), 'GET /v1/cluster-backups');
  const names: readonly KeyName[] = [
    ...(['cluster', 'tokens', ...ofApps] as const),
    ...(existsSync(tunnelKeyFile(lithosMaster)) ? (['tunnel'] as const) : []),
    ...(repository !== null && drill === undefined && ofApps.includes('secrets') ? (['backups'] as const) : []),
  ];
  const deploy = ofApps.includes('deploy') ? deployKeyObstacle(options) : null;
  const ownTokens = readTokens(readTextFile(tokenFile), tokenFile).flatMap((token) =>
    isOfSetup(token) ? [] : token.name,
  );
  return { names, obstacles: deploy === null ? {} : { deploy }, change: readKeyChange(configDir), ownTokens };
}

function ownChange(configDir: string, owner: string): KeyChange {
  const change = readKeyChange(configDir);
  if (change?.owner !== owner) throw new Error('another command has taken the change over');
  return change;
}

function save(configDir: string, change: KeyChange): KeyChange {
  ensureText(keyChangeFile(configDir), `${JSON.stringify(change)}\n`, 0o600);
  return change;
}
