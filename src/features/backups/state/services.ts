import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';

/** The agents of this host, which must not write their state while it is replaced. */
export interface Services {
  /** Stops the agents that run. Throws if one of them does not belong to systemd, or cannot be stopped. */
  stop(): void;
  /** Starts those that were stopped, and makes the tree read its configs. Returns what failed. */
  start(): readonly string[];
}

const agentUnits = ['stellwerk-agent.service', 'cantal-agent.service'];
const treeUnit = 'lithos-tree.service';

/** For restoring into a folder that holds another system, whose services are not running. */
export const noServices: Services = { stop: () => {}, start: () => [] };

export function hostServices(): Services {
  const hasSystemd = existsSync('/run/systemd/system');
  let stopped: readonly string[] = [];
  const isActive = (unit: string): boolean => hasSystemd && systemctl('--quiet', 'is-active', unit) === null;
  return {
    stop() {
      stopped = agentUnits.filter(isActive);
      for (const unit of stopped) {
        const problem = systemctl('stop', unit);
        if (problem !== null) throw new Error(`${unit} cannot be stopped: ${problem}`);
      }
      const [pid] = agentPids();
      if (pid !== undefined) throw new Error(`an agent is running (process ${pid}): stop it first`);
    },
    start() {
      const tree = isActive(treeUnit) ? systemctl('reload', treeUnit) : null;
      const failed = stopped.flatMap((unit) => {
        const problem = systemctl('start', unit);
        return problem === null ? [] : [`${unit}: ${problem}`];
      });
      return [...(tree === null ? [] : [`${treeUnit}: ${tree}`]), ...failed];
    },
  };
}

/** Returns an error message, or null on success. */
function systemctl(...words: readonly string[]): string | null {
  const { status, stderr, error } = spawnSync('systemctl', words, { encoding: 'utf8' });
  if (error) return error.message;
  return status === 0 ? null : stderr.trim() || `exit code ${status}`;
}

/** Agents on this host with the usual state folder. */
function agentPids(): readonly number[] {
  return readdirSync('/proc').flatMap((name) => {
    if (!/^\d+$/.test(name)) return [];
    try {
      const words = readFileSync(`/proc/${name}/cmdline`, 'utf8').split('\0');
      const at = words.findIndex((word) => /(^|\/)stellwerk(\.js)?$/.test(word));
      const isAgent = at !== -1 && words[at + 1] === 'agent' && !words.some((word) => word.startsWith('--storage-dir'));
      return isAgent ? [Number(name)] : [];
    } catch {
      return [];
    }
  });
}
