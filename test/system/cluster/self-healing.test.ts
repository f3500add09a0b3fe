import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Overview, OverviewNode } from '../../../src/agent/overview/api.ts';
import { hashJson } from '../../../src/base/canonical-json.ts';
import type { JsonObject } from '../../../src/base/json.ts';
import type { Schedule } from '../../../src/verwalter/schedule/schedule.ts';
import { Cluster, hostsObstacle } from '../../support/cluster/cluster.ts';
import { installSandboxes, putFile } from '../../support/cluster/sandboxes.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { image, numbersYaml, writeConfig } from './self-healing/config.ts';

/** STELLWERK_TRUE_TIMES=1 uses the times of the example: a minute of errors, and a round every 5 s. */
const isTrue = process.env.STELLWERK_TRUE_TIMES === '1';
const afterSeconds = isTrue ? 60 : 3;
const numbers = [1, 2, 3, 4, 5] as const;
const wanted = 50;
const perNode = wanted / numbers.length;
/** Much longer than necessary, so that other load on the machine does not affect the result. */
const patience = 120_000 + 1_000 * afterSeconds;
const figures = (instances: number) => ({ instances, afterSeconds });

const reason = hostsObstacle('nft', '/usr/bin/python3');

type Decision = Pick<Schedule, 'timestamp' | 'data'>;

const placed = (schedule: Overview['schedule'] | Decision, host: string): number => {
  const data = (schedule?.data ?? {}) as {
    nodes?: Record<string, { roles: { django?: { daemons: { django: { instances: number } } } } }>;
  };
  return data.nodes?.[host]?.roles.django?.daemons.django.instances ?? 0;
};

const runningOn = (node: OverviewNode | undefined): number =>
  node?.containers.filter(({ process: name, phase }) => name === 'django' && phase === 'running').length ?? 0;

const say = (text: string): void => void process.stdout.write(`${text}\n`);
const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

describe.skipIf(skipped(reason === null, 'five whole nodes that heal themselves', reason ?? ''))(
  'five whole nodes',
  { timeout: 3 * patience },
  () => {
    let cluster: Cluster;

    beforeAll(async () => {
      cluster = new Cluster(numbers.length);
      installSandboxes(cluster, {
        sandboxes: ['django', 'notes'],
        agentOptions: ['--interval', '1000', '--round-interval', isTrue ? '5 s' : '1 s', '--per-cpu-metrics'],
        image,
      });
      writeConfig(cluster, figures(wanted));
      const bootedMs = performance.now();
      await cluster.switchOn();
      await atRest();
      say(`50 instances on 5 nodes after ${seconds(performance.now() - bootedMs)}`);
    });
    afterAll(() => cluster?.stop());

    const until = <T>(what: string, check: () => Promise<T>) => cluster.untilPasses(what, check, { limitMs: patience });
    const status = (number: number) => cluster.host(number).get<Record<string, unknown>>('/v1/status');
    const leaderOf = (seen: Overview): number => {
      const found = seen.nodes.find(({ leader }) => leader);
      if (found === undefined) throw new Error('nobody leads');
      return Number(found.hostname.slice(1));
    };
    // On a very busy machine, the leader may change.
    const leader = (): Promise<number> => until('one leads', async () => leaderOf(await cluster.host(1).overview()));
    const hosts = (except: readonly number[] = []): readonly number[] =>
      numbers.filter((number) => !except.includes(number));

    const processesOf = (number: number) => cluster.host(number).running();

    /** Waits until this many instances run in total, and all nodes run, hold and have rendered the same schedule. */
    const settled =
      (total: number, except: readonly number[] = []) =>
      async (): Promise<Overview> => {
        const asked = hosts(except)[0] ?? 1;
        const seen = await cluster.host(asked).overview();
        const those = hosts(except).map((number) => seen.nodes.find(({ hostname }) => hostname === `n${number}`));
        const text = those.map(
          (node) => `${node?.hostname} ${runningOn(node)}/${placed(seen.schedule, node?.hostname ?? '')}`,
        );
        const sum = those.reduce((all, node) => all + runningOn(node), 0);
        const whole = those.every(
          (node) =>
            node?.renderedHash === seen.schedule?.hash &&
            runningOn(node) === placed(seen.schedule, node?.hostname ?? ''),
        );
        if (sum !== total || !whole) throw new Error(`${sum} of ${total} run as scheduled: ${text.join(', ')}`);
        return seen;
      };

    /** The state in which each test finds and leaves the cluster. */
    const atRest = (): Promise<Overview> =>
      until('ten run on each node', async () => {
        const seen = await settled(wanted)();
        expect(cluster.hosts.map(({ name }) => placed(seen.schedule, name))).toEqual(numbers.map(() => perNode));
        return seen;
      });
    /** Undoes a change, also after a failure. */
    const undoLater = (undo: () => unknown): void =>
      onTestFinished(async () => {
        await undo();
        await atRest();
      }, 2 * patience);

    const scheduleOf = async (number: number): Promise<Schedule> =>
      (await cluster.host(number).api.get('/v1/schedule')).value as Schedule;
    /** The first decision after a time that passes the check. Polling the schedule could miss a round. */
    async function firstDecision(afterMs: number, check: (schedule: Decision) => boolean): Promise<Decision> {
      const found: Decision[] = [];
      for (const host of cluster.hosts) {
        const { rounds } = await host.get<{ rounds: { id: number }[] }>(`/v1/recordings?changed=1&from=${afterMs}`);
        for (const { id } of rounds) {
          const { timestamp, output } = await host.get<{ timestamp: number; output: JsonObject }>(
            `/v1/recordings/${id}`,
          );
          found.push({ timestamp, data: output });
        }
      }
      const [first] = found.filter(check).sort((a, b) => a.timestamp - b.timestamp);
      if (first === undefined) throw new Error(`none of ${found.length} decisions is the awaited one`);
      return first;
    }
    const changesOf = ({ data }: Decision): readonly string[] => data.changes as readonly string[];
    const breakNode = (number: number): void => writeFileSync(cluster.host(number).path('state/broken'), '');
    const repair = (number: number): void => rmSync(cluster.host(number).path('state/broken'), { force: true });
    const runtime = (...path: string[]): string => join(cluster.configDir, 'runtime', ...path);

    test('elect one leader, which all follow in one epoch, and run ten instances each', async () => {
      const seen = await until('all run', settled(wanted));
      for (const number of numbers) expect(placed(seen.schedule, cluster.host(number).name)).toBe(perNode);
      await until('all follow one leader in one epoch', async () => {
        const all = await Promise.all(numbers.map((number) => cluster.host(number).overview()));
        const leaderships = new Set(all.map((each) => `n${leaderOf(each)} in epoch ${each.epoch}`));
        if (leaderships.size > 1) throw new Error([...leaderships].join(', '));
      });
    });

    test('decide the same again: the hash stays, the stamp is newer, nothing is rendered', async () => {
      const stamps: Schedule[] = [];
      const first = await until('three decisions in a row are the same', async () => {
        const now = await scheduleOf(1);
        if (now.timestamp !== stamps.at(-1)?.timestamp) stamps.push(now);
        expect(stamps.slice(-3).map(({ hash }) => hash)).toEqual([now.hash, now.hash, now.hash]);
        expect((await settled(wanted)()).schedule?.hash).toBe(now.hash);
        return now;
      });
      const index = (number: number): string => {
        const log = cluster.host(number).path('log', 'verwalter', '.index');
        return readdirSync(log)
          .filter((name) => name.endsWith('.json'))
          .map((name) => readFileSync(join(log, name), 'utf8'))
          .join('');
      };
      const before = numbers.map(index);
      const second = await until('a newer stamp of the same on every host', async () => {
        const held = await Promise.all(numbers.map(scheduleOf));
        if (held.some(({ timestamp }) => timestamp <= first.timestamp)) throw new Error('not all have it');
        return held;
      });
      for (const { hash } of second) expect(hash).toBe(first.hash);
      expect(numbers.map(index)).toEqual(before);
    });

    test('give a schedule to all followers within seconds of new metadata', async () => {
      const { hash: old } = await scheduleOf(1);
      undoLater(() => putFile(runtime('django', 'numbers.yaml'), numbersYaml(figures(wanted))));
      const renamedAtMs = Date.now();
      putFile(runtime('django', 'numbers.yaml'), numbersYaml(figures(wanted + 5)));
      // Later rounds make the same decision with a newer stamp.
      let madeAtMs = 0;
      let heldMs = 0;
      let renderedMs = 0;
      await until('all hold and have rendered it', async () => {
        const seen = await cluster.host(1).overview();
        const { schedule } = seen;
        if (schedule === null || schedule.hash === old) throw new Error('there is no new schedule');
        if (madeAtMs === 0) madeAtMs = schedule.timestamp;
        const held = seen.nodes.filter(({ scheduleHash }) => scheduleHash === schedule.hash).length;
        const rendered = seen.nodes.filter(({ renderedHash }) => renderedHash === schedule.hash).length;
        if (heldMs === 0 && held === numbers.length) heldMs = seen.now - madeAtMs;
        if (rendered < numbers.length) throw new Error(`${held} hold it, ${rendered} have rendered it`);
        renderedMs = seen.now - madeAtMs;
      });
      say(
        `metadata renamed into place → round ${seconds(madeAtMs - renamedAtMs)}; from then on all 5 hold the schedule after ${seconds(heldMs)}, have rendered it after ${seconds(renderedMs)}`,
      );
      await until('55 run', settled(wanted + 5));
    });

    test('exclude a node if five of ten instances run and 77 requests a second fail, and readmit it', async () => {
      const sick = hosts([await leader()])[1] ?? 2;
      const host = cluster.host(sick).name;
      const brokenAtMs = Date.now();
      breakNode(sick);
      undoLater(async () => {
        repair(sick);
        const button = { role: 'django', action: 'unblacklist', host };
        const answer = await cluster.entry.api.post('/v1/wait_action', { button }, { timeoutMs: 70_000 });
        expect(answer.value).toEqual({ unblacklisted: host });
      });
      const schedule = await until(`${host} is left out`, () =>
        firstDecision(brokenAtMs, (each) => placed(each, host) === 0),
      );
      const [sentence] = changesOf(schedule);
      say(`${host} broken → left out after ${seconds(schedule.timestamp - brokenAtMs)}: ${sentence}`);
      expect(schedule.timestamp - brokenAtMs).toBeGreaterThanOrEqual(afterSeconds * 1000);
      expect(sentence).toMatch(
        new RegExp(`^${host}: django is blacklisted for 10 min: [5-9] of 10 running, \\d\\d errors a second$`),
      );
      const { explain } = schedule.data as unknown as {
        explain: { django: Record<string, { placed: boolean; reasons: string[] }> };
      };
      expect(explain.django[host]).toMatchObject({ placed: false });
      expect(explain.django[host]?.reasons[0]).toMatch(/^blacklisted: \d of 10 running, \d\d errors a second$/);
      // The other nodes have taken over all of it in the same round.
      expect(
        hosts([sick])
          .map((number) => placed(schedule, cluster.host(number).name))
          .reduce((a, b) => a + b),
      ).toBe(wanted);
      await until('all 50 run elsewhere', settled(wanted, [sick]));
      say(`all 50 run on the others ${seconds(Date.now() - schedule.timestamp)} after that round began`);
    });

    test('render a role that leaves a node once more: its instances end, its files go, the other node keeps both', async () => {
      const [first = 1, second = 2] = hosts([await leader()]);
      const motd = (number: number): string => cluster.host(number).path('notes', 'motd.txt');
      const notesOf = async (number: number): Promise<number> =>
        [...(await processesOf(number)).keys()].filter((name) => name.startsWith('notes/')).length;
      const on = (...those: number[]): void =>
        putFile(
          runtime('notes', 'on.yaml'),
          `nodes: [${those.map((number) => cluster.host(number).name).join(', ')}]\ntext: welcome to\n`,
        );
      on(first, second);
      undoLater(async () => {
        rmSync(runtime('notes', 'on.yaml'));
        await until('the role is nowhere', async () => expect(await notesOf(second)).toBe(0));
      });
      await until('the role is on both', async () => {
        for (const number of [first, second]) {
          if (!existsSync(motd(number)) || (await notesOf(number)) !== 1) throw new Error(`not on n${number}`);
        }
      });
      expect(readFileSync(motd(first), 'utf8')).toBe(`welcome to n${first}\n`);
      on(second);
      await until('the role has left', async () => {
        if (existsSync(motd(first)) || (await notesOf(first)) !== 0) throw new Error('it is still there');
        const { roles } = (await status(first)) as { roles: { role: string }[] };
        if (roles.some(({ role }) => role === 'notes')) throw new Error('it is still known');
      });
      const log = (await cluster.host(first).api.get('/v1/render_log?role=notes')).value as string;
      expect(log.match(/rendering it as removed/g)).toHaveLength(1);
      expect(existsSync(motd(second))).toBe(true);
      expect(await notesOf(second)).toBe(1);
    });

    describe('one of which is cut off', () => {
      const step = story();
      let cut = 0;
      let before: ReadonlyMap<string, string> = new Map();

      afterAll(async () => {
        cluster.network.partition();
        await atRest();
      }, 2 * patience);

      step(
        'keep its containers there, untouched; it says that it has no leader, and refuses actions with 503',
        async () => {
          cut = hosts([await leader()])[2] ?? 3;
          before = await processesOf(cut);
          expect(before.size).toBeGreaterThanOrEqual(perNode);
          cluster.network.partition(cut);
          const alone = await until('it says so', async () => {
            const now = await status(cut);
            if (now.schedule_status !== 'unstable') throw new Error(String(now.schedule_status));
            return now;
          });
          expect(alone).toMatchObject({ fetch_state: 'unstable', leadership: { role: 'none' } });
          for (const path of ['/v1/action', '/v1/wait_action'])
            expect(await cluster.host(cut).api.post(path, { ask: 1 }, { timeoutMs: 70_000 })).toMatchObject({
              status: 503,
            });
          expect(await processesOf(cut)).toEqual(before);
          // The other nodes have a leader all the time.
          expect(leaderOf(await cluster.host(hosts([cut])[0] ?? 1).overview())).not.toBe(cut);
        },
      );

      step('does not render the stored schedule after a restart', async () => {
        await cluster.host(cut).kill('agent');
        const file = cluster.host(cut).path('storage/schedule/schedule.json');
        const stored = JSON.parse(readFileSync(file, 'utf8')) as Schedule;
        // Simulates a node that was away for long: its schedule is outdated and would stop running containers.
        const data = JSON.parse(
          JSON.stringify(stored.data).replaceAll(/"instances":\d+/g, '"instances":0'),
        ) as JsonObject;
        const old: Schedule = { ...stored, data, hash: hashJson(data) };
        writeFileSync(file, JSON.stringify(old));
        await cluster.host(cut).start('agent');
        await until('it knows the old schedule', async () => {
          const now = await status(cut);
          expect(now).toMatchObject({ schedule_id: old.hash, schedule_status: 'unstable', rendered_id: null });
        });
        // After its start timeout. If it considered itself the whole cluster, it would lead by now.
        await until('it asks for votes in vain', async () => {
          const { counts } = (await cluster.host(cut).api.get('/v1/election')).value as { counts: { asked: number } };
          if (counts.asked < 1) throw new Error(JSON.stringify(counts));
        });
        expect(await status(cut)).toMatchObject({ rendered_id: null, schedule_status: 'unstable' });
        expect(await processesOf(cut)).toEqual(before);
      });

      step('follows again when it is back, its containers untouched', async () => {
        cluster.network.partition();
        const backAtMs = Date.now();
        const seen = await until('all run as scheduled', settled(wanted));
        say(`n${cut} follows again and has rendered ${seconds(Date.now() - backAtMs)} after its link is up`);
        expect(await status(cut)).toMatchObject({ schedule_status: 'ok', rendered_id: seen.schedule?.hash });
        expect(placed(seen.schedule, cluster.host(cut).name)).toBe(perNode);
        expect(await processesOf(cut)).toEqual(before);
      });
    });

    test('elect another leader when theirs is killed, answer its waiting action with 503, and touch no container', async () => {
      const old = await leader();
      const others = hosts([old]);
      const before = await Promise.all(numbers.map(processesOf));
      const { epoch } = await cluster.host(others[0] ?? 1).overview();
      // The action waits for as long as the rounds of this leader fail.
      putFile(runtime('notes', 'failing.yaml'), `leader: ${cluster.host(old).name}\n`);
      const mend = async (): Promise<void> => {
        rmSync(runtime('notes', 'failing.yaml'), { force: true });
        if (!cluster.host(old).hasAgent) await cluster.host(old).start('agent');
      };
      undoLater(mend);
      await until('its rounds fail', async () =>
        expect(await status(old)).toHaveProperty('errors.scheduler', expect.stringContaining('told to fail')),
      );
      const asked = cluster
        .host(others[0] ?? 1)
        .api.post('/v1/wait_action?deadline=600', { ask: 1 }, { timeoutMs: 2 * patience });
      await until('the action waits on the leader', async () => {
        const { value: body } = await cluster.host(old).api.get('/v1/pending_actions');
        if (Object.keys(body as object).length === 0) throw new Error('it does not');
      });
      const killedAtMs = Date.now();
      await cluster.host(old).kill('agent');
      expect(await asked).toMatchObject({ status: 503 });
      const next = await until('another leads', async () => {
        const seen = await cluster.host(others[0] ?? 1).overview();
        if (leaderOf(seen) === old || seen.epoch <= epoch) throw new Error('none yet');
        return seen;
      });
      say(`leader killed → n${leaderOf(next)} leads after ${seconds(Date.now() - killedAtMs)}`);
      const fresh = await until('it has decided', async () => {
        const now = await scheduleOf(leaderOf(next));
        if (now.origin !== next.leaderId) throw new Error('not yet');
        return now;
      });
      say(`its first schedule ${seconds(fresh.timestamp - killedAtMs)} after the kill`);
      await cluster.leader();
      const answer = await cluster.host(others[1] ?? 1).api.post('/v1/wait_action', { ask: 7 }, { timeoutMs: 70_000 });
      expect([answer.status, answer.value]).toEqual([200, { asked: 7 }]);
      await mend();
      await until('all run as scheduled', settled(wanted));
      expect(await Promise.all(numbers.map(processesOf))).toEqual(before);
    });

    test('run the instances of a lost node elsewhere', async () => {
      const leads = await leader();
      const lost = hosts([leads])[0] ?? 1;
      const rest = hosts([lost]);
      const lostAtMs = Date.now();
      await cluster.host(lost).switchOff();
      undoLater(() => cluster.host(lost).switchOn());
      const asked = rest[0] ?? 1;
      let deadMs = 0;
      const schedule = await until('it has nothing in the schedule', async () => {
        const seen = await cluster.host(asked).overview();
        const node = seen.nodes.find(({ hostname }) => hostname === cluster.host(lost).name);
        if (deadMs === 0 && node?.liveness === 'dead') deadMs = Date.now() - lostAtMs;
        const sum = rest.reduce((all, number) => all + placed(seen.schedule, cluster.host(number).name), 0);
        if (sum !== wanted) throw new Error(`${sum} on the others`);
        return seen.schedule;
      });
      await until('all 50 run on four nodes', settled(wanted, [lost]));
      say(
        `n${lost} without power → dead to gossip after ${deadMs === 0 ? '?' : seconds(deadMs)}, scheduled elsewhere after ${seconds((schedule?.timestamp ?? 0) - lostAtMs)}, all run after ${seconds(Date.now() - lostAtMs)}`,
      );
    });
  },
);
