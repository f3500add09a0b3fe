import type { Starter } from '../../../../agent/operations/state.ts';
import type { RecordStore } from '../../../../agent/records/store.ts';
import type { AppsState } from '../../../../apps/model/state.ts';
import type { AgentClient } from '../../../../client/agent.ts';
import type { Builder } from '../ports.ts';

/** What git push and webhooks need of the agent. */
export interface GitPorts {
  readonly builder: Builder;
  readonly hostname: string;
  readonly records: Pick<RecordStore, 'get' | 'all' | 'set' | 'advance' | 'refresh' | 'onChange'>;
  readonly state: () => AppsState | null;
  /** The routes of this agent, with the rights of the starter. */
  readonly apiFor: (starter: Starter) => AgentClient;
  readonly warn: (line: string) => void;
}
