import type { Listener } from '../backends/backend.ts';
import type { PeerTlsPort } from './peer-tls.ts';

export interface TlsPort {
  state(): PeerTlsPort;
  /** Accepts no new connections. */
  close(): void;
}

/** How often a port that was not available is tried again. */
const usualAgainMs = 10_000;

/**
 * Listens for TLS connections of other agents. The agent is useful without this port too, so a problem is shown, and the
 * port is tried again until it is available. Resolves after the first attempt.
 */
export async function openTlsPort(
  listen: () => Promise<Listener>,
  report: (what: string, problem: string) => void,
  againMs = usualAgainMs,
): Promise<TlsPort> {
  let listener: Listener | null = null;
  let problem: string | null = null;
  let isClosed = false;
  let timer: NodeJS.Timeout | undefined;

  const attempt = async (): Promise<void> => {
    try {
      listener = await listen();
      problem = null;
      if (isClosed) listener.close();
    } catch (error) {
      const { message } = error as Error;
      // Without the stack, because the operator has to solve this.
      if (message !== problem) report('other agents cannot use TLS with this one', message);
      problem = message;
      if (!isClosed) timer = setTimeout(attempt, againMs).unref();
    }
  };
  await attempt();

  return {
    state: () => ({ port: listener?.port ?? null, problem }),
    close() {
      isClosed = true;
      clearTimeout(timer);
      listener?.close();
    },
  };
}
