import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { packageRoot } from '../../../src/native/load.ts';
import { quickAgent } from '../../support/cluster/sandboxes.ts';
import { linkSites, Site, settle, timeUntil } from '../../support/cluster/sites/site.ts';
import { filter, sitesObstacle, Wire } from '../../support/cluster/sites/wide-network.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { isThorough } from '../../support/thorough.ts';

const run = promisify(execFile);
const obstacle = sitesObstacle();
/** STELLWERK_TRUE_TIMES=1 keeps the times of the policy. */
const isTrue = process.env.STELLWERK_TRUE_TIMES === '1';
const quick = {
  ask_after_ms: 2_000,
  notice_ms: 8_000,
  lost_after_ms: 35_000,
  back_after_ms: 8_000,
  back_per_minute: 6,
};
const options = isTrue ? {} : { policy: quick, agentOptions: quickAgent };
const patienceMs = isTrue ? 1_200_000 : 150_000;

function say(what: string, ms: number): void {
  process.stdout.write(`${what}: ${(ms / 1000).toFixed(1)} s\n`);
}

// The numbers are the rows of test/acceptance/datacenters.md. test/datacenters/faults.test.ts shows what long faults do not cause.
describe.skipIf(skipped(obstacle === null, 'two data centres', obstacle ?? ''))(
  'two data centres of three nodes, 300 ms apart',
  { timeout: 3 * patienceMs },
  () => {
    const step = story();
    let fra: Site;
    let ams: Site;
    let wire: Wire;
    let nyc: Site | undefined;
    let powerCutAtMs = 0;
    const wires: Wire[] = [];

    const status = (site: Site) => site.entry.run(['status']);
    const until = (holds: () => unknown) =>
      timeUntil(holds, patienceMs, async () => `${(await status(fra)).output}\n${(await status(ams)).output}`);
    const runs = async (site: Site, count: number, role = 'web') => (await site.running(role)).length === count;
    const calls = async (site: Site, other: Site, state: string) => (await site.sees(other))?.state === state;
    const areLinked = async () => (await calls(fra, ams, 'reachable')) && calls(ams, fra, 'reachable');
    const granted = async (site: Site) => (await site.view()).deals.reduce((sum, deal) => sum + deal.granted, 0);

    /** Resolves when a round has used the changed options. */
    async function changePolicy(site: Site, changes: Partial<typeof quick>): Promise<void> {
      const policy = { ...(!isTrue && quick), ...changes };
      site.setPolicy(policy);
      await site.untilPasses('the new policy', async () => {
        const input = await (await site.leader()).get('/v1/scheduler_input');
        expect(input).toHaveProperty('runtime.web.numbers.policy', policy);
      });
    }

    /** Clients of fra, which count their answers by text until they are stopped. */
    function clients() {
      const answers: Record<string, number> = {};
      let isOver = false;
      const ask = () =>
        fra
          .host(1)
          .http('http://web:8080/')
          .then(({ body }) => body.trim(), String);
      const done = (async () => {
        for (; !isOver; await sleep(20)) {
          const text = await ask();
          answers[text] = (answers[text] ?? 0) + 1;
        }
      })();
      const stop = async () => {
        isOver = true;
        await done;
        return answers;
      };
      return { answers, stop };
    }

    /** Other sites reach only these ports of fra. ams is behind NAT, except for the port of web. */
    function firewalls(more = '') {
      const closed = (ports: string) =>
        `ct state established accept\niifname wan tcp dport { ${ports} } accept\niifname wan drop`;
      filter(fra, `${more}\n${closed('8383, 8000')}`);
      filter(ams, closed('8000'), 'oifname wan masquerade');
    }

    beforeAll(async () => {
      [fra, ams] = Site.pair(options);
      wire = new Wire('wan', 1, [fra, ams], 300);
      wires.push(wire);
      await wire.up();
      firewalls();
      const rule = "rules: {broken: {expr: 'vector(1)', message: The queue is stuck, severity: error}}";
      ensureText(ams.host(2).path('carbon/own.alerts.yaml'), rule);
      await Promise.all([fra.switchOn(), ams.switchOn()]);
    });

    afterAll(async () => {
      for (const each of wires) each.stop();
      for (const site of [fra, ams, nyc]) await site?.stop();
    });

    step('1, 2: one command in each links them, through a firewall and from behind NAT', async () => {
      await Promise.all([fra.leader(), ams.leader()]);
      const startMs = performance.now();
      const said = await linkSites(fra, ams);
      await until(areLinked);
      say('both commands, until both sites are reachable', performance.now() - startMs);
      expect(said).toMatch(/^fra +reachable \d{3,} ms +3 of 3 hosts +leader fra\d/m);
      await settle(fra, ams);
      for (const host of ams.hosts) {
        const { output } = await host.run(['status']);
        expect(output).toMatch(/^ams +here .*\nfra +reachable .* batch 6; web \d+/m);
      }
    });

    step('2: the site behind NAT can borrow too', async () => {
      ams.want(20);
      await until(async () => (await granted(ams)) === 2);
      ams.want(6);
      await until(async () => (await runs(ams, 6)) && runs(fra, 6));
    });

    step('6: what does not fit into fra runs in ams and gets a tenth of the traffic', async () => {
      fra.want(24);
      await until(async () => (await fra.view()).deals[0]?.asked === 6);
      say('from the request until all lent instances run', await until(() => runs(ams, 12)));
      await until(() => /weight=10; +# ams.*127.0.0.1:8000 weight=270;/s.test(fra.upstreams()));
      const { answers, stop } = clients();
      await until(() => (answers.ams ?? 0) >= 5).finally(stop);
      expect(Object.keys(answers).sort()).toEqual(['ams', 'fra']);
      expect(await fra.running('batch')).toEqual([]);
      const { output } = await status(fra);
      expect(output).toContain('ams runs 6 web for fra');
      await until(async () => (await status(fra)).output.includes('\nams: ams2: The queue is stuck'));
      expect(await status(fra)).toMatchObject({
        code: 1,
        output: expect.stringMatching(/^ams +reachable .* \d+ errors?;/m),
      });
      expect((await ams.host(1).run(['verwalter', 'explain', 'web'])).output).toContain('6 lent to fra');
    });

    step('15: a change of leader in fra stops no lent instance and asks for none twice', async () => {
      const [before, leader] = [await ams.running(), await fra.leader()];
      const { epoch } = await leader.overview();
      await leader.kill('agent');
      await leader.start('agent');
      const asked = new Set<number>();
      let grantedAtMs: number | undefined;
      // The new leader has seen the grant, and ams has a report from after that.
      await until(async () => {
        const askedAtMs = Date.now();
        const { deals, problems, sites } = await ams.view();
        // A view has no deals if the host that keeps the links answers late.
        if (problems.some((text) => text.includes('keeps the links does not answer'))) return false;
        asked.add(Number(deals[0]?.asked));
        const { leaderId, schedule, epoch: present } = await fra.entry.overview();
        const hasDecided = present > epoch && schedule?.origin === leaderId;
        if (hasDecided && (await granted(fra)) === 6) grantedAtMs ??= Date.now();
        const ageMs = sites.find(({ name }) => name === fra.name)?.age_ms;
        return grantedAtMs !== undefined && ageMs != null && askedAtMs - ageMs > grantedAtMs;
      });
      await until(areLinked);
      expect(Math.max(...asked)).toBe(6);
      expect(await ams.running()).toEqual(before);
    });

    step('7: ams takes its room back: the grant falls first, and no request fails', async () => {
      await until(async () => (await granted(fra)) === 6);
      // The notice lasts until the test has seen it.
      await changePolicy(ams, { notice_ms: 1_800_000 });
      const { stop } = clients();
      ams.want(17);
      await until(async () => (await granted(fra)) === 0);
      expect((await ams.sees(ams))?.figures?.roles.web?.lent).toBeGreaterThan(0);
      await until(() => !fra.upstreams().includes('# ams'));
      await changePolicy(ams, {});
      say(
        'from the withdrawn traffic to the end of the loan',
        await until(async () => (await ams.sees(ams))?.figures?.roles.web?.lent === 0),
      );
      await until(() => runs(ams, 17));
      expect(Object.keys(await stop()).filter((text) => text !== 'fra' && text !== 'ams')).toEqual([]);
    });

    step('8, 11: a link that works one way is silent on both sides, and what is in use stays lent', async () => {
      ams.want(6);
      await until(async () => (await granted(fra)) === 6 && (await runs(ams, 12)) && fra.upstreams().includes('# ams'));
      const { stop } = clients();
      firewalls('oifname wan tcp sport 8383 drop');
      const deafMs = await until(() => calls(ams, fra, 'silent'));
      expect.soft((await ams.sees(ams))?.figures?.roles.web?.lent).toBe(6);
      // This can take another 15 s. A takeover may follow, which then ends like any other.
      say('until both sides are silent', deafMs + (await until(() => calls(fra, ams, 'silent'))));
      firewalls();
      await stop();
      fra.want(6);
      await until(
        async () => (await areLinked()) && (await runs(ams, 6)) && (await runs(fra, 6)) && !(await fra.sees(ams))?.lost,
      );
      await until(async () => !(await ams.sees(fra))?.lost && (await fra.view()).deals.length === 0);
    });

    step('9, 20: fra takes over when ams loses power, and shows its last figures', async () => {
      await until(async () => (await fra.sees(ams))?.figures?.roles.web?.running === 6);
      powerCutAtMs = Date.now();
      await ams.switchOff();
      const firstMs = await until(async () => (await fra.running()).length > 6);
      say('first replacement', firstMs);
      say('all replacements', firstMs + (await until(() => runs(fra, 12))));
      await until(async () => (await status(fra)).output.includes('The data centre ams is silent'));
      const startMs = performance.now();
      const { code, output } = await status(fra);
      say('stellwerk status', performance.now() - startMs);
      process.stdout.write(output);
      expect(code).toBe(1);
      expect(output).toMatch(/^fra +here .*web 12 \(6 taken over\)\nams +lost, silent \d+ s +last: 3 of 3 hosts/m);
    });

    step('23: the recorded takeover replays byte for byte, and comes later with more patience', async () => {
      const rounds = [
        (await fra.leader()).path('storage/recordings'),
        ...(isThorough ? [] : ['--from', `${powerCutAtMs}`]),
      ];
      // A round has a time limit, so the replay needs its own session, as the daemons beside it have.
      const command = ['--wait', process.execPath, join(packageRoot(), 'bin/stellwerk.js'), 'verwalter', 'replay'];
      const replay = (...words: string[]) => run('setsid', [...command, ...rounds, ...words]);
      await replay('--verify');
      const patient = join(fra.dir, 'patient');
      await run('cp', ['-r', join(fra.configDir, 'scheduler/v1'), patient]);
      const doubled = 's/  local plan = /  options.lost_after_ms = 2 * (options.lost_after_ms or 60000)\\n&/';
      await run('sed', ['-i', doubled, join(patient, 'main.lua')]);
      expect((await replay('--scheduler', patient, '--diff')).stdout).toMatch(/web.* 4 → [23]/);
    });

    step('10: the work goes back step by step, and never fewer than 12 run', async () => {
      await ams.switchOn();
      const counts: number[] = [];
      let firstStopMs = 0;
      const startMs = performance.now();
      await until(async () => {
        const [here, there] = [await fra.running(), await ams.running()];
        counts.push(here.length + there.length);
        if (here.length < 12) firstStopMs ||= performance.now() - startMs;
        return here.length === 6 && !(await fra.sees(ams))?.lost;
      });
      say('until fra stops the first instance', firstStopMs);
      say('until all is as before', performance.now() - startMs);
      expect(Math.min(...counts)).toBe(12);
      expect(firstStopMs).toBeGreaterThan(isTrue ? 300_000 : quick.back_after_ms);
    });

    step('13: a site without a majority of agents is leaderless, and nothing is taken over', async () => {
      const before = await fra.running();
      for (const host of ams.hosts) await host.kill('agent');
      await ams.host(2).start('agent');
      await until(() => calls(fra, ams, 'leaderless'));
      expect(await fra.running()).toEqual(before);
      expect(await runs(ams, 6)).toBe(true);
      await Promise.all([1, 3].map((number) => ams.host(number).start('agent')));
      await until(areLinked);
    });

    step('14: a third site is a witness for both ends of a cut link', async () => {
      const third = new Site('nyc', { ...options, nodes: 1 });
      nyc = third;
      wires.push(new Wire('fra-nyc', 2, [fra, third], 300), new Wire('ams-nyc', 3, [ams, third], 300));
      for (const each of wires.slice(1)) await each.up();
      await third.switchOn();
      await third.leader();
      const { output: key } = await fra.host(1).run(['sites', 'key']);
      await third.host(1).run(['sites', 'join', '--name', 'nyc', fra.host(1).ip, ams.host(1).ip], key);
      await until(async () => (await calls(third, fra, 'reachable')) && calls(third, ams, 'reachable'));
      firewalls('oifname wan drop');
      await until(async () => (await calls(fra, ams, 'silent')) && calls(ams, fra, 'silent'));
      for (const [site, other] of [
        [fra, ams],
        [ams, fra],
      ] as const) {
        expect(await site.sees(other)).toMatchObject({ state: 'silent', lost: false });
        await until(async () => (await status(site)).output.includes('still heard by nyc'));
      }
    });
  },
);
