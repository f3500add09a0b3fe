// The recorded times of the test files, and the decisions that follow from them.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.mjs';
import { nativeTests, tierOf } from './tiers.mjs';

/**
 * @typedef {{ seconds: number, cpuSeconds: number }} Time
 * @typedef {(file: string) => Time} TimeOf
 */

const timesFile = join(root, 'test', 'times.tsv');
/** Of a new file: about that of a test with three hosts. */
const unknownTime = { seconds: 120, cpuSeconds: 90 };

/** @returns {Map<string, Time>} */
export function readTimes() {
  const rows = readFileSync(timesFile, 'utf8').trim().split('\n').slice(1);
  return new Map(
    rows
      .map((row) => row.split('\t'))
      .map(([seconds, cpu, file]) => [file, { seconds: Number(seconds), cpuSeconds: Number(cpu) }]),
  );
}

/** @param {ReadonlyMap<string, Time>} times */
export function writeTimes(times) {
  const rows = [...times].map(([file, { seconds, cpuSeconds }]) => `${seconds}\t${cpuSeconds}\t${file}\n`);
  writeFileSync(timesFile, `seconds\tcpu\tfile\n${rows.join('')}`);
}

/**
 * @param {ReadonlyMap<string, Time>} times
 * @returns {TimeOf}
 */
export function lookUp(times) {
  return (file) => times.get(file) ?? unknownTime;
}

/**
 * One file more than cores runs in any case, because all tests also wait. Files that mostly wait may double that.
 * @param {string} file
 * @param {readonly string[]} running
 * @param {TimeOf} timeOf
 * @param {number} cores
 * @returns {boolean}
 */
export function hasRoom(file, running, timeOf, cores) {
  if (tierOf(file).alone) return running.length === 0;
  if (running.length <= cores) return true;
  const load = [...running, file].map(timeOf).reduce((sum, { seconds, cpuSeconds }) => sum + cpuSeconds / seconds, 0);
  return running.length < 2 * (cores + 1) && load <= cores;
}

/**
 * Takes each file in turn that still fits.
 * @param {readonly string[]} files The most relevant first.
 * @param {number} seconds
 * @param {TimeOf} timeOf
 * @param {number} cores
 * @returns {string[]}
 */
export function withinBudget(files, seconds, timeOf, cores) {
  /** @type {string[]} */
  const taken = [];
  for (const file of files) if (durationOf([...taken, file], timeOf, cores) <= seconds) taken.push(file);
  return taken;
}

/**
 * @param {readonly string[]} files
 * @param {TimeOf} timeOf
 * @param {number} cores
 * @returns {number} An estimate in seconds. A tier takes at least as long as its slowest file.
 */
export function durationOf(files, timeOf, cores) {
  const ofTiers = [...new Set(files.map(tierOf))].map((tier) => {
    const times = files.filter((file) => tierOf(file) === tier).map(timeOf);
    const shares = times.map(({ seconds, cpuSeconds }) =>
      tier.alone ? seconds : Math.max(cpuSeconds / cores, seconds / (2 * cores)),
    );
    return Math.max(sum(shares), ...times.map(({ seconds }) => seconds));
  });
  return sum(ofTiers);
}

/**
 * The speed of a machine varies. Short files say little about it, so a minute at the recorded speed counts too.
 * @param {readonly { file: string, ms: number }[]} ended
 * @param {ReadonlyMap<string, Time>} times
 * @returns {number} How much longer than recorded these files took; at least 1.
 */
export function slowdownOf(ended, times) {
  // The C++ tests mostly compile, or find their objects in a cache.
  const known = ended.filter(({ file }) => times.has(file) && file !== nativeTests);
  const recorded = sum(known.map(({ file }) => times.get(file).seconds));
  return Math.max(1, (60 + sum(known.map(({ ms }) => ms / 1000))) / (60 + recorded));
}

/**
 * @param {readonly string[]} files
 * @param {TimeOf} timeOf
 * @returns {string[]} Then no long file is left to run alone at the end.
 */
export function longestFirst(files, timeOf) {
  return files.toSorted((a, b) => timeOf(b).seconds - timeOf(a).seconds);
}

/**
 * Divides the files into parts of about the same time. Each file is in exactly one part.
 * @param {readonly string[]} files
 * @param {number} count
 * @param {TimeOf} timeOf
 * @returns {string[][]}
 */
export function shardsOf(files, count, timeOf) {
  const shards = Array.from({ length: count }, () => ({ files: /** @type {string[]} */ ([]), seconds: 0 }));
  for (const file of longestFirst(files, timeOf)) {
    const shortest = shards.reduce((best, each) => (each.seconds < best.seconds ? each : best));
    shortest.files.push(file);
    shortest.seconds += timeOf(file).seconds;
  }
  return shards.map((shard) => shard.files);
}

/**
 * @param {readonly number[]} numbers
 * @returns {number}
 */
function sum(numbers) {
  return numbers.reduce((total, each) => total + each, 0);
}
