// Where the time of `npm test` goes: a reporter for Vitest that records each test file, and the summary of the records.
import { appendFileSync } from 'node:fs';
import { relative } from 'node:path';
import { root } from './run.mjs';

const slowestCount = 20;

/** Appends one line of JSON for each file to STELLWERK_TIMES. */
// biome-ignore lint/style/noDefaultExport: Vitest loads the default export.
export default class TestTimes {
  #starts = new Map();

  // Vitest reports this before it imports the file, so the time includes the imports.
  onTestModuleQueued(module) {
    this.#starts.set(module.id, Date.now());
  }

  onTestModuleEnd(module) {
    const endMs = Date.now();
    const record = {
      project: module.project.name,
      file: relative(root, module.moduleId),
      startMs: this.#starts.get(module.id) ?? endMs,
      endMs,
      failed: module.state() === 'failed',
    };
    appendFileSync(process.env.STELLWERK_TIMES, `${JSON.stringify(record)}\n`);
  }
}

/** @param {string} text The lines that the reporter wrote. */
export function timesSummary(text) {
  const records = text
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line));
  const slowest = records.toSorted((a, b) => durationMs(b) - durationMs(a)).slice(0, slowestCount);
  const projects = [...new Set(records.map(({ project }) => project))];
  return [
    section(
      'Slowest files',
      slowest.map((record) => `${seconds(durationMs(record))}  ${record.file}`),
    ),
    section(
      'Projects, from the start of the first file to the end of the last',
      projects.map((name) => projectLine(name, records)),
    ),
    section(
      'Failed files',
      records.filter(({ failed }) => failed).map(({ file }) => `  ${file}`),
    ),
  ].join('');
}

function projectLine(name, records) {
  const own = records.filter(({ project }) => project === name);
  const elapsedMs = Math.max(...own.map(({ endMs }) => endMs)) - Math.min(...own.map(({ startMs }) => startMs));
  const sumMs = own.reduce((sum, record) => sum + durationMs(record), 0);
  const files = own.length === 1 ? '1 file' : `${own.length} files, ${seconds(sumMs).trim()} in sum`;
  return `${seconds(elapsedMs)}  ${name} (${files})`;
}

function durationMs({ startMs, endMs }) {
  return endMs - startMs;
}

function seconds(ms) {
  return `${(ms / 1000).toFixed(1).padStart(8)} s`;
}

function section(title, lines) {
  return lines.length === 0 ? '' : `\n${title}:\n${lines.map((line) => `${line}\n`).join('')}`;
}
