// RUN
import type { Run } from '../plan.ts';
import { contentOf, markerOf, sourceOf } from './heredoc.ts';
import { Mistake, unsupported } from './mistake.ts';
import { mountOf } from './mounts.ts';
import type { Instruction } from './parse.ts';
import { type Scope, withShell, workdirOf } from './state.ts';
import { jsonWords } from './words.ts';

export function runOf(instruction: Instruction, scope: Scope): Run {
  const { flags } = instruction;
  const [network = 'default'] = flags.network ?? [];
  const [security = 'sandbox'] = flags.security ?? [];
  if (security !== 'sandbox') throw unsupported(`RUN --security=${security}`, 'build with Docker');
  if (flags.device !== undefined) throw unsupported('RUN --device', 'build with Docker');
  if (!['default', 'none', 'host'].includes(network)) {
    throw new Mistake(`--network=${network} must be default, none or host`);
  }
  return {
    kind: 'run',
    ...commandOf(instruction, scope),
    env: [...new Map([...proxiesOf(scope), ...scope.variables])],
    workdir: workdirOf(scope),
    user: scope.config.User ?? '',
    hasNetwork: network !== 'none',
    mounts: (flags.mount ?? []).flatMap((text) => mountOf(text, scope) ?? []),
  };
}

function commandOf({ rest, heredocs }: Instruction, scope: Scope): Pick<Run, 'argv' | 'script'> {
  const [first] = heredocs;
  if (first === undefined || markerOf(rest) === null) {
    const argv = jsonWords(rest) ?? withShell(scope, rest + sourceOf(heredocs));
    if (argv.length === 0) throw new Mistake('RUN needs a command');
    return { argv, script: null };
  }
  const text = contentOf(first);
  if (!text.startsWith('#!')) return { argv: withShell(scope, text), script: null };
  if (/\/|^\.\.?$/.test(first.name)) throw new Mistake(`${first.name} is not a valid name for a script`);
  const path = `/dev/pipes/${first.name}`;
  return { argv: withShell(scope, path), script: { path, text } };
}

/** These arguments need no `ARG`, and each sets both spellings. */
function proxiesOf({ args }: Scope): readonly (readonly [string, string])[] {
  return [...args]
    .filter(([name, value]) => /^(?:https?|ftp|no|all)_proxy$/i.test(name) && value !== '')
    .flatMap(([name, value]) => [[name.toUpperCase(), value] as const, [name.toLowerCase(), value] as const]);
}
