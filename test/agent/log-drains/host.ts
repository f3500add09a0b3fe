// The log files of a host, and a sender for them whose clock only the test moves.
import { appendFileSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { onTestFinished } from 'vitest';
import { routerPath } from '../../../src/apps/router/layout.ts';
import { openSender, type SenderOptions } from '../../../src/features/log-drains/sender.ts';
import type { Sink } from '../../../src/features/log-drains/sending/step.ts';
import { sealTarget } from '../../../src/features/log-drains/target.ts';
import { generateKey, privateKeyText } from '../../../src/ssh/private-key.ts';
import { publicKeyLine } from '../../../src/ssh/public-key.ts';

export const addedAt = Date.UTC(2026, 0, 31);

export function logHost() {
  const folder = mkdtempSync(join(tmpdir(), 'log-drains-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const folders = { output: join(folder, 'output'), requests: routerPath({ state: folder }, 'log') };
  const [file, warnings] = [join(folder, 'position.json'), [] as string[]];
  let nowMs = addedAt;
  const pathOf = (name = 'shop/web-r7-2.0') => join(folders.output, `app@${name}.log`);
  const append = (path: string, text: string | Buffer): void => {
    mkdirSync(dirname(path), { recursive: true });
    appendFileSync(path, text);
  };
  return {
    folder,
    folders,
    file,
    warnings,
    pathOf,
    append,
    requestLog: join(folders.requests, 'shop.log'),
    print(texts: readonly string[], name?: string, timeMs = nowMs) {
      append(pathOf(name), texts.map((text) => `${new Date(timeMs).toISOString()} ${text}\n`).join(''));
    },
    /** As a knot that keeps two former files. */
    rotate(path = pathOf()) {
      if (existsSync(`${path}.1`)) renameSync(`${path}.1`, `${path}.2`);
      renameSync(path, `${path}.1`);
    },
    open(sink: Sink, drain: Partial<SenderOptions['drain']> = {}) {
      const sender = openSender({
        drain: { apps: null, requests: true, addedAt, selectedAt: addedAt, ...drain },
        folders,
        file,
        sink,
        nowMs: () => nowMs,
        uptimeMs: () => nowMs,
        random: () => 0.5,
        warn: (line) => warnings.push(line),
      });
      onTestFinished(sender.close);
      /** Sends what it can, after the longest usual pause. */
      async function run(pauseMs = 30_000) {
        nowMs += pauseMs;
        // The second turn has polled for the events of the files.
        await nextTurn().then(() => nextTurn());
        while (await sender.round(new AbortController().signal));
        return sender.progress();
      }
      return { ...sender, run };
    },
  };
}

export function numbered(count: number, prefix = 'line'): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix} ${index}`);
}

/** Seals the URL for a new key file in the folder. */
export function sealedUrl(folder: string, url: string) {
  const [key, keyFile] = [generateKey(), join(folder, 'secrets.key')];
  writeFileSync(keyFile, privateKeyText(key), { mode: 0o600 });
  return { keyFile, sealed: sealTarget({ url, headers: [], roots: null }, publicKeyLine(key.publicKey)) };
}
