import { execFile } from 'node:child_process';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { linkSites, Site, timeUntil } from '../../test/system/datacenters/site.ts';
import { Wire } from '../../test/system/datacenters/wide-network.ts';
import { need } from '../programs.ts';

export const bench = 'datacenters';
export const roundTripS = 0.6;

/** Adds roles to the two of the example, so that the report has 40. */
const fortyRoles = `local example = require 'example'
return { scheduler = function(input)
  local result = example.scheduler(input)
  for index = 3, 40 do
    result.datacenters.roles['service-' .. index] = { running = index, room = 40 - index, load = index / 50, errors = 0 }
  end
  return result
end }`;

/** Runs `work` on two linked sites with the default times. */
export async function onTwoSites<Result>(
  nodes: number,
  work: (fra: Site, ams: Site) => Promise<Result>,
): Promise<Result> {
  const [fra, ams] = [new Site('fra', { nodes }), new Site('ams', { nodes })];
  const wire = new Wire('wan', 1, [fra.nodes, ams.nodes], 500 * roundTripS);
  try {
    await wire.up();
    for (const site of [fra, ams]) {
      const scheduler = join(site.nodes.configDir, 'scheduler/v1');
      renameSync(join(scheduler, 'main.lua'), join(scheduler, 'example.lua'));
      writeFileSync(join(scheduler, 'main.lua'), fortyRoles);
      await site.boot();
      await timeUntil(() => site.leader());
    }
    await linkSites(fra, ams);
    await timeUntil(async () => (await fra.sees(ams))?.figures?.cpu && (await ams.sees(fra))?.figures?.cpu);
    return await work(fra, ams);
  } finally {
    wire.stop();
    for (const site of [fra, ams]) await site.nodes.stop();
  }
}

/** Runs a program in the network of a site's first node, and returns its output. */
export async function ask({ nodes }: Site, ...words: readonly string[]): Promise<string> {
  return (await promisify(execFile)('ip', ['netns', 'exec', nodes.namespace(1), ...words])).stdout;
}

export async function serfMembers(site: Site, status: 'alive' | 'failed'): Promise<number> {
  return (await ask(site, 'serf', 'members', '-status', status)).split('\n').filter(Boolean).length;
}

/** One pool over all nodes of both sites. */
export async function startSerf(fra: Site, ams: Site): Promise<true> {
  const joining = [`-retry-join=${fra.nodes.address(1)}`, '-retry-interval=1s'];
  for (const { nodes, numbers } of [fra, ams]) {
    for (const number of numbers)
      nodes.run(number, [
        need('serf'),
        'agent',
        '-profile=wan',
        `-node=${nodes.name(number)}`,
        `-bind=${nodes.address(number)}`,
        ...joining,
      ]);
  }
  await timeUntil(async () => (await serfMembers(ams, 'alive')) === 2 * fra.numbers.length);
  return true;
}
