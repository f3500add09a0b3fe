import { type BuildSummary, buildStateOf } from '../../../src/features/builder/api.ts';
import type { Tone } from '../common/mark.tsx';
import { isActive } from './state.ts';

const tones: Readonly<Record<string, Tone>> = { running: 'warn', done: 'good', 'partly done': 'warn', failed: 'bad' };

/** Without news from its host, a build that was running may have ended. */
export function shownState(build: BuildSummary, isCurrent: boolean): { readonly tone: Tone; readonly text: string } {
  const text = isActive(build) && !isCurrent ? 'unknown' : buildStateOf(build);
  return { tone: tones[text] ?? 'idle', text };
}
