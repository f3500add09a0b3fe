// One run of test files: their tiers in turn, the progress, and the builds that they need.
import { availableParallelism } from 'node:os';
import { preparePackageTests } from '../test-packages.mjs';
import { completeRecords, runJob } from './job.mjs';
import { runQueue } from './queue.mjs';
import { progressLine } from './report.mjs';
import { isLongOnly } from './suites.mjs';
import { shortName, tierOf, tiers } from './tiers.mjs';
import { usedBy } from './uses.mjs';

/** @typedef {import('./job.mjs').Outcome} Outcome */

/** The unit tests have too many files for a line each. */
const unitProgressLines = 5;

export class Run {
  /** @type {Outcome[]} */
  outcomes = [];
  #job;
  #timeOf;
  #onOutcome;
  /** @type {ReturnType<typeof preparePackageTests> | undefined} */
  #packages;

  /**
   * @param {import('./job.mjs').JobOptions} job
   * @param {import('./times.mjs').TimeOf} timeOf
   * @param {(outcome: Outcome) => void} onOutcome
   */
  constructor(job, timeOf, onOutcome) {
    this.#job = job;
    this.#timeOf = timeOf;
    this.#onOutcome = onOutcome;
  }

  /**
   * @param {readonly string[]} files Those of a tier start in this order.
   * @param {(file: string) => boolean} isInTime
   */
  async add(files, isInTime = () => true) {
    // The build runs beside the tests of earlier tiers.
    if (files.some(needsPackages)) this.#packages ??= preparePackageTests({ rpm: files.some(isLongOnly) });
    for (const tier of tiers) {
      const own = files.filter((file) => tierOf(file) === tier);
      if (own.length === 0) continue;
      if (tier.alone) await this.#packages;
      process.stdout.write(`${tier.name}: ${own.length} ${own.length === 1 ? 'file' : 'files'}\n`);
      await (tier.name === 'unit' ? this.#runUnits(own) : this.#runEach(own, isInTime));
    }
  }

  /** @param {readonly string[]} files */
  async #runUnits(files) {
    const step = Math.max(20, Math.ceil(files.length / unitProgressLines));
    let ended = 0;
    const onFile = (/** @type {import('./reporter.mjs').FileRecord} */ record) => {
      ended += 1;
      if (record.failed || files.length < step) process.stdout.write(progressLine(record, ended, files.length));
      else if (ended % step === 0 || ended === files.length) process.stdout.write(`  ${ended}/${files.length}\n`);
    };
    for (const outcome of await runJob('unit', files, { ...this.#job, onFile })) this.#keep(outcome);
  }

  /**
   * Each file has its own process, so none can depend on another.
   * @param {readonly string[]} files
   * @param {(file: string) => boolean} isInTime
   */
  async #runEach(files, isInTime) {
    let ended = 0;
    const run = async (/** @type {string} */ file) => {
      const outcome = await this.#runOne(file);
      ended += 1;
      process.stdout.write(progressLine(outcome, ended, files.length));
      this.#keep(outcome);
    };
    await runQueue({ files, timeOf: this.#timeOf, cores: availableParallelism(), isInTime, run });
  }

  /**
   * @param {string} file
   * @returns {Promise<Outcome>}
   */
  async #runOne(file) {
    const packages = needsPackages(file) ? await this.#packages : undefined;
    if (packages?.passed === false) {
      const [record] = completeRecords([file], [], {
        ending: 'a failed build of the packages',
        text: packages.output,
        ms: 0,
      });
      return { ...record, skips: [], log: 'none' };
    }
    const [outcome] = await runJob(shortName(file), [file], this.#job);
    return outcome;
  }

  /** @param {Outcome} outcome */
  #keep(outcome) {
    this.outcomes.push(outcome);
    this.#onOutcome(outcome);
  }
}

/**
 * @param {string} file
 * @returns {boolean}
 */
function needsPackages(file) {
  return usedBy(file).has('test/packages/place.ts');
}
