import { spawn } from 'node:child_process';

/** Copies the content of a folder with owners, modes, times and hard links. Uses reflinks if possible. */
export function copyTree(from: string, to: string, what: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn('cp', ['-a', '--reflink=auto', '--', `${from}/.`, to], { stdio: ['ignore', 2, 2] });
    child.on('error', reject);
    child.on('close', (code) =>
      code === 0 ? resolve() : reject(new Error(`copying ${what} ended with exit code ${code}`)),
    );
  });
}
