// GET /v1/connections: the entries of `reaches` that lead out of their app.
import { advice, adviceText, stellwerk } from '../../base/advice.ts';
import { programsOf } from './contents.ts';
import { stageOf } from './stages.ts';
import { type AppsState, appsOf, type ConnectionState } from './state.ts';

export interface ConnectionsView {
  readonly connections: readonly ConnectionView[];
}

export interface ConnectionView {
  /** `shop_` stands for all stages of shop. */
  readonly app: string;
  readonly target: string;
  /** `allowed`: no release in use names it. `ended`: its target was removed. */
  readonly state: 'open' | 'allowed' | 'revoked' | 'ended';
  /** Who has allowed or revoked it, and when. Null: a deployment has opened it, or it has ended. */
  readonly by: string | null;
  readonly at: number | null;
}

const dataPrefix = 'data:';

/** The target that lets stages copy the volumes of the app. Like a network, it needs an administrator. */
export function dataTarget(source: string): string {
  return dataPrefix + source;
}

/** Null: the target is a process or a network. */
export function dataSourceIn(target: string): string | null {
  return target.startsWith(dataPrefix) ? target.slice(dataPrefix.length) : null;
}

/** The apps whose data the stage may copy. The later one of the decisions for it and for all stages counts. */
export function dataSourcesOf(connections: ConnectionsView['connections'], stage: string): readonly string[] {
  const owner = stageOf(stage)?.app;
  const own = connections.filter(({ app }) => owner !== undefined && (app === stage || app === `${owner}_`));
  const last = new Map(own.toSorted((a, b) => (a.at ?? 0) - (b.at ?? 0)).map(({ target, state }) => [target, state]));
  return [...last].flatMap(([target, state]) => (state === 'allowed' ? (dataSourceIn(target) ?? []) : []));
}

/** Null for a network, and for data. */
export function targetAppOf(target: string): string | null {
  return /^[\d.]+\/\d+$/.test(target) ? null : (/^([a-z\d][a-z\d_-]*)\//.exec(target)?.[1] ?? null);
}

/** An entry of `reaches` without its port. */
export function processOfEntry(entry: string): string {
  return entry.replace(/:\d+$/, '');
}

export function connectionsView(state: AppsState | null): ConnectionsView {
  const decisions = state?.connections ?? {};
  const view = (app: string, target: string, decided: ConnectionState | undefined, isUsed: boolean): ConnectionView => {
    if (decided?.ended) return { app, target, state: 'ended', by: null, at: null };
    const { allowed = true, by = null, at = null } = decided ?? {};
    return { app, target, state: !allowed ? 'revoked' : isUsed ? 'open' : 'allowed', by, at };
  };
  const made = Object.entries(decisions).filter(([, { ended }]) => !ended);
  const all = new Map(made.map(([key, each]) => [key, view(each.app, each.target, each, false)]));
  for (const { name, specs } of appsOf(state)) {
    const programs = Object.values(specs).flatMap((spec) => [...programsOf(spec).values(), spec.shell ?? []].flat());
    const targets = programs.flatMap(({ reaches }) => reaches).map(processOfEntry);
    for (const target of targets.filter((each) => targetAppOf(each) !== name)) {
      const [own, shared] = [name, `${stageOf(name)?.app ?? ''}_`].map((each) => decisions[`${each} ${target}`]);
      const decided = shared && shared.at > (own?.at ?? 0) ? shared : own;
      all.set(`${name} ${target}`, view(name, target, decided, true));
    }
  }
  return { connections: [...all].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, each]) => each) };
}

/** The ended connections of an app whose target exists again. */
export function connectionWarnings(state: AppsState, app: string): readonly string[] {
  if (!Object.values(state.connections ?? {}).some((each) => each.ended && each.app === app)) return [];
  return connectionsView(state).connections.flatMap(({ app: caller, target, state: now }) => {
    const owner = targetAppOf(target) ?? '';
    if (caller !== app || now !== 'ended' || state.apps[owner]?.release === undefined) return [];
    return endedText(app, target);
  });
}

export function endedText(app: string, target: string): string {
  const owner = targetAppOf(target) ?? '';
  return adviceText(
    advice`${app} cannot reach ${target}, because ${owner} was removed and deployed again. Someone who may act on ${owner} can allow it: ${stellwerk('connections', 'allow', app, target)}`,
  );
}
