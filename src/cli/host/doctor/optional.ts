// The features that a new cluster has, and that an upgrade leaves off.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { AgentOptions } from '../../../agent/options/agent.ts';
import { readChoices } from '../../../apps/setup/choices.ts';
import { masterOf, usualGrants } from '../../../apps/setup/host-files.ts';
import { readGrants } from '../../../apps/setup/pattern-file.ts';
import { type Advice, adviceText, stellwerk } from '../../../base/advice.ts';
import type { Finding } from './finding.ts';
import { listKept, poolFinding } from './pool.ts';
import { tunnelObstacle } from './tunnel.ts';

type Host = Pick<AgentOptions, 'configDir' | 'lithosMaster'>;

const off = (feature: string, detail: string, fix: Advice): Finding => ({
  feature,
  available: false,
  detail,
  fix: adviceText(fix),
});

/** Those that an option of `setup` switches on. */
export function switchedOff({ configDir, lithosMaster }: Host): readonly Finding[] {
  const choices = readChoices(configDir);
  const sandbox = join(masterOf(lithosMaster).sandboxesDir, 'app@.yaml');
  if (choices === null || !existsSync(sandbox)) return [];
  const { imageMode, publishPorts } = readGrants(sandbox);
  const ports = stellwerk('setup', '--publish-ports', usualGrants.publishPorts.join());
  return [
    !choices.tunnel && tunnelOff(),
    !imageMode &&
      off('imageMode', 'images cannot write to their root or run as root', stellwerk('setup', '--image-mode')),
    !publishPorts && off('publishedPorts', 'apps cannot publish TCP and UDP ports', ports),
  ].filter((finding) => finding !== false);
}

function tunnelOff(): Finding {
  const setup = stellwerk('setup', '--tunnel');
  return off('tunnel', 'connections of apps between hosts are not encrypted', tunnelObstacle(setup)?.fix ?? setup);
}

/** These and the pool. A pool with a problem is enabled, and `status` reports it. */
export async function notEnabled(host: Host): Promise<readonly Finding[]> {
  if (readChoices(host.configDir) === null) return [];
  const kept = await listKept(host.lithosMaster).catch(() => null);
  const pool = kept?.pool.problem === undefined ? [await poolFinding(host.lithosMaster)] : [];
  return [...switchedOff(host), ...pool.filter(({ available }) => !available)];
}
