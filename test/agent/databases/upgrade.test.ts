import { describe, expect, it } from 'vitest';
import { parse } from '../../../src/base/schema.ts';
import { undo } from '../../../src/features/databases/agent/undo.ts';
import { type Upgrade, upgrade } from '../../../src/features/databases/agent/upgrade.ts';
import { type Faults, Model, withVersion } from './model.ts';

const [old, upgraded] = ['pg17 web; db-17', 'pg18 web; db-18'];
const copying = ['step start', 'run-isolated', 'step stop', 'stop', 'step copy', 'exec import', 'step compare'];
const complete = ['step protect', 'end-run'];
const switching = ['step switch', 'switch', 'step retire', 'remove-volume'];
const kept = 'shop/db still has PostgreSQL 17 and all its data.';

async function start(web?: string) {
  const model = await Model.serving('17');
  const host = model.home('db-17')!.name;
  const input: Upgrade = { ...model.change('17', '18', web), host, leftovers: [], copied: [], isProtected: false };
  const run = async (faults?: Faults, more?: Partial<Upgrade>) => ({
    ...(await model.operate(upgrade, { ...input, ...more }, faults)),
    outcome: await model.outcome(),
  });
  const count = (effect: string): number => model.effects.filter((each) => each === effect).length;
  return { model, run, count };
}

describe('an upgrade', () => {
  it.each([...copying, ...complete, ...switching])(
    'is completed by a leader that takes over after %s',
    async (effect) => {
      const { run, count } = await start();
      expect(await run([[effect, 'depose']])).toEqual({
        code: 0,
        outcome: upgraded,
        output: expect.stringContaining('shop/db-17 is kept for a week'),
      });
      expect(count('step start')).toBe(copying.includes(effect) ? 2 : 1);
    },
  );

  it.each([0, 1])('gives the new volume the %i copies of its release before the switch', async (copies) => {
    const { model, run } = await start();
    const { release } = model.upload({ ...withVersion('18'), storage: { 'db-18': { copies } } }) as { release: string };
    const counts: number[] = [];
    const count = async (): Promise<void> => {
      await model.pass(2);
      counts.push(Object.keys(model.app!.identities!['db-18']!.copies ?? {}).length);
    };
    const looks = ['step copy', 'step switch'].map((effect) => [effect, count] as const);
    expect(await run(looks, { release })).toMatchObject({ code: 0, outcome: upgraded });
    expect(counts).toEqual([copies, copies]);
  });

  it('copies into a new volume in its second attempt, and makes no third', async () => {
    const { model, run } = await start();
    const ids = new Set<string>();
    model.scripts.import = () => `${ids.add(model.app!.identities!['db-18']!.id)}`;
    expect(
      await run([
        ['exec import', 'depose'],
        ['step compare', 'depose'],
      ]),
    ).toMatchObject({ code: 1, outcome: old });
    expect(ids.size).toBe(2);
  });

  it.each([...copying, ...complete])('is undone if it is cancelled after %s', async (effect) => {
    const { run } = await start();
    expect(await run([[effect, 'cancel']])).toEqual({
      code: 1,
      outcome: old,
      output: expect.stringContaining(`interrupted\n${kept} shop runs.`),
    });
  });

  it.each(['step copy', 'step protect', 'step switch'])(
    'follows a cancellation without a leader only before the switch: %s',
    async (effect) => {
      const { run } = await start();
      expect(
        await run([
          [effect, 'depose'],
          [effect, 'cancel'],
        ]),
      ).toMatchObject(effect === 'step switch' ? { code: 0, outcome: upgraded } : { code: 1, outcome: old });
    },
  );

  it.each(['step undo', 'start', 'remove-volume'])(
    'is undone if the copy differs, also by a leader that takes over after %s',
    async (effect) => {
      const { model, run } = await start();
      model.scripts.counts = (container) => `orders\t${container.includes('-r1-') ? 5 : 4}\n`;
      expect(await run([[effect, 'depose']])).toEqual({
        code: 1,
        outcome: old,
        output: expect.stringContaining(`4 rows in the copy\n${kept} shop runs.`),
      });
    },
  );

  it.each(['step protect', 'step switch'])(
    'does not switch to a copy if the app has run since, after %s',
    async (effect) => {
      const { model, run } = await start();
      const lapse = () => {
        model.nowMs += 121_000;
        return model.pass(10);
      };
      expect(
        await run([
          [effect, 'depose'],
          [effect, lapse],
        ]),
      ).toMatchObject({ code: 1, outcome: old });
    },
  );

  it('blames a start of the app, and not the tool that it has ended', async () => {
    const { model, run } = await start();
    model.scripts.import = () => 1;
    expect(await run([['step copy', () => model.round({ action: 'start' })]])).toEqual({
      code: 1,
      outcome: old,
      output: expect.stringContaining('somebody has started shop'),
    });
  });

  it('leaves an app stopped that somebody else has stopped too', async () => {
    const { model, run } = await start();
    expect(
      await run([
        ['step copy', () => model.round({ action: 'stop' })],
        ['step copy', 'depose'],
      ]),
    ).toEqual({
      code: 1,
      outcome: '; db-17',
      output: expect.stringContaining(`${kept} See:  stellwerk status shop`),
    });
  });

  it('recognises its switch after a later deployment', async () => {
    const { model, run } = await start();
    const deploy = async () => {
      await model.pass(15);
      await model.round(model.upload(withVersion('18', 'web2')));
      await model.pass(15);
    };
    expect(
      await run([
        ['switch', 'depose'],
        ['switch', deploy],
      ]),
    ).toMatchObject({ code: 0, outcome: 'pg18 web2; db-18' });
  });

  it('keeps both volumes if the app fails after the switch', async () => {
    const { model, run } = await start('bad');
    expect(
      await run([
        ['switch', 'depose'],
        ['switch', () => model.pass(20)],
      ]),
    ).toEqual({
      code: 4,
      outcome: expect.stringMatching(/pg18.*; db-17 db-18/),
      output: expect.stringContaining('stellwerk db upgrade shop/db --undo'),
    });
  });

  it('does not claim that the release was not deployed if the app fails after the switch', async () => {
    const { run } = await start('bad');
    const { output } = await run();
    expect(output).toContain('r2 has failed, but stays the current release');
    expect(output).not.toMatch(/not deployed|serves alone again|restored/);
  });

  it('counts the time under a former leader', async () => {
    const { model, run } = await start();
    const { output } = await run([
      ['step switch', () => model.pass(60)],
      ['step switch', 'depose'],
    ]);
    expect(Number(/Serves after ([\d.]+) s/.exec(output)?.[1])).toBeGreaterThanOrEqual(60);
  });

  it('keeps the old volume while only that has a copy', async () => {
    const { run } = await start();
    expect(await run([], { isProtected: true })).toMatchObject({ code: 0, outcome: 'pg18 web; db-17 db-18' });
  });

  it('changes nothing after a deployment that has come first', async () => {
    const { model, run } = await start();
    await model.round(model.upload(withVersion('17', 'web2')));
    await model.pass(15);
    expect([(await run()).code, model.effects]).toEqual([1, []]);
  });

  it('is undone although its checkpoints cannot be stored', async () => {
    const { model, run } = await start();
    model.unstored = ['compare', 'undo'];
    expect(await run([['step compare', 'cancel']])).toMatchObject({ code: 1, outcome: old });
  });

  it('removes no volume if the old one serves again', async () => {
    const { model, run } = await start();
    const back = async () => {
      await model.round({ ...model.upload(withVersion('17')), allowVersionChange: true });
      await model.pass(20);
    };
    expect(
      await run([
        ['step retire', 'depose'],
        ['step retire', back],
      ]),
    ).toMatchObject({ code: 4, outcome: 'pg17 web; db-17 db-18' });
  });

  it('names a wrong field of its input', () => {
    expect(() => parse(upgrade.input, { app: '../other' })).toThrow('app: expected a name');
  });
});

describe('an upgrade with pg_upgrade', () => {
  async function linkable() {
    const started = await start();
    started.model.scripts.linkable = () => 'glibc 2.36\n/bin\n/data\n';
    started.model.keeper.clone = () => ({ folder: 'stellwerk-former-1' });
    return started;
  }
  const dumped = { code: 0, outcome: upgraded, output: expect.stringContaining('the data is dumped and loaded') };

  it('clones the old volume while the app runs, and again before the old server starts', async () => {
    const { model, run } = await linkable();
    expect(await run()).toMatchObject({ code: 0, outcome: upgraded });
    const effects = model.effects.filter((each) => /^(clone|stop|run-isolated|exec (link|export))$/.test(each));
    expect(effects.join().replace(/(,?run-isolated)+/g, ',start')).toBe(
      ',start,clone,start,stop,clone,start,exec link,start',
    );
    // The three isolated containers and the switch share one release.
    expect(model.app!.release).toBe(2);
  });

  it.each(['exec adopt', 'clone', 'stop', 'exec link', 'exec refresh'])(
    'survives a new leader and a cancellation after %s',
    async (effect) => {
      expect(await (await linkable()).run([[effect, 'depose']])).toMatchObject({ code: 0, outcome: upgraded });
      expect(await (await linkable()).run([[effect, 'cancel']])).toMatchObject({ code: 1, outcome: old });
    },
  );

  it.each(['adopt', 'link'] as const)('removes its files and uses a dump if %s fails', async (verb) => {
    const { model, run, count } = await linkable();
    model.scripts[verb] = () => 1;
    expect(await run()).toMatchObject(dumped);
    expect([count('exec unlink'), count('exec export')]).toEqual([1, 1]);
  });

  it('uses a dump if the app has added an obstacle since the first check', async () => {
    const { model, run, count } = await linkable();
    const change = async () => {
      model.scripts.linkable = () => 'glibc 2.36\n/bin\n/data\ninstalled|adminpack|2.1\n';
    };
    expect(await run([['stop', change]])).toMatchObject(dumped);
    expect([count('exec link'), count('exec unlink'), count('exec export')]).toEqual([0, 1, 1]);
  });

  it.each([
    ['refresh', true],
    ['import', false],
  ] as const)('advises a dump after a failure of %s only if that can help: %s', async (verb, advises) => {
    const { model, run } = await linkable();
    model.scripts[verb] = () => 1;
    const { code, outcome, output } = await run();
    expect([code, outcome, output.includes('--dump')]).toEqual([1, old, advises]);
  });

  it('ends before the stop, and chooses no dump, if a check loses its connection', async () => {
    const { model, run, count } = await linkable();
    model.scripts.linkable = () => new Error('the connection is lost');
    expect(await run()).toMatchObject({ code: 1, outcome: old, output: expect.stringContaining('add --dump') });
    expect([count('stop'), count('exec export')]).toEqual([0, 0]);
  });

  it('tries neither way while a transaction is prepared', async () => {
    const { model, run, count } = await linkable();
    model.scripts.settled = () => 1;
    expect(await run()).toMatchObject({ code: 1, outcome: old });
    expect([count('exec link'), count('exec export')]).toEqual([0, 0]);
  });

  it.each([1, 2])('uses a dump if clone %i fails', async (number) => {
    const { model, run, count } = await linkable();
    model.keeper.clone = () => (count('clone') + 1 === number ? { error: 'no room' } : { folder: 'a' });
    expect(await run()).toMatchObject(dumped);
    expect([count('exec link'), count('exec export')]).toEqual([0, 1]);
  });

  it.each([
    ['hstore|1.7', 'hstore|1.8', 0],
    ['vector|0.8.0', 'vector|0.8.0', 0],
    ['vector|0.7.0', 'vector|0.8.0', 1],
    ['adminpack|2.1', 'hstore|1.8', 1],
  ])('from the extension %s to an image with %s makes %i dumps', async (installed, offered, dumps) => {
    const { model, run, count } = await linkable();
    model.scripts.linkable = () => `musl\n/bin\n/data\ninstalled|${installed}\noffered|${offered}\n`;
    expect([(await run()).code, count('exec export')]).toEqual([0, dumps]);
  });

  it('uses a dump if the images sort differently, or on request', async () => {
    const { model, run } = await linkable();
    model.scripts.linkable = (container) => `${container.includes('run') ? 'glibc 2.41' : 'glibc 2.36'}\n/bin\n/data\n`;
    expect((await run()).output).toContain('the old image sorts by glibc 2.36, and the new one by glibc 2.41');
    const asked = await linkable();
    expect(await asked.run([], { byDump: true })).toMatchObject({ code: 0, outcome: upgraded });
    expect([asked.count('clone'), asked.count('exec export')]).toEqual([0, 1]);
  });

  it.each([2, new Error('the connection is lost')])(
    'loads no dump into a folder that is half replaced: %s',
    async (end) => {
      const { model, run, count } = await linkable();
      model.scripts.link = () => end;
      expect(await run()).toMatchObject({ code: 1, outcome: old });
      expect(count('exec export')).toBe(0);
    },
  );
});

describe('the return from an upgrade', () => {
  async function run(faults: Faults) {
    const { model, run } = await start();
    await run();
    const { code } = await model.operate(undo, { ...model.change('18', '17'), removed: ['db-17'], sinceMs: 0 }, faults);
    return [code, await model.outcome()];
  }

  it.each(['step restore', 'unremove-volume', ...switching])(
    'is completed by a leader that takes over after %s',
    async (effect) => {
      expect(await run([[effect, 'depose']])).toEqual([0, old]);
    },
  );

  it.each([
    ['step switch', 1, upgraded],
    ['switch', 0, old],
  ])('that is cancelled without a leader after %s ends with %d', async (effect, ...result) => {
    expect(
      await run([
        [effect, 'depose'],
        [effect, 'cancel'],
      ]),
    ).toEqual(result);
  });

  it('is undone if it is cancelled before the switch', async () => {
    expect(
      await run([
        ['unremove-volume', 'cancel'],
        ['step undo', 'depose'],
      ]),
    ).toEqual([1, upgraded]);
  });
});
