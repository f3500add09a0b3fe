// The whole `stellwerk deploy` after a change of one small file.
import { linkSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import { succeed } from '../../test/support/running.ts';
import { median } from '../row.ts';

export interface ChangeCost {
  readonly seconds: number;
  /** The peak of the command's resident memory. */
  readonly mebibytes: number;
}

const dockerfile = 'FROM scratch\nADD root.tar /\nCOPY settings /settings\nEXPOSE 8080\nCMD ["/bin/server"]\n';
const manifest = 'instances: 1\nmemory: 64Mi\ntls: "off"\nupdate: { watch: 0s }\n';
/** The previous deployment has stopped its old instance by then, and the placer has begun the spare of its image. */
const restMs = 3_000;
/** The first one uploads the image, and the second one finds the archive old enough to remember its digest. */
const warmUps = 2;
const printPeak = `--import=data:text/javascript,${encodeURIComponent(
  "process.on('exit',()=>console.error('peak',process.resourceUsage().maxRSS))",
)}`;

/** Each archive becomes an app. The apps are deployed in turn. */
export async function measureChanges(
  cluster: DeployCluster,
  archives: readonly string[],
  rounds: number,
): Promise<readonly ChangeCost[]> {
  const apps = archives.map((archive, index) => {
    const cwd = join(cluster.home, `app${index}`);
    mkdirSync(cwd);
    linkSync(archive, join(cwd, 'root.tar'));
    writeFileSync(join(cwd, 'Dockerfile'), dockerfile);
    writeFileSync(join(cwd, 'stellwerk.yaml'), manifest);
    return { cwd, costs: [] as ChangeCost[] };
  });
  const incoming = cluster.entry.path('data/apps/.sync/incoming');
  for (let round = -warmUps; round < rounds; round++) {
    for (const { cwd, costs } of apps) {
      writeFileSync(join(cwd, 'settings'), `VERSION=v${round}\n`);
      await sleep(restMs);
      await cluster.until('the spares', () => !readdirSync(incoming).some((name) => name.endsWith('.draft')));
      await succeed(cluster.exec(['sync', '-f', cwd]));
      const startMs = performance.now();
      const { output } = await succeed(cluster.run(['deploy'], { cwd, env: { NODE_OPTIONS: printPeak } }));
      const seconds = (performance.now() - startMs) / 1000;
      process.stderr.write(output);
      // The worker of the build prints its own peak before the command does.
      const kibibytes = Number([...output.matchAll(/^peak (\d+)$/gm)].at(-1)?.[1]);
      if (round >= 0) costs.push({ seconds, mebibytes: kibibytes / 1024 });
    }
  }
  return apps.map(({ costs }) => ({
    seconds: median(costs.map(({ seconds }) => seconds)),
    mebibytes: median(costs.map(({ mebibytes }) => mebibytes)),
  }));
}
