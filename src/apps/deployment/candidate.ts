// What is known of a deployment before anything changes. The checks read it, and `deliver` carries it out.

import type { AppView, HistoryClaim, KeptPlan, PlanAnswer, ReleaseView } from '../model/api.ts';
import type { Release } from '../model/release.ts';
import type { StandbyWish } from '../model/standby.ts';
import type { PackedImage } from '../project/image/pack.ts';
import type { Project } from '../project/locate.ts';
import type { Settings } from '../project/settings.ts';
import type { VolumeView } from '../storage/model/view.ts';
import type { BuiltRelease } from './build/build-release.ts';
import type { CheckVerdict } from './check/decide.ts';
import type { OpenedProject } from './read/open-project.ts';
import type { Session } from './session.ts';
/** Where the release comes from: `deploy`, `deploy --release`, `promote`, `rollback` or `secrets`. */
export type ChangeKind = 'project' | 'kept' | 'promotion' | 'rollback' | 'secrets';

/** Before there is a release. */
export interface Intent {
  readonly kind: ChangeKind;
  readonly session: Session;
  /** Null: the cluster does not have the app. */
  readonly view: AppView | null;
  /** The release of the cluster whose images will run. */
  readonly kept?: number | undefined;
  /** The project, if the user has named its app. */
  readonly named?: Project | undefined;
}

export interface Candidate extends Intent {
  readonly release: Release;
  /** The release that serves. Null: there is none, or no host can read it. */
  readonly old: Release | null;
  /** How the cluster makes `release` from the kept one. */
  readonly keptPlan?: KeptPlan | null;
  /** A rollback asks for none. */
  readonly plan?: PlanAnswer;
  /** The release already serves, so no update starts. */
  readonly isUnchanged?: boolean;
  readonly upload?: ReleaseUpload;
  readonly build?: ProjectBuild;
  readonly wishes?: HistoryClaim & StandbyWish;
  /** The volumes of another app with whose data new ones start. */
  readonly seeds?: readonly VolumeView[];
  readonly dataSource?: DataSource | undefined;
  readonly promotedFrom?: { readonly app: string; readonly number: number };
  readonly changedSecrets?: readonly string[];
}

/** The app that `--data-from` names. */
export interface DataSource {
  readonly app: string;
  /** The names of its volumes. */
  readonly offered: readonly string[];
  /** The volumes of the release, and those of them that have data already. */
  readonly used: readonly string[];
  readonly kept: readonly string[];
  readonly seeds: readonly VolumeView[];
}

export interface ReleaseUpload extends Pick<BuiltRelease, 'sign' | 'passwords'> {
  readonly packed: PackedImage;
  readonly images: readonly PackedImage[];
}

export interface ProjectBuild
  extends Pick<BuiltRelease, 'built' | 'context' | 'refusal' | 'doubts'>,
    Omit<OpenedProject, 'session'> {
  readonly settings: Settings;
  readonly startMs: number;
  readonly endMs: number;
}

export interface ReleaseDraft extends Omit<Candidate, 'plan' | 'isUnchanged'> {
  /** Follows the number of the release in the first line of the report. */
  readonly origin: string;
}

/** A release that has passed its checks, or whose plan is to be shown. */
export interface Checked extends ReleaseDraft, CheckVerdict {
  readonly plan: PlanAnswer;
  readonly isUnchanged: boolean;
  /** The IDs of the releases against which it was checked, and of those that the command has sent ahead of it. */
  readonly over: readonly string[];
}

export function servingIn(view: AppView | null): ReleaseView | undefined {
  return view?.releases.find(({ number }) => number === view.release);
}

/** The release that serves, and the one that is being deployed. A new one replaces both. */
export function replacedIn(view: AppView | null): readonly ReleaseView[] {
  const [update] = view?.updates ?? [];
  const coming = update?.outcome === 'running' && !update.failure ? update.release : undefined;
  return view?.releases.filter(({ number }) => number === view.release || number === coming) ?? [];
}

/** For the field `over` of the action. */
export function replacedIds(view: AppView | null): readonly string[] {
  return replacedIn(view).map(({ id }) => id);
}

/** Undefined: the release gets a new number. */
export function knownNumber({ view, kept, keptPlan, upload }: Candidate): number | undefined {
  const serving = servingIn(view);
  if (upload === undefined) return keptPlan?.changes.length ? undefined : kept;
  return serving?.id === upload.packed.id ? serving.number : undefined;
}
