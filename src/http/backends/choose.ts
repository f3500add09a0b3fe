import { errorText } from '../../base/error-text.ts';
import { packageRoot } from '../../native/load.ts';
import type { HttpBackend } from './backend.ts';
import { nodeBackend } from './node-backend.ts';
import { loadUws } from './uws.ts';
import { uwsBackend } from './uws-backend.ts';

export interface ChosenBackend {
  readonly backend: HttpBackend;
  /**
   * Why uWebSockets.js is not used, which answers twice as many requests; null: it is used, or node:http was requested.
   */
  readonly fallback: string | null;
}

/** `uws` or `node`, for tests and diagnosis. With any other value the agent chooses. */
const variable = 'STELLWERK_HTTP_BACKEND';

let chosen: ChosenBackend | null = null;

/**
 * Chooses the backend once for the life of the process. Never fails, because node:http always exists. Reports a
 * fallback when the choice is made.
 */
export function chooseBackend(report: (what: string, reason: string) => void = () => {}): ChosenBackend {
  if (chosen === null) {
    chosen = process.env[variable] === 'node' ? { backend: nodeBackend, fallback: null } : fastest();
    if (chosen.fallback !== null) report('HTTP uses node:http, which is slower than uWebSockets.js', chosen.fallback);
  }
  return chosen;
}

/** Shows which backend this agent uses. */
export function backendStatus(): { readonly backend: string; readonly fallback_reason: string | null } {
  const { backend, fallback } = chooseBackend();
  return { backend: backend.name, fallback_reason: fallback };
}

function fastest(): ChosenBackend {
  try {
    return { backend: uwsBackend(loadUws(packageRoot())), fallback: null };
  } catch (error) {
    const [reason = ''] = errorText(error).split('\n');
    return { backend: nodeBackend, fallback: reason };
  }
}
