// Hosts apply these rules before the next round, or under an older leader. So the scheduler cannot decide them alone.
import { describe, expect, it } from 'vitest';
import { isAhead, isHeldBack } from '../../src/apps/model/standby.ts';
import { ownOrders } from '../../src/apps/storage/order-plan.ts';
import { valueIn } from './policy-value.ts';

/** One object for each choice of a value for every field. */
function combinations(fields: Readonly<Record<string, readonly unknown[]>>): readonly object[] {
  return Object.entries(fields).reduce<readonly object[]>(
    (all, [key, values]) => all.flatMap((each) => values.map((value) => ({ ...each, [key]: value }))),
    [{}],
  );
}

/** `body` is that of a Lua function of `case`. */
async function expectAgreement(module: string, body: string, cases: readonly object[], rule: (each: never) => boolean) {
  const expression = `(function()
    local function rule(case) ${body} end
    local results = {}
    for index, case in ipairs(given) do results[index] = rule(case) and true or false end
    return results
  end)()`;
  const results = await valueIn<readonly boolean[]>(module, expression, JSON.parse(JSON.stringify(cases)));
  expect(new Set(results)).toEqual(new Set([true, false]));
  expect(cases.filter((each, index) => rule(each as never) !== results[index])).toEqual([]);
}

describe('Lua and TypeScript agree on', () => {
  it('whether a standby is ahead of the active site', () => {
    const numbers = [1, 2, 3];
    const seen = { resumed: 2, settled: 2, secrets: 2 };
    const progress = combinations({ resumed: numbers, revision: numbers, settled: numbers, secrets: numbers });
    const cases = combinations({
      // The scheduler sets `ahead` only together with `seen`.
      own: [{ epoch: 0 }, { epoch: 0, seen }, { epoch: 0, seen, ahead: true }],
      told: combinations({ role: ['active'], epoch: [0], progress: [undefined, ...progress] }),
    });
    const body = 'progress.follow(case.own, case.told.progress) return case.own.ahead';
    return expectAgreement('apps/progress', body, cases, ({ own, told }) => isAhead(own, told));
  });

  it('whether a pair keeps an app stopped', () => {
    const switching = [undefined, ...combinations({ phase: ['copy', 'stop', 'back'] })];
    const cases = combinations({ standby: [undefined, ...combinations({ role: ['active', 'standby'], switching })] });
    return expectAgreement('apps/pairing', 'return pairing.holds_back(case)', cases, ({ standby }) =>
      isHeldBack(standby),
    );
  });

  it('whether an order is obsolete', () => {
    const identities = [{}, { data: { id: 'a' } }, { data: { id: 'b' } }, { other: { id: 'a' } }];
    const cases = combinations({
      app: combinations({ identities, wipe: [undefined, true] }),
      order: combinations({
        kind: ['rename', 'remove', 'unremove', 'discard'],
        volume: ['data'],
        id: [undefined, 'a'],
        awaits: [undefined, 0, 1],
        hosts: [{ h1: { name: 'web1' } }],
      }),
    });
    const isObsolete = ({ app, order }: { readonly app: object; readonly order: object }): boolean =>
      ownOrders({ apps: { shop: { ...app, orders: [order] } } } as never, 'h1').length === 0;
    return expectAgreement('apps/orders', 'return is_obsolete(case.app, case.order)', cases, isObsolete);
  });
});
