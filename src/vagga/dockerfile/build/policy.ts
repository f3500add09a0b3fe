// The limits of the cache, for builds that do not load a vagga project.
import { existsSync } from 'node:fs';
import { readRegularFile } from '../../../config/load.ts';
import { formatProblem } from '../../../config/problem.ts';
import { type CollectPolicy, collectPolicy } from '../../build/layers/collect.ts';
import { readSettings } from '../../config/settings.ts';

/** From `layers-max-size` and `layers-max-age` in the user's settings of vagga. */
export function userPolicy(root: string, env: NodeJS.ProcessEnv): CollectPolicy {
  const read = readSettings({
    ...{ root, home: env.HOME ?? null, variable: env.VAGGA_SETTINGS ?? null },
    read: (file) => (existsSync(file) ? readRegularFile(file) : null),
  });
  if (read.kind === 'refused') throw new Error(read.problems.map(formatProblem).join('\n'));
  return collectPolicy(read.settings);
}
