import type { Labels } from './answer.ts';
import { shownName } from './cgroup-name.ts';

/** Container details that the agent derives from a control group's name. */
export interface Containment {
  readonly container: string | null;
  readonly runtime: string | null;
}

export const noContainment: Containment = { container: null, runtime: null };

export function containmentOf({ container, runtime }: Labels): Containment {
  return {
    container: container ?? null,
    runtime: runtime ?? null,
  };
}

/** Shows the display name, with the raw name as its title. */
export function CgroupName({ name }: { name: string }) {
  const shown = shownName(name);
  // Browsers do not break lines at these characters, so they would break inside a word.
  const parts = shown.split(/(?<=[.:])/).flatMap((part, index) => [part, <wbr key={index} />]);
  return <span title={shown === name ? undefined : name}>{parts}</span>;
}

export function ContainerWords({ container, runtime }: Containment) {
  if (runtime === null && container === null) return null;
  return (
    <span class="container-words muted">
      {runtime ?? 'container'}
      {container !== null && <span class="mono"> {container}</span>}
    </span>
  );
}
