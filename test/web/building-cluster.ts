// Serves the built UI with the real routes of builds and apps. The apps are a model, and the test plays each build's program.
import { onTestFinished } from 'vitest';
import { guardedRoutes } from '../../src/agent/reading/apply.ts';
import { systemClock } from '../../src/base/clock.ts';
import { openBuilder, type RunningBuilder } from '../../src/features/builder/agent/builder.ts';
import { openBuildStore } from '../../src/features/builder/agent/store.ts';
import { type BuildSummary, defaultSettings } from '../../src/features/builder/api.ts';
import { type DeployMessage, messageLine } from '../../src/features/builder/messages.ts';
import { builderRecord } from '../../src/features/builder/model/settings-key.ts';
import type { TaskEnd, TaskListener, TaskOrder } from '../../src/features/builder/task.ts';
import { readTokens } from '../../src/http/access/token.ts';
import { json, type Route, type Stream } from '../../src/http/route.ts';
import { router } from '../../src/http/router.ts';
import { startHttp } from '../../src/http/server.ts';
import { declaredEndpoints } from '../support/declarations.ts';
import { modelCommands } from '../support/model-commands.ts';
import { modelRoutes } from '../support/model-routes.ts';
import { ModelUploads } from '../support/model-uploads.ts';
import { scratchFolder } from '../support/scratch.ts';
import { builtUi } from './browser.ts';
import { simulatedStatus } from './simulated.ts';

const endpoints = await declaredEndpoints();
/** The routes that stand in for those of an agent show what these do. */
const showsOf = ({ method, path }: Route) => endpoints.get(`${method} ${path}`)?.shows ?? {};

export interface PlayedBuild extends BuildSummary {
  print(line: string): void;
  say(message: DeployMessage): void;
  end(exit: number): Promise<unknown>;
}

const hosts = ['h1', 'h2'];
const people = { anna: 'admin', ben: 'act:shop', vera: 'view' } as const;
const secretOf = (name: string) => `the-token-of-${name}-in-this-test`;

/** The browser talks to h1, and h2 builds. Without `hasBuilder`, h1 is like an agent that only monitors. */
export async function buildingCluster({ hasBuilder = true } = {}) {
  const { model, clock, exits, project } = await modelCommands();
  const { dir, remove } = scratchFolder('build-pages-');
  const silent = new Set<string>();
  const tasks = new Map<string, { readonly listener: TaskListener; end(exit: number | null): void }>();
  let ticks = 0;
  const builders = new Map<string, RunningBuilder>(hosts.map((host) => [host, builderOf(host)]));
  const on = (host: string) => builders.get(host) as RunningBuilder;

  function builderOf(host: string): RunningBuilder {
    const peer = (id: string) => ({ id, hostname: id, addr: id, name: id, liveness: 'alive' });
    const onChange = () => () => {};
    return openBuilder({
      peers: { self: peer(host), members: () => hosts.filter((each) => each !== host).map(peer) },
      http: {
        async postOnce(addr: string, path: string, body: unknown) {
          const value = silent.has(addr) ? null : await answerOf(on(addr).routes, path, { principal: 'cluster', body });
          if (silent.has(addr)) throw new Error('no route to host');
          return value;
        },
      },
      records: {
        onChange,
        get: (key: string) => (key === builderRecord ? { ...defaultSettings, isEnabled: true } : null),
      },
      service: {
        lack: () => null,
        start({ app }: TaskOrder, listener: TaskListener) {
          const ended = new Promise<TaskEnd>((resolve) => {
            tasks.set(app, { listener, end: (exit) => resolve({ exit, cause: null, text: null }) });
          });
          return { ended, send: async () => {}, stop: () => tasks.get(app)?.end(null) };
        },
      },
      // Builds are sorted by their time, which stands still in the model.
      clock: { wallMs: () => clock.wallMs() + ++ticks, after: systemClock.after },
      store: openBuildStore(`${dir}/${host}`, () => {}),
      ...{ people: { now: () => [], onChange }, addr: '127.0.0.1:1', signer: () => () => ({}) },
      ...{ addresses: () => [], names: () => hosts },
      candidates: () => hosts.map((each) => ({ host: each, architecture: 'amd64', isDrained: false })),
    } as never);
  }

  const ofApps = modelRoutes({ model, clock, uploads: new ModelUploads(model), standbys: () => null });
  const routes = [...ofApps, ...lackingInModel(() => clock.wallMs()), ...(hasBuilder ? on('h1').routes : [])];
  const lines = Object.entries(people).map(([name, role]) => `${name} ${role} ${secretOf(name)}\n`);
  const server = await startHttp({
    ...{ host: '127.0.0.1', port: 0, staticDir: builtUi, tokens: readTokens(lines.join(''), 'tokens') },
    routes: guardedRoutes(
      routes.map((route) => ({ ...route, shows: showsOf(route), unshared: true })),
      () => Object.keys(model.state.apps),
    ),
    streams: [liveStream(() => answerOf(ofApps, '/v1/overview'))],
  });
  onTestFinished(async () => {
    await Promise.all([...builders.values()].map((each) => each.stop()));
    await server.stop(0);
    remove();
  });

  return {
    silent,
    url: (path: string, as: keyof typeof people | null = 'ben') =>
      `${server.url}${path}${as === null ? '' : `#token=${secretOf(as)}`}`,
    async deploy(app: string, version: string): Promise<void> {
      await clock.sleep(5_000);
      await exits(0, 'deploy', { cwd: project(app, { version, 'stellwerk.yaml': 'instances: 1\n' }) });
    },
    build(app: string, branch = 'main'): PlayedBuild {
      const { build, ended } = on('h2').queue(
        { app, source: { kind: 'commit', branch, commit: '3f9c2e1'.padEnd(40, '0') }, options: {} },
        { principal: 'anna', grant: { role: 'admin', schedulerRoles: null } },
      );
      const print = (line: string) => tasks.get(app)?.listener.line(line);
      return {
        ...{ ...build, print },
        say: (message) => messageLine(message).split('\n').forEach(print),
        end(exit) {
          tasks.get(app)?.end(exit);
          return ended;
        },
      };
    },
  };
}

/** With a request, it is a POST. */
async function answerOf(routes: readonly Route[], path: string, request?: object): Promise<unknown> {
  const match = router(routes).match(request ? 'POST' : 'GET', path);
  if (match.kind !== 'route') throw new Error(`no route for ${path}`);
  const reply = await match.route.handle({ params: match.params, query: new URLSearchParams(), ...request } as never);
  return 'json' in reply ? JSON.parse(JSON.stringify(reply.json)) : null;
}

function lackingInModel(now: () => number): readonly Route[] {
  const answers: Readonly<Record<string, () => unknown>> = {
    '/status': () => simulatedStatus(now()),
    '/v1/problems': () => ({ problems: [] }),
    '/v1/events': () => ({ events: [], notes: [] }),
    '/v1/usage': () => ({ apps: {} }),
  };
  return Object.entries(answers).map(([path, answer]) => ({
    ...{ method: 'GET', path, access: 'read', summary: 'for the pages' },

    handle: () => json(answer()),
  }));
}

function liveStream(overview: () => Promise<unknown>): Stream {
  return {
    path: '/v1/live',
    summary: 'the overview of the model',
    open(_query, send) {
      const timer = setInterval(() => void overview().then(send), 300);
      return () => clearInterval(timer);
    },
  };
}
