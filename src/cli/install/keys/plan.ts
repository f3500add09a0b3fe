// Decides what `stellwerk keys replace` does, and words its result.
import { type KeyChange, type KeyName, replaceableKeys } from '../../../apps/setup/key-change.ts';
import type { Retirement } from '../../../features/backups/model/api.ts';
import type { HostKeys, StepResult } from '../../host/keys/api.ts';
import { isMember, type NamedHost, refuseIfAny } from '../refusals.ts';
import { type ClusterStatus, otherMembers } from '../status.ts';

export const titles: Readonly<Record<KeyName, string>> = {
  cluster: 'the cluster key',
  secrets: 'secrets.key',
  deploy: 'deploy.key',
  tokens: "root's tokens and receive.key",
  tunnel: 'the keys of the tunnel',
  backups: 'the password of the backups',
};

/** A host that is left out would lose the cluster, or could not open new secrets. */
export function memberProblems(hosts: readonly NamedHost[], status: ClusterStatus | null): readonly string[] {
  const own = hosts.filter((host) => !isMember(host)).map(({ target }) => `${target} is in no cluster`);
  if (own.length > 0) return own;
  if (status === null) return ['no agent answers. Look at: journalctl --unit stellwerk-agent'];
  const names = hosts.map(({ hostname }) => hostname);
  return otherMembers(status, names).map(({ hostname, liveness }) =>
    liveness === 'alive'
      ? `${hostname} needs the new keys too. Name all hosts of the cluster`
      : `${hostname} does not answer. Start it and name it, or remove it: stellwerk hosts remove ${hostname}`,
  );
}

export interface Plan extends Pick<KeyChange, 'names' | 'began'> {
  readonly isContinued: boolean;
}

/** An unfinished change is completed together with the keys that are asked for now. Throws NothingChanged. */
export function planChange(
  hosts: readonly (HostKeys & { readonly target: string })[],
  only: readonly KeyName[] | undefined,
  nowMs: number,
): Plan {
  const present = replaceableKeys.filter((name) => hosts.some(({ names }) => names.includes(name)));
  const unfinished = hosts.flatMap(({ change }) => change ?? []);
  const begun = unfinished.flatMap(({ names }) => names);
  // Backups may have been switched off, because their repository kept the change from ending.
  const absent = (only ?? []).filter((name) => !present.includes(name) && !begun.includes(name));
  refuseIfAny(absent.map((name) => `--only ${name}: this cluster does not use ${titles[name]}`));
  const names = present.filter((name) => begun.includes(name) || (only?.includes(name) ?? true));
  refuseIfAny(
    hosts.flatMap(({ target, obstacles }) =>
      names.flatMap((name) => (obstacles[name] ? `${target}: ${obstacles[name]}` : [])),
    ),
  );
  return { names, began: unfinished[0]?.began ?? nowMs, isContinued: unfinished.length > 0 };
}

function listOf(names: readonly KeyName[]): string {
  return names.map((name) => titles[name]).join('; ');
}

/** What was replaced, and what the administrator must still know or do. */
export function closingLines(
  names: readonly KeyName[],
  results: readonly StepResult[],
  hosts: readonly HostKeys[],
): readonly string[] {
  const all = (of: (result: StepResult) => readonly string[] | undefined): string =>
    [...new Set(results.flatMap((result) => of(result) ?? []))].join(', ');
  const apps = names.includes('secrets') ? all(({ conversion }) => conversion?.apps) : '';
  const unreadable = all(({ conversion }) => conversion?.unreadable);
  const tokens = names.includes('tokens') ? [...new Set(hosts.flatMap(({ ownTokens }) => ownTokens))].join(', ') : '';
  const isSame = results.some(({ isUnchanged }) => isUnchanged);
  const changed = names.filter((name) => name !== 'backups' || !isSame);
  const isGivenUp =
    hosts.some(({ change }) => change?.names.includes('backups')) &&
    !hosts.some((host) => host.names.includes('backups'));
  const retirement = results.find((result) => result.retirement)?.retirement;
  return [
    changed.length > 0 ? `Replaced: ${listOf(changed)}.` : '',
    isSame ? 'The backups had this password already.' : '',
    isGivenUp ? 'Backups are off, so the former password may still open their repository.' : '',
    apps &&
      `The former secrets.key still opens the running releases of: ${apps}. Their next deployment uses the new key, and restarts the processes that have secrets.`,
    unreadable && `No key opens these stored values, so set them again: ${unreadable}.`,
    tokens && `These tokens in the hosts' token files were added by hand, and stay: ${tokens}.`,
    ...(retirement === undefined ? [] : retirementLines(retirement)),
    names.some((name) => name !== 'backups')
      ? 'Earlier backups of the state have the former keys, so make new ones.'
      : '',
  ].filter((line) => line !== '');
}

function retirementLines({ kept, others, sharedWith }: Retirement): readonly string[] {
  const reason =
    sharedWith.length > 0
      ? `because other clusters may need it: ${sharedWith.join(', ')}. Give them the new one with "stellwerk backups setup". Then run`
      : 'because the cluster may not delete there. On a machine that may, run';
  return [
    ...(kept.length === 0 ? [] : [`The former password still opens the backups, ${reason} with the new password:`]),
    ...kept.map((id) => `  restic -r REPOSITORY key remove ${id}`),
    ...(others.length === 0
      ? []
      : [
          `The repository has further passwords, which stay: ${others.join(', ')}. "restic key list" shows their origin.`,
        ]),
  ];
}
