import { describe, expect, it } from 'vitest';
import { load } from '../../../src/features/databases/agent/load.ts';
import { type Faults, Model } from './model.ts';

const input = { app: 'shop', name: 'db', token: '0123456789abcdef', file: 'shop.sql', takesSnapshot: true };
const preparing = ['step load', 'exec staged', 'step snapshot', 'snapshot'];

async function run(faults: Faults, scripts: Model['scripts'] = {}) {
  const model = Object.assign(await Model.serving('17'), { scripts });
  const result = await model.operate(load, input, faults);
  const changes = model.effects.flatMap((each) => /^(?:exec )?(snapshot|commit|discard)$/.exec(each)?.[1] ?? []);
  return { ...result, changes: changes.filter((each, at) => each !== changes[at - 1]).join(' ') };
}

const unchanged = (reason: string) => `shop.sql was not loaded: ${reason}\nThe data of shop/db is unchanged.`;

describe('a load', () => {
  it.each([...preparing, 'step replace', 'exec commit'])(
    'is completed by a leader that takes over after %s',
    async (effect) => {
      expect(await run([[effect, 'depose']])).toEqual({
        code: 0,
        changes: 'snapshot commit',
        output: expect.stringContaining('volumes restore shop/db-17 --at snapshot'),
      });
    },
  );

  it.each(preparing)('is discarded if it is cancelled after %s', async (effect) => {
    expect(await run([[effect, 'cancel']])).toEqual({
      code: 1,
      changes: expect.stringMatching(/^(?:snapshot )?discard$/),
      output: unchanged('interrupted'),
    });
  });

  it('cannot be cancelled during the replacement', async () => {
    expect(await run([['exec commit', 'cancel']])).toMatchObject({
      code: 0,
      output: expect.stringContaining('could not be cancelled'),
    });
  });

  it.each(['staged', 'commit'])('is discarded after a failure of %s, also by the next leader', async (verb) => {
    expect(await run([['step discard', 'depose']], { [verb]: () => 1 })).toEqual({
      code: 1,
      changes: expect.stringMatching(/discard$/),
      output: unchanged(`${verb} has failed`),
    });
  });

  it.each([
    ['step replace', 2],
    ['exec commit', 1],
  ])('after a new leader at %s has taken %d snapshots', async (effect, count) => {
    const model = await Model.serving('17');
    const { output } = await model.operate(load, input, [[effect, 'depose']]);
    expect(model.effects.filter((each) => each === 'snapshot')).toHaveLength(count);
    expect(output).toContain(
      model
        .home('db-17')!
        .pool!.of('db-17')
        .findLast(({ reason }) => reason === 'manual')!.id,
    );
  });

  it('can be cancelled if its leader was lost just before the replacement', async () => {
    expect(
      await run([
        ['step replace', 'depose'],
        ['step replace', 'cancel'],
      ]),
    ).toMatchObject({ code: 1, changes: 'snapshot discard' });
  });

  it('asks again after a lost connection', async () => {
    const answers = [new Error('lost'), new Error('lost'), ''];
    expect(await run([], { commit: () => answers.shift()! })).toMatchObject({ code: 0 });
  });

  it('discards nothing, and names the snapshot, if the result of the replacement is unknown', async () => {
    expect(await run([], { commit: () => 5 })).toEqual({
      code: 4,
      changes: 'snapshot commit',
      output: expect.stringMatching(/Repeat the load.\n.*volumes restore/),
    });
  });
});
