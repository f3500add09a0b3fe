import { expect } from 'vitest';
import { appFindings } from '../../src/agent/problems/apps.ts';
import type { InstanceFacts } from '../../src/apps/model/host-facts.ts';
import type { Release, ReleaseJob } from '../../src/apps/model/release.ts';
import { programOf, releaseOf } from '../support/model-cluster.ts';
import { ready, Shop } from './scheduled.ts';

export const running = { ready: true } as const;
export const succeeded = { result: { ok: true, text: 'ended with code 0' } } as const;
export const failed = { result: { ok: false, text: 'ended with code 3' } } as const;
export const refusal = (text: string) => ({ error: expect.stringContaining(text) });

/** Three hosts of this version. The clock of the model begins at 08:00. */
export class JobShop extends Shop {
  /** What the hosts report about the runs of `report`, and about detached runs. */
  reported: InstanceFacts = succeeded;
  /** The containers of these runs that any host has been told to start, as `HOST NAME`. */
  readonly starts = new Set<string>();

  constructor() {
    super(3);
    this.behave = (_, name) => (/\/(report|run)-/.test(name) ? this.reported : ready);
  }

  override async round(...buttons: readonly object[]) {
    const answers = await super.round(...buttons);
    for (const [host, { running }] of this.hosts)
      for (const name of running.keys()) if (/\/(report|run)-/.test(name)) this.starts.add(`${host} ${name}`);
    return answers;
  }

  /** Runs the rounds that the scheduler asks for in this time. */
  async pass(minutes: number): Promise<void> {
    const endMs = this.nowMs + minutes * 60_000;
    await this.settle();
    while ((this.state.wake ?? endMs) < endMs) {
      this.nowMs = Math.max(this.nowMs, (this.state.wake ?? 0) - 1_000);
      await this.settle();
    }
    this.nowMs = Math.max(this.nowMs, endMs);
  }

  async act(action: string, more: object = {}) {
    const answer = await this.press(action, { by: 'anna', job: 'report', ...more });
    await this.settle();
    return answer;
  }

  /** `parents` is the last schedule that the new leader knows. */
  loseLeader(parents = this.parents): void {
    this.host(this.leader).isDead = true;
    this.leader = [...this.hosts].find(([, { isDead }]) => !isDead)?.[0] ?? '';
    this.parents = parents;
  }

  get problems() {
    const apps = { host: [], router: [], state: this.state, held: this.state };
    return appFindings({ apps, nowMs: this.nowMs }).filter(({ kind }) => !kind.startsWith('copy-'));
  }

  get kinds(): string[] {
    return this.problems.map(({ kind }) => kind);
  }

  /** Newest first. */
  get outcomes(): string[] {
    return (this.view.jobRuns ?? []).map(({ outcome }) => outcome);
  }
}

export function withReport(job: Partial<ReleaseJob>, more: Partial<Release> = {}, image = 'a'): Release {
  const report = { ...programOf(image), at: '@yearly', ...job };
  return releaseOf(image, { jobs: { report }, shell: programOf(image), ...more });
}

export async function jobShop(job: Partial<ReleaseJob> = {}, more: Partial<Release> = {}): Promise<JobShop> {
  const shop = new JobShop();
  await shop.deploy(withReport(job, more));
  return shop;
}
