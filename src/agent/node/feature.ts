// What a feature gets from the agent, and what it adds.
import type { HostSettings } from '../../apps/model/host-settings.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import type { Finding } from '../problems/model/problem.ts';
import type { AgentNode } from './node.ts';
import type { Served } from './served.ts';

/** The agent when its scheduler and its apps have started. */
export interface AgentCore extends AgentNode {
  readonly verwalter: Verwalter;
  /** Null: this host is not set up for apps. */
  readonly settings: () => HostSettings | null;
  readonly appNames: () => readonly string[];
}

/** The result of `start(core, ends)` in the agent.ts of a feature. */
export interface RunningFeature extends Served {
  /** Its problems on this host. */
  readonly findings?: (nowMs: number) => readonly Finding[];
}
