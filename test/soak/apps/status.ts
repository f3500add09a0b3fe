// Reads the output of `stellwerk status --json`: what is wrong, and what it advises.
import type { Problem } from '../../../src/agent/problems/model/problem.ts';
import type { AppView, IdleVolumeView } from '../../../src/apps/model/api.ts';

export type Reported = Pick<Problem, 'kind' | 'message'> &
  Partial<Pick<Problem, 'host' | 'app' | 'advice'>> & { readonly symptoms?: readonly Reported[] };

/** The part that the soak reads. */
export interface StatusOutput {
  readonly leader?: string | null;
  readonly nodes?: readonly { readonly hostname: string; readonly liveness: string }[];
  readonly problems: readonly Reported[];
  readonly apps: readonly AppView[];
  readonly idleVolumes?: readonly Pick<IdleVolumeView, 'app' | 'name' | 'host' | 'kind'>[];
}

/**
 * Problems that stay for a while without stopping an app. They must not excuse an outage. The hosts share one kernel, so
 * other programs on the machine can cause some of them.
 */
const harmlessKinds = [
  'instance-killed',
  'oom-kills',
  'disk-full',
  'memory-low',
  'clock-difference',
  'app-errors',
  'app-slow',
  'router-frozen',
  'tunnel-frozen',
  'keeper-frozen',
];

export function problemsIn({ problems }: Pick<StatusOutput, 'problems'>): readonly Reported[] {
  return problems.flatMap((problem) => [problem, ...(problem.symptoms ?? [])]);
}

/** `volume` is the name of the volume with the database. */
export function reasonsIn(status: StatusOutput, app: string, volume: string): readonly string[] {
  const ofApp = status.apps
    .filter(({ name }) => name === app)
    .flatMap(({ processes, updates: [update] }) => [
      ...(update?.outcome === 'running' ? [`${app} r${update.release} is being deployed`] : []),
      ...processes.flatMap(({ name, ready, wanted }) =>
        ready < wanted || wanted === 0 ? [`${app}/${name} has ${ready} of ${wanted} instances`] : [],
      ),
    ]);
  const isUnused = status.idleVolumes?.some(
    (each) => each.app === app && each.name === volume && each.kind === 'unused',
  );
  const serious = problemsIn(status).filter((each) => !harmlessKinds.includes(each.kind) && (each.app ?? app) === app);
  return [
    ...serious.map(({ kind, host, message }) => `${kind}${host ? ` on ${host}` : ''}: ${message}`),
    ...ofApp,
    ...(isUnused ? [`${app}/${volume} is unused`] : []),
  ];
}

export interface Advised {
  readonly problem: Reported;
  readonly command: string;
  /** `look` changes nothing. `mend` promises to end the problem. `try` may not apply to the cause. */
  readonly purpose: 'look' | 'mend' | 'try';
  /** The host that the advice says to switch off first. */
  readonly switchOff: string | null;
  /** The word after "COMMAND on", which may be a host. */
  readonly on: string | null;
}

/** A command ends with its sentence, or at one of these words. */
const prose = 'and|as|at|for|if|in|lists|on|or|shows|then|there|to|which';
const commandPattern = new RegExp(
  `(?<![\\w/-])(?:stellwerk|systemctl|journalctl|wg)(?: (?!(?:${prose})\\b(?!-))[\\w@/=:+&-]+(?:\\.[\\w@/=-]+)*)+`,
  'g',
);
const looking =
  /^(journalctl|wg show|systemctl status|stellwerk (status|logs|doctor|hosts disk|events|jobs (history|logs)|volumes (list|snapshots|export)))\b/;
const mending =
  /^(systemctl (start|restart|reload)|stellwerk (hosts undrain|pool (mount|scrub)|volumes (move|remove)))\b/;
/** It has a placeholder, or gives up data or a host that the operator of the soak knows to be sound. */
const declined = /\b[A-Z]{3,}\b|--empty|--force|--purge|--from/;

function purposeOf(command: string): Advised['purpose'] | null {
  if (declined.test(command)) return null;
  if (looking.test(command)) return 'look';
  return mending.test(command) ? 'mend' : command === 'stellwerk setup' ? 'try' : null;
}

function placeIn(text: string, command: string): string | null {
  return text.split(`${command} on `)[1]?.match(/^[\w-]+/)?.[0] ?? null;
}

/** For each problem: all commands that only look, and the first one that changes something. */
export function advisedIn(status: StatusOutput): readonly Advised[] {
  return problemsIn(status).flatMap((problem) => {
    // `status APP` has all ways out of a lost volume, with their conditions.
    const warnings =
      problem.kind === 'volume-lost' ? status.apps.find(({ name }) => name === problem.app)?.warnings : [];
    const text = [problem.message, problem.advice, ...(warnings ?? [])].join('\n');
    const switchOff = /\bSwitch (\S+) off first/i.exec(text)?.[1] ?? null;
    const deletions = [...text.matchAll(/\bdelete (\/var\/lib\/verwalter\/\S*\w)/gi)].map(([, path]) => `rm ${path}`);
    const all = [
      ...(text.match(commandPattern) ?? []).map((command) => ({ command, purpose: purposeOf(command) })),
      ...deletions.map((command) => ({ command, purpose: 'mend' as const })),
    ].flatMap(({ command, purpose }) =>
      purpose === null ? [] : [{ problem, command, purpose, switchOff, on: placeIn(text, command) }],
    );
    const change = all.find(({ purpose }) => purpose !== 'look');
    return [...all.filter(({ purpose }) => purpose === 'look'), ...(change === undefined ? [] : [change])];
  });
}

/** The time up to which a volume has its data, as `move` prints it. */
export function dataUpToIn(output: string): number | null {
  const [, day, time] = /present (?:at least )?up to (\S+) (\S+) UTC/.exec(output) ?? [];
  return day === undefined ? null : Date.parse(`${day}T${time}Z`);
}
