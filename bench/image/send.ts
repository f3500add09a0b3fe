// The step `send` of a first deployment through ssh, beside a pipe through the same sshd.
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { stellwerk } from '../../test/support/cluster/host.ts';
import { succeed } from '../../test/support/running.ts';
import { TeamCluster } from '../../test/system/deploy/team-cluster.ts';
import { secondsOf } from '../elapsed.ts';
import { must, need } from '../programs.ts';
import { median } from '../row.ts';
import { writeProject } from './project.ts';

export interface SendCost {
  readonly seconds: number;
  readonly peerSeconds: number;
}

/** Each round has a new host, which can reuse no file. The rounds share the build. */
export async function measureSend(archive: string, rounds: number): Promise<SendCost> {
  const [cwd, root] = [writeProject(`${archive}-app`.replaceAll('.tar', ''), archive), `${archive}.root`];
  mkdirSync(root);
  must(spawnSync('tar', ['-xf', archive, '-C', root]), 'tar');
  const costs: SendCost[] = [];
  for (let round = 0; round < rounds; round++) {
    const cluster = new TeamCluster(1);
    try {
      costs.push(await sendBoth(cluster, cwd, root));
    } finally {
      await cluster.stop();
    }
  }
  return {
    seconds: median(costs.map((each) => each.seconds)),
    peerSeconds: median(costs.map((each) => each.peerSeconds)),
  };
}

async function sendBoth(cluster: TeamCluster, cwd: string, root: string): Promise<SendCost> {
  await cluster.start();
  await cluster.startSshd();
  const login = `root@${cluster.entry.ip}`;
  const flush = () => succeed(cluster.exec(['sync', '-f', cluster.dir]));
  await succeed(cluster.run(['users', 'add', 'anna', cluster.keygen('anna'), '--admin']));
  const env = { XDG_CACHE_HOME: `${cwd}.cache`, KEY: cluster.at('key-anna') };
  const deploy = (...words: readonly string[]) =>
    succeed(
      cluster.onLaptop([...stellwerk, 'deploy', '-i', env.KEY, '--to', `ssh://${login}`, ...words], { cwd, env }),
    );
  await deploy('--plan');
  await flush();
  const { output } = await deploy('--json');
  process.stderr.write(output);
  const sendMs = Number(/"step":"send".*"ms":(\d+)/.exec(output)?.[1]);

  const copy = join(cluster.dir, basename(root));
  const unpack = `mkdir ${copy} && ${need('zstd')} -dq | tar -x -C ${copy} && sync -f ${copy}`;
  const pipe = `set -o pipefail; tar -c -C ${root} . | ${need('zstd')} -q | ${cluster.at('bin/ssh')} ${login} '${unpack}'`;
  const key = cluster.keygen('pipe');
  await succeed(cluster.exec(['cp', key, cluster.at('authorized')]));
  await flush();
  const piped = () => succeed(cluster.exec(['bash', '-c', pipe], { env: { KEY: cluster.at('key-pipe') } }));
  return { seconds: sendMs / 1000, peerSeconds: await secondsOf(piped) };
}
