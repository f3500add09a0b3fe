// The agent has put effects below their cause. This joins the causes that read alike, such as one for each image.

import { groupBy } from '../../../src/base/group-by.ts';
import { bySeverity } from '../../../src/base/severity.ts';
import { labelOf, type Reported } from './problem-text.ts';

export interface ProblemLine<T> {
  readonly label: string;
  /** The apps, services or hosts that have the problem. */
  readonly subject: string;
  /** The further apps that it affects. May be empty. */
  readonly affected: string;
  readonly since: number;
  /** Most serious first, like the lines. */
  readonly problems: readonly T[];
}

const maxNames = 3;

export function problemLines<T extends Reported>(all: readonly T[]): readonly ProblemLine<T>[] {
  return [...groupBy([...all].sort(bySeverity), labelOf)].map(([label, problems]) => {
    const subjects = problems.map(subjectOf);
    const apps = problems.flatMap(({ symptoms = [] }) => symptoms.flatMap(({ app }) => app ?? []));
    return {
      label,
      subject: namesText(subjects),
      affected: namesText(apps.filter((app) => !subjects.includes(app))),
      since: Math.min(...problems.map(({ since, returnedAt = since }) => returnedAt)),
      problems,
    };
  });
}

function subjectOf({ app, instance, role, host }: Reported): string {
  return app ?? instance?.replace(/\.\d+$/, '') ?? role ?? host ?? 'Cluster';
}

/** "blog, shop, wiki and 7 more" */
export function namesText(names: readonly string[]): string {
  const all = [...new Set(names)].sort();
  const more = all.length - maxNames;
  return more > 1 ? `${all.slice(0, maxNames).join(', ')} and ${more} more` : all.join(', ');
}
