// The pushes that this host is receiving.

import { randomBytes } from 'node:crypto';
import type { Starter } from '../../../../agent/operations/state.ts';
import { errorText } from '../../../../base/error-text.ts';
import { json, RequestFailure } from '../../../../http/route.ts';
import type { OpenedPush, PushView } from '../../git/api.ts';
import type { pushCall } from '../../peers/messages.ts';
import type { HostHandler } from '../ports.ts';
import type { Deployer } from './deployer.ts';
import { startGitTask } from './git-task.ts';
import type { GitPorts } from './ports.ts';
import { type Push, receivedPush } from './push.ts';

interface Entry {
  readonly app: string;
  readonly principal: string;
  readonly push: Push;
  readonly silence: NodeJS.Timeout;
}

/** Each has a task, which runs outside the queue of builds. */
const maxPushes = 8;
const followMs = 10_000;
/** A client follows its push all the time, also while git is busy with a hook or with the pack. */
const silenceMs = 45_000;

export function pushHandler({ builder, hostname }: GitPorts, deployer: Deployer): HostHandler<typeof pushCall> {
  const entries = new Map<string, Entry>();

  function close(id: string): void {
    const entry = entries.get(id);
    entries.delete(id);
    clearTimeout(entry?.silence);
    entry?.push.abandon();
  }

  async function open(app: string, sender: Starter): Promise<OpenedPush> {
    if (entries.size >= maxPushes)
      throw new RequestFailure(409, `${hostname} is receiving ${maxPushes} pushes. Push again in a minute`);
    const [id, task] = [randomBytes(12).toString('hex'), startGitTask(builder, app, null)];
    const silence = setTimeout(() => close(id), silenceMs).unref();
    entries.set(id, { app, principal: sender.principal, push: receivedPush(app, task, deployer), silence });
    try {
      const [answer, branches] = await Promise.all([task.ask({ kind: 'open' }), deployer.branches(app, sender)]);
      return { app, host: hostname, id, branches, haves: answer.kind === 'haves' ? answer.commits : [] };
    } catch (error) {
      close(id);
      throw new RequestFailure(409, `${hostname} cannot receive the push: ${errorText(error)}`);
    }
  }

  return async (call, sender) => {
    if (call.verb === 'open') return json(await open(call.app, sender));
    const entry = entries.get(call.id);
    if (entry?.app !== call.app || entry.principal !== sender.principal)
      throw new RequestFailure(404, `${hostname} no longer knows this push, as after a restart. Push again`);
    entry.silence.refresh();
    switch (call.verb) {
      case 'follow':
        return json(await viewOf(entry.push));
      case 'commands':
        entry.push.begin(call.commands, sender);
        return json({});
      case 'pack':
        await entry.push.take(call.piece);
        return json({});
      case 'close':
        close(call.id);
        return json({});
      default:
        return call satisfies never;
    }
  };
}

function viewOf(push: Push): Promise<PushView> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve({ outcomes: null }), followMs).unref();
    void push.outcomes.then((outcomes) => {
      clearTimeout(timer);
      resolve({ outcomes });
    });
  });
}
