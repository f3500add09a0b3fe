import * as fc from 'fast-check';
import { runWithApps } from '../support/run-with-apps.ts';

// Runs Lua code in the real sandbox. The code gets `input` and returns a table.

export const result = async <T>(body: string, input: unknown = {}): Promise<T> => {
  const main = `return { strict = true, scheduler = function(input)\n${body}\nend }`;
  const run = await runWithApps({ sources: { 'main.lua': main }, input, seed: 1 });
  if (!run.ok) throw new Error(`${run.message}${run.traceback}`);
  return JSON.parse(run.text ?? '') as T;
};

/** Runs many cases in a single VM. The code is the body of a function with the argument `case`. */
export const forEachCase = <T>(body: string, cases: readonly unknown[]): Promise<readonly T[]> =>
  result(
    `local function one(case)\n${body}\nend
    local out = {}
    for i, case in ipairs(input.cases) do out[i] = one(case) end
    return { schedule = { out = require('json').array(out) } }`,
    { cases },
  ).then((value) => (value as { out: readonly T[] }).out);

export const sum = (counts: Readonly<Record<string, number>>): number =>
  Object.values(counts).reduce((a, b) => a + b, 0);
export const samples = <T>(arbitrary: fc.Arbitrary<T>, count: number): Promise<readonly T[]> =>
  fc.sample(arbitrary, { numRuns: count });
