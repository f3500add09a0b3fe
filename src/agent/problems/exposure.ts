// The router of this host withholds files that were probably not meant for visitors, and may have been public.
import { posix } from 'node:path';
import { listText } from '../../apps/changes/settings.ts';
import { specOf } from '../../apps/model/state.ts';
import { groupBy } from '../../base/group-by.ts';
import { shortened } from '../../base/shortened.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

const [maxNames, maxLength] = [12, 100];

export function exposureFindings({ apps }: Pick<NodeFacts, 'apps'>): readonly Finding[] {
  return [...groupBy(apps?.exposures ?? [], ({ app }) => app)].flatMap(([name, all]): readonly Finding[] => {
    const app = apps?.held?.apps[name];
    const spec = app && specOf(app, app.release);
    if (app === undefined || spec === undefined) return [];
    // `deploy` judges a release that does not serve yet, and a former release has been corrected.
    const shown = all.filter(({ image }) => image === spec.image);
    if (shown.length === 0) return [];
    const paths = shown.flatMap(({ path, files }) => files.map((file) => shortened(posix.join(path, file), maxLength)));
    return [
      {
        ...declared('private-files-served', { app: name }),
        role: name,
        app: name,
        subject: name,
        message: `${name} has source or private files, which the router withholds: ${listText(paths, paths.length, maxNames)}`,
      },
    ];
  });
}
