// A reporter for Vitest that tells scripts/test.mjs how each file has ended.
import { writeSync } from 'node:fs';
import { relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { root } from '../run.mjs';

/**
 * @typedef {{ name: string, state: string, ms: number }} TestRecord
 * @typedef {{ title: string, text: string }} Failure
 *
 * @typedef {object} FileRecord
 * @property {string} file
 * @property {boolean} failed
 * @property {number} ms
 * @property {number} cpuMs Of the test and of the processes that it has started.
 * @property {TestRecord[]} tests
 * @property {Failure[]} failures
 */

/** Gets one line of JSON for each file. */
export const recordsFd = 3;

// biome-ignore lint/style/noDefaultExport: Vitest loads the default export.
export default class FileReporter {
  /** @type {Map<string, number>} */
  #starts = new Map();

  /**
   * Vitest reports this before it imports the file, so the time includes the imports.
   * @param {import('vitest/node').TestModule} module
   */
  onTestModuleQueued(module) {
    this.#starts.set(module.id, Date.now());
  }

  /** @param {import('vitest/node').TestModule} module */
  onTestModuleEnd(module) {
    /** @type {FileRecord} */
    const record = {
      file: relative(root, module.moduleId),
      failed: module.state() === 'failed',
      ms: Date.now() - (this.#starts.get(module.id) ?? Date.now()),
      cpuMs: module.meta().cpuMs ?? 0,
      tests: [...module.children.allTests()].map((test) => ({
        name: test.fullName,
        state: test.result().state,
        ms: Math.round(test.diagnostic()?.duration ?? 0),
      })),
      failures: failuresOf(module),
    };
    writeSync(recordsFd, `${JSON.stringify(record)}\n`);
  }
}

/**
 * @param {import('vitest/node').TestModule} module
 * @returns {Failure[]}
 */
function failuresOf(module) {
  const outside = [module, ...module.children.allSuites()].map((each) => ['outside of a test', each.errors()[0]]);
  const inside = [...module.children.allTests('failed')].map((test) => [test.fullName, test.result().errors[0]]);
  return [...outside, ...inside].flatMap(([name, error]) => {
    if (error === undefined) return [];
    const place = error.stacks?.find(({ file }) => file === module.moduleId);
    const text = stripVTControlCharacters(`${error.message}\n${error.diff ?? ''}`);
    return { title: `${name}${place ? ` (line ${place.line})` : ''}`, text };
  });
}
