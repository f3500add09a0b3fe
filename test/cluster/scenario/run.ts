import type { Env } from '../../../src/base/env.ts';
import { nodeWakeMs, startNode, stepNode } from '../../../src/cluster/node.ts';
import type { World } from '../../../src/sim/model.ts';
import { simId, world } from '../../../src/sim/world.ts';
import { parse, type Scenario, ScenarioError } from './parse.ts';
import { sentencesOf } from './sentences.ts';

interface Event {
  readonly atMs: number;
  readonly sentence: string;
}

/** For an expectation without a time after the last action. */
const patienceMs = 60_000;
const maxShown = 40;

/** Runs the state machines of gossip and election in virtual time. Throws a ScenarioError at the first wrong step. */
export function runScenario(name: string, text: string): void {
  const scenario = parse(name, text);
  const events: Event[] = [];
  const sim = worldOf(scenario, events);
  // The events before this position belong to earlier lines.
  let position = 0;
  for (const [index, line] of scenario.lines.entries()) {
    const fail = (reason: string): never => {
      const since = events.slice(position).map(({ atMs, sentence }) => `  ${seconds(atMs)}: ${sentence}`);
      const left = since.length - maxShown;
      const shown = left > 0 ? [...since.slice(0, maxShown), `  … and ${left} more`] : since;
      const happened = shown.length === 0 ? 'nothing' : `\n${shown.join('\n')}`;
      throw new ScenarioError(name, line.number, `${reason}\nWhat happened after the previous line: ${happened}`);
    };
    switch (line.kind) {
      case 'action':
        if (line.atMs < sim.nowMs())
          fail(`cannot "${line.text}" at ${seconds(line.atMs)}: it is ${seconds(sim.nowMs())}`);
        sim.runTo(line.atMs);
        position = events.length;
        line.act(sim);
        break;
      case 'must': {
        const next = scenario.lines.slice(index).find((each) => each.kind === 'action');
        const limitMs = line.byMs ?? (next?.kind === 'action' ? next.atMs : sim.nowMs() + patienceMs);
        const found = line.sentences.map((sentence) => {
          const at = (): number => events.findIndex((event, place) => place >= position && says(event, sentence));
          while (at() < 0 && sim.nowMs() < limitMs) sim.runTo(Math.min(limitMs, sim.nowMs() + 10));
          const place = at();
          const event = events[place];
          if (event === undefined || event.atMs > limitMs) {
            const before = events.slice(0, position).findLast((each) => says(each, sentence));
            const hint =
              before === undefined ? '' : ` (it happened before the previous line, at ${seconds(before.atMs)})`;
            return fail(`expected "${sentence}" by ${seconds(limitMs)}${hint}`);
          }
          return place;
        });
        position = Math.max(...found) + 1;
        break;
      }
      case 'never': {
        sim.runTo(line.untilMs);
        const wrong = events.slice(position).find((event) => line.sentences.some((sentence) => says(event, sentence)));
        if (wrong !== undefined)
          fail(`expected never "${line.text}", but at ${seconds(wrong.atMs)} "${wrong.sentence}"`);
        position = events.length;
        break;
      }
      default:
        line satisfies never;
    }
  }
}

/** An expected sentence may leave out the end. */
const says = ({ sentence }: Event, expected: string): boolean => `${sentence} `.startsWith(`${expected} `);

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`;

function worldOf({ nodes, networks }: Scenario, events: Event[]): World {
  const ids = nodes.map((_, index) => simId(index));
  const nameOf = (id: string): string => nodes[ids.indexOf(id)] ?? id;
  // Each node draws its random times from its own part of the range, so that of several waiting nodes the first one in
  // the list always acts first.
  const ordered = (env: Env, id: string): Env => ({
    ...env,
    random: () => (ids.indexOf(id) + env.random()) / nodes.length,
  });
  const sim: World = world({
    seed: 1,
    nodes: nodes.length,
    networks,
    seedsOf: () => nodes.map((_, index) => index),
    weather: { loss: 0, duplication: 0, delayMs: [1, 1] },
    machine: {
      start: (options, env) => startNode(options, ordered(env, options.self.id)),
      wakeMs: nodeWakeMs,
      step(state, event, env) {
        const { id } = state.gossip.self;
        const result = stepNode(state, event, ordered(env, id));
        for (const said of sentencesOf(state, result, nameOf)) {
          events.push({ atMs: sim.nowMs(), sentence: `${nameOf(id)} ${said}` });
        }
        return result;
      },
    },
  });
  return sim;
}
