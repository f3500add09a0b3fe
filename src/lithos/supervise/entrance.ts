import { join } from 'node:path';
import { openSecrets } from '../config/secrets.ts';
import type { ExecTarget } from '../instance/exec.ts';
import { noSecrets } from '../instance/secret-entries.ts';
import { readStatus, stateDirOf } from '../instance/state-dirs.ts';
import type { State } from './state.ts';

/** Returns the target for running an additional program in a container. */
export function entranceOf(state: State, stateDir: string, name: string): ExecTarget | { readonly refusal: string } {
  const instance = state.instances.get(name);
  if (instance === undefined) return { refusal: `there is no ${name}` };
  const { sandbox, knot, phase, desired } = instance;
  const dir = stateDirOf(stateDir, name);
  const status = readStatus(dir);
  if (knot === null || phase !== 'running' || status?.knotPid !== knot.pid) return { refusal: `${name} does not run` };
  // If the definition has changed, the running container may have different secrets.
  const secrets = desired?.instanceJson === knot.instanceJson ? desired.secrets : null;
  const unsealed = secrets === null ? { opened: noSecrets } : openSecrets(secrets);
  if ('problems' in unsealed) return { refusal: `${name}: its secrets cannot be opened` };
  return {
    sandbox,
    plan: join(dir, 'plan'),
    knotPid: knot.pid,
    knotStartTime: status.knotStartTime,
    secrets: unsealed.opened,
  };
}
