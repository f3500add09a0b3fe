import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { SessionOptions } from '../../src/apps/deployment/session.ts';
import type { AppView } from '../../src/apps/model/api.ts';
import type { StandbysView } from '../../src/apps/model/standby-view.ts';
import { ensureText } from '../../src/apps/setup/files.ts';
import { agentClient } from '../../src/client/agent.ts';
import type { ClusterOptions } from '../../src/client/cluster.ts';
import { readTokens } from '../../src/http/access/token.ts';
import type { Route } from '../../src/http/route.ts';
import { startHttp } from '../../src/http/server.ts';
import { generateKey, privateKeyText } from '../../src/ssh/private-key.ts';
import { accepted } from './accepted.ts';
import { type Outcome, runInProcess } from './in-process.ts';
import { ModelClock, type Step } from './model-clock.ts';
import { ModelCluster } from './model-cluster.ts';
import { modelRoutes } from './model-routes.ts';
import { ModelUploads } from './model-uploads.ts';
import { scratchFolder } from './scratch.ts';

export interface ModelOptions {
  /** The rights of further people, as in a token file: `{ anna: 'act:shop' }`. `root` is an administrator. */
  readonly people?: Readonly<Record<string, string>>;
  /** For a model that is a part of a larger simulation. Default: one of its rounds. */
  readonly step?: Step;
  /** For what the model lacks. */
  readonly routes?: readonly Route[];
  readonly standbys?: () => StandbysView;
}

export interface ModelRun {
  /** Default: root. */
  readonly as?: string;
  /** Default: a folder without a project. */
  readonly cwd?: string;
  readonly input?: string;
  readonly env?: Readonly<Record<string, string>>;
}

export interface ModelCommands {
  readonly model: ModelCluster;
  readonly clock: ModelClock;
  /** For a client other than the command line, with the rights of root. */
  readonly access: ClusterOptions & Pick<SessionOptions, 'upload'>;
  /** Spaces separate the words of the line. */
  run(line: string, options?: ModelRun): Promise<Outcome>;
  /** Like `run`, but asserts the exit code, and returns the output. */
  exits(code: number, line: string, options?: ModelRun): Promise<string>;
  /** Writes or changes the files of a folder, and returns its path. */
  folder(name: string, files: Readonly<Record<string, string>>): string;
  /** Like `folder`, for a project that is a lithos image with the process `web`. */
  project(name: string, files: Readonly<Record<string, string>>): string;
  app(name: string): Promise<AppView>;
}

const image = { 'config/web.yaml': 'executable: /bin/server\n' };

/**
 * Runs the real command line against a model cluster in virtual time, until the end of the test. The HTTP server with
 * its tokens, the routes of apps and the scheduler are real. Hosts, sync and time are not.
 */
export async function modelCommands(model = new ModelCluster(3), options: ModelOptions = {}): Promise<ModelCommands> {
  const { step = async (button) => (await model.round(...(button ? [button] : [])))[0] } = options;
  const { dir: home, remove } = scratchFolder('model-', 'disk');
  onTestFinished(remove);
  ensureText(join(home, '.ssh/id_ed25519'), privateKeyText(generateKey()), 0o600);
  const tokenFile = join(home, '.config/stellwerk/tokens');
  const lines = Object.entries({ root: 'admin', ...options.people }).map(
    (each) => `${each.join(' ')} ${randomUUID()}\n`,
  );
  ensureText(tokenFile, lines.join(''), 0o600);
  const tokens = readTokens(lines.join(''), tokenFile);

  const [clock, uploads] = [new ModelClock(model, step), new ModelUploads(model)];
  await clock.press({ role: 'hosts', action: 'domain', name: 'apps.test' });
  const routes = modelRoutes({ model, clock, uploads, standbys: options.standbys ?? (() => null) });
  // The server would share answers for a span of real time.
  const unshared = [...routes, ...(options.routes ?? [])].map((route) => ({ ...route, unshared: true }));
  const server = await startHttp({ host: '127.0.0.1', port: 0, tokens, routes: unshared });
  onTestFinished(() => server.stop(0));

  const run: ModelCommands['run'] = (line, { as = 'root', cwd = home, input = '', env } = {}) =>
    runInProcess(
      [...line.split(' '), '--to', `127.0.0.1:${server.port}`, '--as', as],
      { cwd, input, env: { PATH: process.env.PATH, HOME: home, ...env } },
      { clock, upload: (wish) => uploads.upload(wish) },
    );
  const folder: ModelCommands['folder'] = (name, files) => {
    for (const [path, text] of Object.entries(files)) ensureText(join(home, name, path), text);
    return join(home, name);
  };
  return {
    model,
    clock,
    access: {
      to: `127.0.0.1:${server.port}`,
      tokenFile,
      as: 'root',
      identity: join(home, '.ssh/id_ed25519'),
      clock,
      upload: (wish) => uploads.upload(wish),
    },
    run,
    async exits(code, line, how) {
      const outcome = await run(line, how);
      expect(outcome.code, `stellwerk ${line}\n${outcome.output}`).toBe(code);
      return outcome.output;
    },
    folder,
    project(name, files) {
      ensureText(join(home, name, 'bin/server'), 'never runs', 0o755);
      return folder(name, { ...image, ...files });
    },
    app: async (name) =>
      accepted(await agentClient(server.url, tokens[0]?.secret ?? null).get(`/v1/apps/${name}`)) as AppView,
  };
}
