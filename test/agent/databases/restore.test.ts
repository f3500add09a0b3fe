import { describe, expect, it } from 'vitest';
import type { OperationAnswer, OperationRequest } from '../../../src/apps/storage/model/operations.ts';
import { parse } from '../../../src/base/schema.ts';
import { restore } from '../../../src/features/databases/agent/restore.ts';
import type { Machine } from '../../apps/data-model/machine.ts';
import { type Faults, Model, withVersion } from './model.ts';

const volume = 'db-17';
/** Stands for the data of the former time. */
const former = [-1];

/** `places` selects the hosts that have the log. */
async function logged(places: (holder: Machine, other: Machine) => readonly Machine[] = (holder) => [holder]) {
  const model = new Model(2);
  await model.round(model.upload(withVersion('17')));
  await model.pass(12);
  const holder = model.home(volume)!;
  const other = model.machines.find((each) => each !== holder)!;
  const first = holder.pool!.take(volume, 'manual');
  other.pool!.receive(volume, first);
  await model.pass(2);
  const ranges = [{ fromMs: first.atMs, toMs: model.nowMs }];
  for (const { name } of places(holder, other)) model.logs.set(name, { bytes: 1, ranges });
  const poolOn = (host: string) => model.machines.find(({ name }) => name === host)!.pool!;
  const asked = new Set<string>();
  const imported = ({ host, label = '' }: OperationRequest): OperationAnswer => {
    const id = `${host} ${label}`.replace(/\W/g, '-').slice(-60);
    if (!asked.has(id) && asked.add(id)) return { isRunning: true };
    poolOn(host).receive(volume, { ...first, id, reason: 'import', volume: null, marks: [], writes: former });
    return { snapshot: id, lastCommitMs: first.atMs };
  };
  model.keeper = {
    rewind: imported,
    copy: imported,
    discard({ host, snapshot }) {
      const all = poolOn(host).of(volume);
      all.splice(0, all.length, ...all.filter(({ id }) => id !== snapshot));
      return {};
    },
  };
  const generation = () => model.app!.identities![volume]!.generation;
  const before = generation();
  model.ledger(volume).acceptedLoss = before + 1;
  return {
    ...{ model, holder, other },
    run: (faults?: Faults) => model.operate(restore, { app: 'shop', name: 'db', atMs: first.atMs + 1 }, faults),
    outcome: () => ({
      isRestored: model.home(volume)!.disk.get(volume)?.folder?.writes[0] === former[0],
      promotions: generation() - before,
      host: model.home(volume)!.name,
      results: model.machines.flatMap(({ name, pool }) => pool!.of(volume).flatMap((it) => (it.volume ? [] : name))),
    }),
  };
}

describe('db restore', () => {
  it.each(['step rewind', 'rewind', 'step copy', 'copy', 'discard', 'step promote', 'promote'])(
    'brings the data from another host to the holder, once, if the leader changes after %s',
    async (effect) => {
      const { run, outcome, holder } = await logged((_, other) => [other]);
      expect(await run([[effect, 'depose']])).toMatchObject({ code: 0, output: expect.stringContaining('To undo it') });
      expect(outcome()).toEqual({ isRestored: true, promotions: 1, host: holder.name, results: [holder.name] });
    },
  );

  it('does not promote again after a late change of the leader', async () => {
    const { run, outcome, model } = await logged();
    const isClaimed = () => model.app!.identities![volume]!.snapshot !== undefined;
    const faults: Faults = [
      [
        'step promote',
        async () => {
          const snapshot = model
            .home(volume)!
            .pool!.of(volume)
            .find((each) => each.volume === null)!.id;
          const button = { role: 'shop', action: 'promote', host: model.home(volume)!.name };
          while (!isClaimed()) await model.round({ ...button, snapshots: { [volume]: snapshot } });
          await model.pass(12);
        },
      ],
      ['step promote', 'depose'],
    ];
    expect(await run(faults)).toMatchObject({ code: 0 });
    expect([outcome().promotions, model.effects.includes('promote')]).toEqual([1, false]);
  });

  it('prefers the holder, and takes another host if that one fails', async () => {
    const { run, outcome, model, holder } = await logged((...both) => both.toReversed());
    const { rewind } = model.keeper;
    model.keeper.rewind = (request) => (request.host === holder.name ? { error: 'a gap' } : rewind!(request));
    expect(await run()).toMatchObject({ code: 0, output: expect.stringContaining('warning: a gap') });
    expect(outcome()).toMatchObject({ isRestored: true, host: holder.name });
  });

  it('does not move the volume if the copy fails, but says how to', async () => {
    const { run, outcome, model, holder, other } = await logged((_, each) => [each]);
    model.keeper.copy = () => ({ error: 'no room' });
    expect(await run()).toMatchObject({
      code: 1,
      output: expect.stringMatching(/no room\n.*volumes restore .*\n.*unchanged/),
    });
    expect(outcome()).toEqual({ isRestored: false, promotions: 0, host: holder.name, results: [other.name] });
  });

  it.each(['step rewind', 'step copy', 'step promote'])(
    'leaves nothing if it is cancelled after %s',
    async (effect) => {
      const { run, outcome } = await logged((_, other) => [other]);
      expect(await run([[effect, 'cancel']])).toMatchObject({
        code: 1,
        output: expect.stringContaining('is unchanged'),
      });
      expect(outcome()).toMatchObject({ isRestored: false, promotions: 0, results: [] });
    },
  );

  it.each(['shop', 'wiki', 'wiki_staging'])('gives no data of shop to %s', (into) => {
    expect(() => parse(restore.input, { app: 'shop', name: 'db', atMs: 1, into })).toThrow('another stage of shop');
  });
});
