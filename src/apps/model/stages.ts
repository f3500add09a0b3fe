// A stage runs a project beside production, as an app of its own. apps/stages.lua has the same rules for names.
import { formatDuration } from '../../base/quantities.ts';
import { stagePattern } from '../../http/access/covered-roles.ts';
import type { AppState, AppsState } from './state.ts';

/** Stands for the app itself wherever a stage is expected. */
export const production = 'production';

export const expiryRangeMs = { least: 1_000, most: 365 * 86_400_000 } as const;

/** When the scheduler removes a stage with its volumes. Each deployment moves `at` to `afterMs` after itself. */
export interface Expiry {
  readonly at: number;
  readonly afterMs: number;
}

/** What the action `deploy` of a stage may add. */
export interface StageWishes {
  /** `never` ends the expiry. A duration is refused if the stage exists, or has data, without one. */
  readonly expiresAfterMs?: number | 'never';
  /** By volume: the snapshot with which it starts. A volume that exists keeps its data. */
  readonly data?: Readonly<Record<string, { readonly host: string; readonly snapshot: string }>>;
}

/** What `promote` needs of the release of a stage. */
export interface Promotion {
  /** Those that only production or another stage uses. */
  readonly images: readonly string[];
  /** The `Variants` of src/apps/project/stages/variants.ts, deflated and in Base64. The scheduler does not read them. */
  readonly variants: string;
}

/** Null: the app is no stage. */
export function stageOf(app: string): { readonly app: string; readonly stage: string } | null {
  const [, owner, stage] = stagePattern.exec(app) ?? [];
  return owner === undefined || stage === undefined ? null : { app: owner, stage };
}

export function stageApp(app: string, stage: string | undefined): string {
  return stage === undefined || stage === production ? app : `${app}_${stage}`;
}

/** The label of an app below the domain of the cluster. Authorities refuse `--` as its third and fourth character. */
export function labelOf(app: string): string {
  return app.replace('_', app.indexOf('_') === 2 ? '-' : '--');
}

/** Complete sentences. */
export function stageHints({ apps }: AppsState, { name, expiry }: AppState, nowMs: number): readonly string[] {
  const own = stageOf(name);
  if (own === null) {
    const stages = Object.keys(apps).filter((each) => stageOf(each)?.app === name && !apps[each]?.removed);
    return stages.length === 0 ? [] : [`Its stages are the apps ${stages.sort().join(', ')}.`];
  }
  const title = `It is the stage ${own.stage} of ${own.app}`;
  if (expiry === undefined) return [`${title}.`];
  if (expiry.at <= nowMs) return [`${title}, and has expired. It is removed when the hosts of its volumes answer.`];
  return [`${title}. ${expiryText(expiry.at, nowMs)}`];
}

export function expiryText(atMs: number, nowMs: number): string {
  const time = `${new Date(atMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
  return `It expires in ${formatDuration(Math.max(0, atMs - nowMs))}, at ${time}, and is then removed with its volumes.`;
}
