// The last result of each test file, with the source that it has tested.
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { makeFolder } from './folders.mjs';
import { shortHash } from './source.mjs';

/**
 * @typedef {import('./source.mjs').Source} Source
 * @typedef {'usual' | 'long'} Variant
 * @typedef {import('./job.mjs').Outcome & { variant: Variant, source: string, commit: string, at: string }} Result
 */

/** A run that has only begun has no result yet that names its source. */
const unusedSourceMs = 7 * 86_400_000;

/** Each result is a file that is replaced as a whole, so runs may overlap, and may be killed at any moment. */
export class Results {
  #folder;

  /** @param {string} folder */
  constructor(folder) {
    this.#folder = folder;
  }

  /**
   * @param {Source} source
   * @returns {string} Its id.
   */
  addSource(source) {
    const id = shortHash(JSON.stringify(source));
    this.#write(`sources/${id}.json`, source);
    this.#removeUnusedSources();
    return id;
  }

  /**
   * @param {string} id
   * @returns {Source | null}
   */
  source(id) {
    return this.#read(`sources/${id}.json`);
  }

  /** @param {Result} result */
  add(result) {
    this.#write(`${result.variant}/${result.file}.json`, result);
  }

  /**
   * @param {string} file
   * @param {Variant} variant
   * @returns {Result | null}
   */
  of(file, variant) {
    return this.#read(`${variant}/${file}.json`);
  }

  #removeUnusedSources() {
    const paths = readdirSync(this.#folder, { recursive: true, encoding: 'utf8' });
    const isOld = (/** @type {string} */ path) =>
      Date.now() - (statSync(join(this.#folder, path), { throwIfNoEntry: false })?.mtimeMs ?? Infinity) >
      unusedSourceMs;
    const old = paths.filter((path) => path.startsWith('sources/') && isOld(path));
    if (old.length === 0) return;
    const results = paths.filter((path) => /^(usual|long)\/.*\.json$/.test(path));
    const used = new Set(results.map((path) => `sources/${this.#read(path)?.source}.json`));
    for (const path of old) if (!used.has(path)) rmSync(join(this.#folder, path), { force: true });
  }

  /**
   * @param {string} path
   * @returns {any} Null if it is missing or damaged. The test then runs again.
   */
  #read(path) {
    const file = join(this.#folder, path);
    if (!existsSync(file)) return null;
    try {
      return JSON.parse(readFileSync(file, 'utf8'));
    } catch (error) {
      process.stderr.write(`stellwerk: ignoring ${file}: ${error.message}\n`);
      return null;
    }
  }

  /**
   * @param {string} path
   * @param {unknown} value
   */
  #write(path, value) {
    const file = join(this.#folder, path);
    makeFolder(dirname(file));
    writeFileSync(`${file}.${process.pid}`, `${JSON.stringify(value)}\n`);
    renameSync(`${file}.${process.pid}`, file);
  }
}
