import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { linkSites, Site, timeUntil } from '../../test/support/cluster/sites/site.ts';
import { Wire } from '../../test/support/cluster/sites/wide-network.ts';
import { succeed } from '../../test/support/running.ts';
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
  const [fra, ams] = Site.pair({ nodes });
  const wire = new Wire('wan', 1, [fra, ams], 500 * roundTripS);
  try {
    await wire.up();
    for (const site of [fra, ams]) {
      const scheduler = join(site.configDir, 'scheduler/v1');
      renameSync(join(scheduler, 'main.lua'), join(scheduler, 'example.lua'));
      writeFileSync(join(scheduler, 'main.lua'), fortyRoles);
      await site.switchOn();
      await site.leader();
    }
    await linkSites(fra, ams);
    await timeUntil(async () => (await fra.sees(ams))?.figures?.cpu && (await ams.sees(fra))?.figures?.cpu);
    return await work(fra, ams);
  } finally {
    wire.stop();
    for (const site of [fra, ams]) await site.stop();
  }
}

/** Runs a program in the network of a site's first node, and returns its output. */
export async function ask(site: Site, ...words: readonly string[]): Promise<string> {
  return (await succeed(site.exec(words, { on: 1 }))).stdout;
}

export async function serfMembers(site: Site, status: 'alive' | 'failed'): Promise<number> {
  return (await ask(site, 'serf', 'members', '-status', status)).split('\n').filter(Boolean).length;
}

/** One pool over all nodes of both sites. */
export async function startSerf(fra: Site, ams: Site): Promise<true> {
  const joining = [`-retry-join=${fra.host(1).ip}`, '-retry-interval=1s'];
  for (const host of [...fra.hosts, ...ams.hosts])
    host.spawn('serf', [need('serf'), 'agent', '-profile=wan', `-node=${host.name}`, `-bind=${host.ip}`, ...joining]);
  await timeUntil(async () => (await serfMembers(ams, 'alive')) === 2 * fra.hosts.length);
  return true;
}
