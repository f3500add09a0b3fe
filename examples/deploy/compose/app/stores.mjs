// The command-line clients keep the example free of packages. A real app would use client libraries.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const output = async (program, words) => (await promisify(execFile)(program, words)).stdout;

export const sql = (statement) => output('psql', ['--no-align', '--tuples-only', '--quiet', '--command', statement]);

export const redis = (...words) => output('redis-cli', ['-e', '-h', process.env.REDIS_HOST, ...words]);
