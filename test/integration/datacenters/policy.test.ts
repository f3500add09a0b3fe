import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';
import { runScheduler } from '../../../src/verwalter/scheduler/engine.ts';
import { isThorough } from '../../support/thorough.ts';

const main = `local datacenters = require 'stellwerk/datacenters'
return { scheduler = function(input)
  local options = input.runtime
  options.input, options.previous = input, input.parents[1] and input.parents[1].state
  return { schedule = datacenters.plan(options) }
end }`;

const other = (more: object = {}, web: object = {}) => ({
  ...{ state: 'reachable', silent_ms: 0, age_ms: 0, rtt_ms: 40, heard_by: {}, requests: {}, grants: {} },
  roles: { web: { running: 10, own: 10, spare: 10, room: 8, ...web } },
  ...more,
});
const deal = (instances: number) => ({ web: { instances } });

/** Rounds of the policy in fra. Each gets the state of the one before. */
function policy() {
  let parents: readonly object[] = [];
  return async (seconds: number, web: object, others: object | null, options: object = {}) => {
    const now = 1e12 + seconds * 1000;
    const datacenters = others && { self: 'fra', now, uptime_ms: 1e9, others };
    const input = { now, parents, datacenters, runtime: { roles: { web }, ...options } };
    const run = await runScheduler({ sources: { 'main.lua': main }, input, seed: 0 });
    if (!run.ok) throw new Error(run.message);
    const plan = JSON.parse(run.text ?? '');
    parents = [plan];
    return plan;
  };
}

describe('the default policy', () => {
  test('asks the site with most room after 30 s, and the next one for what is not granted 30 s later', async () => {
    const round = policy();
    const asked = async (seconds: number, granted = 0) => {
      const others = {
        ams: other({ grants: deal(granted) }),
        nyc: other({ rtt_ms: 90 }),
        sin: other({ rtt_ms: 1 }, { room: 1 }),
      };
      return (await round(seconds, { wanted: 16, most: 10 }, others)).datacenters.requests;
    };
    expect([await asked(0), await asked(29)]).toEqual([{}, {}]);
    expect([await asked(30), await asked(35, 4), await asked(64, 4)]).toMatchObject(Array(3).fill({ ams: deal(6) }));
    expect(await asked(65, 4)).toMatchObject({ ams: deal(4), nyc: deal(2) });
  });

  test('sends more traffic each minute while the lender is well, and half after errors', async () => {
    const round = policy();
    const share = async (seconds: number, told: object = {}) =>
      (await round(seconds, { wanted: 20, most: 10 }, { ams: other({ grants: deal(10) }, told) }, { ask_after_ms: 0 }))
        .traffic.web.ams;
    await share(0);
    const shares = [
      await share(1),
      await share(60),
      await share(61),
      await share(121, { load: 0.9 }),
      await share(126),
    ];
    expect(shares).toEqual([0.1, 0.1, 0.2, 0.2, 0.3]);
    expect([await share(130, { errors: 0.06 }), await share(135, { errors: 0.06 })]).toEqual([0.15, 0.15]);
  });

  test('sends the first tenth as soon as enough instances are granted', async () => {
    const round = policy();
    const shares = [];
    for (const granted of [0, 1, 6]) {
      const others = { ams: other({ grants: deal(granted) }) };
      shares.push((await round(granted, { wanted: 24, most: 18 }, others, { ask_after_ms: 0 })).traffic.web.ams);
    }
    expect(shares).toEqual([undefined, 0.05, 0.1]);
  });

  test('keeps a tenth free, shares the rest by the requests, and grants only what runs', async () => {
    const others = { ams: other({ requests: deal(10) }), nyc: other({ requests: deal(5) }) };
    const plan = await policy()(0, { wanted: 10, most: 20, running: 16 }, others);
    expect([plan.run.web, plan.datacenters.grants]).toEqual([17, { ams: deal(5), nyc: deal(1) }]);
  });

  test('keeps a grant while further own instances start', async () => {
    const round = policy();
    const grants = async (seconds: number, wanted: number, running: number) =>
      (await round(seconds, { wanted, most: 40, running }, { ams: other({ requests: deal(4) }) })).datacenters.grants;
    expect([await grants(0, 10, 14), await grants(5, 18, 14), await grants(10, 18, 22)]).toEqual(
      Array(3).fill({ ams: deal(4) }),
    );
    expect(await grants(15, 18, 21)).toEqual({ ams: deal(3) });
  });

  test('releases what is asked for but not used for ten minutes', async () => {
    const round = policy();
    const run = async (seconds: number) =>
      (await round(seconds, { wanted: 10, most: 20, in_use: false }, { ams: other({ requests: deal(3) }) })).run.web;
    const counts = [];
    for (const seconds of [0, 5, 604, 605, 635, 900]) counts.push(await run(seconds));
    expect(counts).toEqual([13, 13, 13, 13, 10, 10]);
  });

  test('divides a lost site by room, and lets own load decide after 30 minutes', async () => {
    const round = policy();
    const run = async (seconds: number) => {
      const ams = other({ state: 'silent', silent_ms: seconds * 1000 }, { running: 9 });
      return (await round(seconds, { wanted: 10, most: 30 }, { ams, nyc: other() })).run.web;
    };
    const counts = [];
    for (const seconds of [59, 60, 65, 1859, 1860, 2160, 2460]) counts.push(await run(seconds));
    expect(counts).toEqual([10, 15, 16, 16, 16, 13, 10]);
  });

  test.each(['leaderless', 'incompatible'])('takes nothing over from a site that is %s', async (state) => {
    const plan = await policy()(0, { wanted: 10, most: 30, total: 20 }, { ams: other({ state, silent_ms: 1e7 }) });
    expect([plan.run.web, plan.shown.ams.verdict]).toEqual([10, 'fine']);
  });

  test('holds least and total without any link', async () => {
    const plan = await policy()(0, { wanted: 1, most: 10, least: 2, total: 6 }, null);
    expect([plan.run, plan.traffic]).toEqual([{ web: 6 }, { web: { here: 1 } }]);
  });

  test('starts nothing when own load grows into the total', async () => {
    const round = policy();
    const run = async (seconds: number, wanted: number) =>
      (await round(seconds, { wanted, most: 10, total: 6 }, {})).run.web;
    expect([await run(0, 2), await run(5, 5), await run(10, 7)]).toEqual([6, 6, 7]);
  });

  test('names wrong options', async () => {
    await expect(policy()(0, { wanted: 1.5, most: 2 }, {})).rejects.toThrow(
      /main.lua:5: .*roles.web.wanted is not a whole/,
    );
    await expect(policy()(0, { wanted: 1, most: 2 }, {}, { lost_ms: 1 })).rejects.toThrow('there is no option lost_ms');
  });
});

describe('verwalter simulate with data centres', () => {
  const example = join(packageRoot(), 'examples/schedulers/two-sites');

  async function simulate(events: string, ...words: string[]) {
    const folder = mkdtempSync(join(tmpdir(), 'two-sites-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const plan = join(folder, 'plan.yaml');
    writeFileSync(plan, readFileSync(join(example, 'plan.yaml'), 'utf8').replace(/events:.*/s, `events:\n${events}`));
    const program = [join(packageRoot(), 'bin/stellwerk.js'), 'verwalter', 'simulate', '--config-dir', example];
    const { stdout } = await promisify(execFile)(process.execPath, [...program, '--plan', plan, ...words], {
      cwd: folder,
    });
    return { stdout, folder };
  }

  test('a link that keeps flapping causes one takeover in each site', async () => {
    const hours = isThorough ? 1 : 0.2;
    const cuts = Array.from(
      { length: 30 * hours },
      (_, index) => `- !Link { at: ${2 + 2 * index}m, for: 70s, from: fra, to: ams }`,
    );
    const { stdout } = await simulate(cuts.join('\n'), '--hours', `${hours}`);
    expect(stdout.match(/\w+ is lost/g)?.sort()).toEqual(['ams is lost', 'fra is lost']);
  });

  test('clocks that are a day ahead change no decision, and each site is recorded', async () => {
    const events =
      '- !Load { at: 1m, for: 2m, datacenter: fra, factor: 3 }\n- !Site { at: 4m, for: 2m, datacenter: ams }';
    const decisions = ({ stdout }: { stdout: string }) => stdout.match(/^\S+ {2}(fra|ams) {2}.*/gm);
    const usual = await simulate(events, '--hours', '0.2', '--record', 'rounds');
    const skewed = await simulate(
      `${events}\n- !Skew { at: 0s, for: 1h, datacenter: ams, ahead: 1d }`,
      '--hours',
      '0.2',
    );
    expect(usual.stdout).toMatch(/lent to fra.*ams gets 10 % of the traffic.*ams is lost.*goes back/s);
    expect(decisions(skewed)).toEqual(decisions(usual));
    expect(readdirSync(join(usual.folder, 'rounds'))).toEqual(['ams', 'fra']);
  });

  test('refuses an event for an unknown data centre', async () => {
    await expect(simulate('- !Site { at: 1m, for: 1m, datacenter: nyc }')).rejects.toThrow(
      'names nyc, which is not in',
    );
  });
});
