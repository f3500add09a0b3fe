// What scripts/test.mjs prints.
import { skippedSummary, unexpectedSummary } from './skipped.mjs';
import { shortName } from './tiers.mjs';

/** @typedef {import('./job.mjs').Outcome} Outcome */

/** CI systems keep only the end of a long output, so the report has both ends of a failure, and the log has the rest. */
const [endLines, failuresOfFile] = [10, 3];

/**
 * @param {number} seconds
 * @returns {string}
 */
export function duration(seconds) {
  return seconds < 120 ? `${Math.round(seconds)} s` : `${Math.round(seconds / 60)} min`;
}

/**
 * @param {import('./reporter.mjs').FileRecord} record
 * @param {number} number
 * @param {number} total
 * @returns {string}
 */
export function progressLine({ file, failed, ms }, number, total) {
  const count = `${number}/${total}`.padStart(2 * String(total).length + 1);
  return `  ${count}  ${failed ? 'FAILED' : 'passed'} ${String(Math.round(ms / 1000)).padStart(4)} s  ${file}\n`;
}

/**
 * @param {readonly string[]} files The most relevant first.
 * @returns {string}
 */
export function leftOutSummary(files) {
  if (files.length === 0) return '';
  const lines = [' '];
  for (const name of files.map((file) => shortName(file)))
    if (lines.at(-1).length + name.length < 120) lines.push(`${lines.pop()} ${name}`);
    else lines.push(`  ${name}`);
  const title = `Selected, but left out for lack of time (${files.length}, the most relevant first)`;
  return `\n${title}:\n${lines.join('\n')}\n"npm run test:system -- --resume" runs them.\n`;
}

/**
 * @param {readonly Outcome[]} outcomes
 * @param {readonly import('./skipped.mjs').Skip[]} forbidden
 * @param {number} seconds
 * @returns {string}
 */
export function summary(outcomes, forbidden, seconds) {
  const failed = outcomes.filter((outcome) => outcome.failed);
  const states = outcomes.flatMap(({ tests }) => tests.map(({ state }) => state));
  const count = (/** @type {string} */ state) => states.filter((each) => each === state).length;
  // A file can also fail in a hook or with its process.
  const failures =
    count('failed') + failed.filter(({ tests }) => tests.every(({ state }) => state !== 'failed')).length;
  return [
    skippedSummary(outcomes.flatMap(({ skips }) => skips)),
    unexpectedSummary(forbidden),
    failed.length === 0 ? '' : `\nFailed files:\n${failedFiles(failed)}`,
    `\n${outcomes.length} ${outcomes.length === 1 ? 'file' : 'files'} in ${duration(seconds)}\n`,
    `${count('passed')} passed, ${failures} failed, ${count('skipped')} skipped\n`,
  ].join('');
}

/**
 * @param {readonly Outcome[]} failed
 * @returns {string} Files with the same failure, such as the end of their process, share an entry.
 */
function failedFiles(failed) {
  /** @type {Map<string, string[]>} */
  const filesByText = new Map();
  for (const { file, failures, log } of failed) {
    const more = failures.length > failuresOfFile ? [`and ${failures.length - failuresOfFile} more`] : [];
    const lines = [...failures.slice(0, failuresOfFile).flatMap(failureLines), ...more, `log: ${log}`];
    const text = lines.map((line) => `    ${line}\n`).join('');
    filesByText.set(text, [...(filesByText.get(text) ?? []), file]);
  }
  return [...filesByText]
    .map(([text, [first, ...others]]) => `  ${first}${others.length > 0 ? ` and ${others.length} more` : ''}\n${text}`)
    .join('');
}

/**
 * @param {import('./reporter.mjs').Failure} failure
 * @returns {string[]}
 */
function failureLines({ title, text }) {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  const shown = lines.length > 2 * endLines ? [...lines.slice(0, endLines), '…', ...lines.slice(-endLines)] : lines;
  return [title, ...shown.map((line) => `  ${line.slice(0, 300)}`)];
}
