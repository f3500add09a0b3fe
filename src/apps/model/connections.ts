// GET /v1/connections: the entries of `reaches` that lead out of their app.
import { programsOf } from '../changes/contents.ts';
import { stageOf } from './stages.ts';
import { type AppsState, appsOf, type ConnectionState } from './state.ts';

export const connectionsPath = '/v1/connections';

export interface ConnectionsView {
  readonly connections: readonly ConnectionView[];
}

export interface ConnectionView {
  /** `shop_` stands for all stages of shop. */
  readonly app: string;
  readonly target: string;
  /** `allowed`: no release in use names it. */
  readonly state: 'open' | 'allowed' | 'revoked';
  /** Who has allowed or revoked it, and when. Null: a deployment has opened it. */
  readonly by: string | null;
  readonly at: number | null;
}

/** Null for a network. */
export function targetAppOf(target: string): string | null {
  return /^[\d.]+\/\d+$/.test(target) ? null : (/^([a-z\d][a-z\d_-]*)\//.exec(target)?.[1] ?? null);
}

export function connectionsView(state: AppsState | null): ConnectionsView {
  const decisions = state?.connections ?? {};
  const view = (app: string, target: string, decided: ConnectionState | undefined, isUsed: boolean): ConnectionView => {
    const { allowed = true, by = null, at = null } = decided ?? {};
    return { app, target, state: !allowed ? 'revoked' : isUsed ? 'open' : 'allowed', by, at };
  };
  const all = new Map(Object.entries(decisions).map(([key, each]) => [key, view(each.app, each.target, each, false)]));
  for (const { name, specs } of appsOf(state)) {
    const programs = Object.values(specs).flatMap((spec) => [...programsOf(spec).values(), spec.shell ?? []].flat());
    for (const target of programs.flatMap(({ reaches }) => reaches).filter((each) => targetAppOf(each) !== name)) {
      const [own, shared] = [name, `${stageOf(name)?.app ?? ''}_`].map((each) => decisions[`${each} ${target}`]);
      const decided = shared && shared.at > (own?.at ?? 0) ? shared : own;
      all.set(`${name} ${target}`, view(name, target, decided, true));
    }
  }
  return { connections: [...all].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, each]) => each) };
}
