import { describe, expect, it } from 'vitest';
import { appEvents } from '../../src/agent/events/of-apps.ts';
import { remember } from '../../src/agent/problems/memory.ts';
import { hideValues } from '../../src/agent/reading/hide-values.ts';
import { endedRunsLines } from '../../src/apps/storage/model/restore-effects.ts';
import { appLines } from '../../src/cli/apps/status-text.ts';
import { processOf, programOf } from '../support/model-cluster.ts';
import { failed, type JobShop, jobShop, refusal, running, succeeded, withReport } from './job-shop.ts';

const nightly = { at: '5 8 * * *' };
const timeout = 60_000;
const eventsOf = (shop: JobShop) => appEvents(shop.state.apps.shop!).filter(({ kind }) => kind === 'job');

describe('a failed job', { timeout }, () => {
  it.each([
    ['5 8 * * *', ['job-failing']],
    ['5 * * * *', ['job-failing']],
    ['0-5/5 8 * * *', ['job-failing']],
    ['5,35 * * * *', []],
  ])('at "%s" has the problems %j after its first run', async (at, kinds) => {
    const shop = await jobShop({ at });
    shop.reported = failed;
    await shop.pass(6);
    expect([shop.outcomes, shop.kinds]).toEqual([['failed'], kinds]);
  });

  it('names its run, and the advised command ends the problem', async () => {
    const shop = await jobShop(nightly);
    shop.reported = failed;
    await shop.pass(6);
    expect(shop.problems).toMatchObject([
      {
        message: 'The job shop/report has failed. Its run ended with code 3.',
        advice: expect.stringMatching(/jobs logs shop\/report\.1 .*jobs run shop\/report$/),
      },
    ]);
    shop.reported = succeeded;
    await shop.act('run-job');
    expect([shop.outcomes, shop.kinds]).toEqual([['done', 'failed'], []]);
  });

  it('advises no further run while one is under way', async () => {
    const shop = await jobShop(nightly);
    shop.reported = failed;
    await shop.pass(6);
    shop.reported = running;
    await shop.act('run-job');
    expect(shop.problems).toMatchObject([{ advice: expect.stringContaining('Another run is under way') }]);
  });

  it('is repeated with growing pauses, also by a new leader, and only then is a problem', async () => {
    const shop = await jobShop({ ...nightly, retries: 2 });
    shop.reported = failed;
    await shop.pass(4.8);
    for (let rounds = 0; rounds < 1_000 && shop.outcomes[0] !== 'failed'; rounds++) await shop.round();
    expect([shop.kinds, shop.view.jobs[0]?.queued?.attempt]).toEqual([[], 2]);
    shop.loseLeader();
    await shop.pass(5);
    const [third, second, first] = shop.view.jobRuns ?? [];
    expect([shop.starts.size, third?.attempt]).toEqual([3, 3]);
    expect(second!.start - first!.end!).toBeGreaterThanOrEqual(10_000);
    expect(third!.start - second!.end!).toBeGreaterThanOrEqual(20_000);
    expect(shop.problems).toMatchObject([{ message: expect.stringContaining('has failed in 3 attempts') }]);
  });

  it('dates its problem from the first failure in a row, so that a new leader names the same time', async () => {
    const shop = await jobShop(nightly);
    const sinceAfter = async (reported: typeof failed | typeof succeeded) => {
      shop.reported = reported;
      await shop.act('run-job');
      return shop.problems[0]?.sinceMs;
    };
    const first = await sinceAfter(failed);
    const { memory } = remember(new Map(), shop.problems, { hostname: 'h1', nowMs: shop.nowMs });
    expect([await sinceAfter(failed), await sinceAfter(succeeded)]).toEqual([first, undefined]);
    const again = await sinceAfter(failed);
    expect(again).toBeGreaterThan(first!);
    expect(remember(memory, shop.problems, { hostname: 'h1', nowMs: shop.nowMs }).problems).toMatchObject([
      { since: again, subject: 'shop/report' },
    ]);
  });

  it('counts although the next regular start ends its retries', async () => {
    const shop = await jobShop({ at: '* * * * *', retries: 10 });
    shop.reported = failed;
    await shop.pass(3.5);
    expect(shop.kinds).toEqual(['job-failing']);
  });

  it('is not repeated after the loss of its host, where it may still run', async () => {
    const shop = await jobShop({ ...nightly, retries: 2 });
    shop.reported = running;
    await shop.pass(6);
    shop.host(shop.hostsOf('report')[0]).isDead = true;
    await shop.pass(5);
    expect([shop.starts.size, shop.outcomes, shop.kinds]).toEqual([1, ['unknown'], ['job-failing']]);
    expect(shop.problems[0]?.advice).toMatch(/or still run on h\d\. .* If it is safe to repeat: /);
  });

  it('names the shutdown of its host, whose result arrives after the boot', async () => {
    const shop = await jobShop(nightly);
    shop.reported = running;
    await shop.act('run-job');
    const host = shop.host(shop.hostsOf('report')[0]);
    const usual = host.more;
    host.more = { ...usual, shutting_down: true };
    await shop.settle();
    [host.more, shop.reported] = [usual, failed];
    await shop.settle();
    expect(shop.view.jobRuns?.[0]?.text).toBe('ended with code 3 during a shutdown of its host');
  });

  it('may not have started if its host was lost before any report', async () => {
    const shop = await jobShop(nightly);
    shop.reported = {};
    await shop.act('run-job');
    shop.host(shop.hostsOf('report')[0]).isDead = true;
    await shop.pass(3);
    expect(shop.view.jobRuns?.[0]?.text).toMatch(/^has no result and may not have started/);
  });

  it('stays in a history of bounded length', async () => {
    const shop = await jobShop({ at: '* * * * *' });
    shop.reported = failed;
    await shop.pass(1);
    shop.reported = succeeded;
    await shop.pass(13);
    expect(shop.outcomes).toEqual([...Array(10).fill('done'), 'failed']);
  });
});

describe('a job that does not end', { timeout }, () => {
  it('is a problem after two skipped starts, shows no past start as the next, and can be cancelled', async () => {
    const shop = await jobShop({ at: '*/5 * * * *' });
    shop.reported = running;
    await shop.pass(11);
    expect(shop.kinds).toEqual([]);
    await shop.pass(5);
    expect(shop.problems).toMatchObject([
      { kind: 'job-skipped', advice: expect.stringMatching(/cancel shop\/report\.1$/) },
    ]);
    expect(shop.view.jobs[0]?.next).toBeGreaterThan(shop.nowMs);
    expect(appLines({ ...shop.view, usage: null }, shop.nowMs).join('\n')).toMatch(
      /is running since.*due since.*, next /,
    );
    shop.history = [];
    await shop.act('cancel-job', { run: 1 });
    expect([shop.outcomes, shop.kinds]).toEqual([['running', 'cancelled'], []]);
    expect(await shop.act('cancel-job', { run: 1 })).toMatchObject({ repeated: true });
    expect(shop.outcomes).toEqual(['running', 'cancelled']);
  });

  it('is stopped at its timeout, and the retry waits until its host has done that', async () => {
    const shop = await jobShop({ ...nightly, timeoutMs: 120_000, retries: 1 });
    shop.reported = running;
    await shop.pass(6);
    const host = shop.host(shop.hostsOf('report')[0]);
    const isOverdue = () => Object.values(shop.state.apps.shop!.instances).some(({ overdue }) => overdue);
    for (let rounds = 0; rounds < 1_000 && !isOverdue(); rounds++) await shop.round();
    host.isStuck = true;
    await shop.pass(5);
    expect([shop.outcomes, shop.starts.size]).toEqual([['timeout'], 1]);
    host.isStuck = false;
    await shop.round();
    await shop.pass(5);
    expect([shop.outcomes, shop.hostsOf('report')]).toEqual([['timeout', 'timeout'], []]);
    expect(shop.problems[0]?.message).toContain('was stopped after 2 min (limit: timeout)');
    expect(eventsOf(shop)).toHaveLength(2);
  });

  it('is not repeated if it has ended in time, but the report of that is late', async () => {
    const shop = await jobShop({ ...nightly, timeoutMs: 120_000, retries: 1 });
    shop.reported = running;
    await shop.pass(6);
    const host = shop.host(shop.hostsOf('report')[0]);
    host.isStuck = true;
    await shop.pass(5);
    [host.isStuck, shop.reported] = [false, succeeded];
    await shop.round();
    await shop.pass(5);
    expect([shop.outcomes, shop.starts.size]).toEqual([['done'], 1]);
  });

  it('is not blamed by a leader that has no report of its host yet', async () => {
    const shop = await jobShop({ ...nightly, timeoutMs: 120_000 });
    shop.reported = running;
    await shop.pass(6);
    const host = shop.host(shop.hostsOf('report')[0]);
    const { more } = host;
    host.more = { ...more, instances: undefined };
    await shop.pass(5);
    [host.more, shop.reported] = [more, succeeded];
    await shop.settle();
    expect(shop.outcomes).toEqual(['done']);
  });

  it('misses a start after an hour', async () => {
    const shop = await jobShop({ at: '5 8,10 * * *' });
    shop.reported = running;
    await shop.pass(190);
    expect(shop.kinds).toEqual(['job-skipped']);
    await shop.act('cancel-job', { run: 1 });
    expect(shop.problems).toMatchObject([{ kind: 'job-missed', message: expect.stringContaining('had not ended') }]);
  });
});

describe('a start that nobody could make', { timeout }, () => {
  it('is a problem until a later run succeeds', async () => {
    const shop = await jobShop(nightly);
    shop.nowMs += 2 * 3_600_000;
    await shop.settle();
    expect([shop.outcomes, shop.problems[0]?.message]).toEqual([['missed'], expect.stringContaining('had no leader')]);
    await shop.act('run-job');
    expect(shop.kinds).toEqual([]);
  });

  it('names the lack of a host', async () => {
    const shop = await jobShop({ ...nightly, labels: { disk: 'ssd' } });
    await shop.pass(6);
    expect(shop.problems[0]?.message).toContain('no host can take it');
    expect(await shop.press('run-job', { job: 'report' })).toMatchObject(refusal('No host can take'));
    await shop.pass(61);
    expect(shop.problems).toMatchObject([{ kind: 'job-missed', message: expect.stringContaining('no host could') }]);
  });
});

describe.each([
  ['run-job', {}],
  ['run-detached', { argv: ['server', 'reindex'] }],
])('the action %s', { timeout }, (action, more) => {
  const button = { job: 'report', by: 'anna', token: 't1', ...more };

  it.each([0, 1, 2, 4])('starts once if it is repeated to a new leader after %i rounds', async (rounds) => {
    const shop = await jobShop();
    let known = shop.parents;
    await shop.press(action, button);
    for (let left = rounds; left > 0; left--) {
      known = shop.parents;
      if (left === 1) for (const name of ['h2', 'h3']) shop.host(name).isStuck = true;
      await shop.round();
    }
    for (const name of ['h2', 'h3']) shop.host(name).isStuck = false;
    shop.loseLeader(known);
    await shop.act(action, button);
    expect(await shop.act(action, button)).toMatchObject({ repeated: true });
    expect([shop.starts.size, shop.view.jobRuns]).toMatchObject([1, [{ outcome: 'done', by: 'anna' }]]);
    expect(eventsOf(shop)).toHaveLength(1);
  });

  it('needs no command, outlasts a deployment, and ends when it is cancelled', async () => {
    const shop = await jobShop();
    shop.reported = running;
    await shop.act(action, button);
    await shop.deploy(withReport({}, {}, 'b'));
    await shop.pass(10);
    const { job, run, outcome } = shop.view.jobRuns?.[0] ?? {};
    expect(outcome).toBe('running');
    await shop.act('cancel-job', { job, run });
    expect([shop.view.jobRuns?.[0]?.text, shop.view.runs, shop.kinds]).toEqual(['was cancelled by anna', [], []]);
  });
});

describe('jobs run', { timeout }, () => {
  it('is refused while the job runs, and for an unknown job', async () => {
    const shop = await jobShop();
    shop.reported = running;
    await shop.act('run-job', { token: 'a' });
    expect(await shop.act('run-job', { token: 'b' })).toMatchObject(refusal('jobs cancel shop/report.1'));
    for (const job of ['other', 7, {}, null])
      expect(await shop.press('run-job', { job })).toMatchObject(refusal('It has: report'));
  });

  it('takes another host if the first is lost before the start', async () => {
    const shop = await jobShop();
    const { host } = (await shop.press('run-job', { job: 'report', token: 'a' })) as { host: string };
    shop.host(host).isDead = true;
    await shop.settle();
    expect([shop.starts.size, shop.view.jobRuns]).toMatchObject([1, [{ outcome: 'done', token: 'a' }]]);
  });
});

describe('jobs cancel', { timeout }, () => {
  it.each([
    ['waits', 0, ['failed']],
    ['has started', 1, ['cancelled', 'failed']],
  ])('also ends a retry that %s', async (_, minutes, outcomes) => {
    const shop = await jobShop({ retries: 3 });
    shop.reported = failed;
    await shop.act('run-job');
    shop.reported = running;
    await shop.pass(minutes);
    await shop.act('cancel-job', { run: 1 });
    await shop.pass(5);
    expect([shop.outcomes, shop.kinds]).toEqual([outcomes, ['job-failing']]);
  });

  it('keeps the result of a run that has just ended', async () => {
    const shop = await jobShop();
    shop.reported = running;
    await shop.act('run-job');
    shop.reported = succeeded;
    await shop.act('cancel-job', { run: 1 });
    expect(shop.outcomes).toEqual(['done']);
  });
});

it('a restore names the jobs and runs that have its volume, and status names an attached run', {
  timeout,
}, async () => {
  const volumes = ['data'];
  const shop = await jobShop(
    { volumes },
    { shell: { ...programOf('a'), volumes }, processes: { web: processOf('a', { volumes }) } },
  );
  shop.reported = running;
  await shop.act('run-job');
  await shop.act('run');
  expect(endedRunsLines(shop.view, volumes)).toEqual([expect.stringMatching(/^This ends report\.\d, run\.\d,/)]);
  expect(endedRunsLines(shop.view, ['other'])).toEqual([]);
  expect(appLines({ ...shop.view, usage: null }, shop.nowMs).join('\n')).toMatch(/run\.\d +is running .* of anna/);
});

describe('a suspended job', { timeout }, () => {
  it('has no problem and causes no round, outlasts a deployment and a leader, and makes up nothing', async () => {
    const shop = await jobShop({ at: 'CRON_TZ=Europe/Berlin 5 * * * *' });
    shop.reported = failed;
    await shop.pass(6);
    await shop.act('suspend-job');
    await shop.deploy(withReport({ at: 'CRON_TZ=Europe/Berlin 5 * * * *' }, {}, 'b'));
    await shop.pass(180);
    await shop.settle();
    expect([shop.kinds, shop.state.wake, shop.view.jobs[0]?.next]).toEqual([[], undefined, null]);
    shop.loseLeader();
    await shop.act('resume-job');
    expect([shop.starts.size, shop.kinds]).toEqual([1, []]);
    await shop.pass(60);
    expect(shop.starts.size).toBe(2);
  });

  it('can be started by hand', async () => {
    const shop = await jobShop({ retries: 1 });
    await shop.act('suspend-job');
    shop.reported = failed;
    await shop.act('run-job');
    await shop.pass(1);
    expect([shop.outcomes, shop.kinds]).toEqual([['failed'], ['job-failing']]);
  });
});

describe('a detached run', { timeout }, () => {
  it('gives its host the program, which viewers do not see', async () => {
    const shop = await jobShop();
    shop.reported = running;
    const button = { role: 'shop', action: 'run-detached', argv: ['server', 'p4ssword'] };
    await shop.act(button.action, button);
    expect(JSON.stringify(shop.parents[0]?.nodes)).toContain('"argv":["server","p4ssword"]');
    const reader = { grant: { role: 'view' } as never, isApp: (name: string) => name === 'shop' };
    expect(JSON.stringify(hideValues([shop.parents, shop.view, button], reader))).not.toContain('p4ssword');
  });

  it('is an event if it fails, and its entry has only the first words', async () => {
    const shop = await jobShop();
    shop.reported = failed;
    await shop.act('run-detached', { argv: ['sh', '-c', 'ä'.repeat(1_000)] });
    expect([shop.view.jobRuns?.[0]?.argv, shop.kinds]).toEqual([['sh', '-c', '...'], []]);
    expect(eventsOf(shop).map(({ text }) => text)).toContain('run.1 ended with code 3');
  });

  it('is refused with invalid words, and beyond ten at once', async () => {
    const shop = await jobShop();
    shop.reported = running;
    for (const argv of [undefined, 'ls', [], [''], [1], ['a\0b'], ['x'.repeat(9_000)]])
      expect(await shop.press('run-detached', { argv })).toMatchObject(refusal('8 KiB'));
    const answers = await shop.round(...Array(11).fill({ role: 'shop', action: 'run-detached', argv: ['ls'] }));
    expect(answers.filter((each) => 'error' in (each as object))).toMatchObject([refusal('10 detached runs')]);
  });
});

it('a suspension outlasts the distrust of the release and the next deployment', async () => {
  const shop = await jobShop();
  await shop.act('suspend-job');
  await shop.act('distrust', { releases: [1] });
  expect(shop.view.release).toBeNull();
  await shop.deploy(withReport({}, {}, 'b'));
  expect(shop.view.jobs).toMatchObject([{ suspended: { by: 'anna' } }]);
});

it('a failure counts if a run by hand replaces its retry and is cancelled', async () => {
  const shop = await jobShop({ retries: 1 });
  shop.reported = failed;
  await shop.act('run-job');
  expect(shop.kinds).toEqual([]);
  shop.reported = running;
  const { run } = (await shop.act('run-job')) as { run: number };
  await shop.act('cancel-job', { run });
  expect(shop.kinds).toEqual(['job-failing']);
});
