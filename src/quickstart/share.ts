import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { generateKey } from '../ssh/private-key.ts';
import { signText } from '../ssh/signature.ts';
import { PushFailure, pushExits } from '../sync/push/failure.ts';
import { scanFolder } from '../sync/push/scan.ts';
import type { Signer } from '../sync/push/signer.ts';
import { upload } from '../sync/push/upload.ts';
import type { Layout } from './layout.ts';

/** Makes the image folder of each node's sandbox the share /images. Its upload key exists only in this process. */
export function writeShare({ syncDir, nodes }: Layout): Signer {
  const key = generateKey();
  // Tickets of an earlier run were signed with another key.
  for (const folder of [syncDir, ...nodes.map(({ dir }) => join(dir, 'images'))])
    rmSync(folder, { recursive: true, force: true });
  for (const folder of ['configs', 'keys']) mkdirSync(join(syncDir, folder), { recursive: true, mode: 0o755 });
  writeFileSync(
    join(syncDir, 'configs', 'images.yaml'),
    'lithos: quickstart\nupload-keys: [quickstart]\nkeep-free: 0\n',
    { mode: 0o644 },
  );
  writeFileSync(join(syncDir, 'keys', 'quickstart.key'), key.line, { mode: 0o644 });
  return (text) => signText(text, key);
}

/** The same as `stellwerk sync push IMAGE:/images/app --wait 3`, as soon as an agent answers. */
export async function pushImage({ imageDir, nodes }: Layout, sign: Signer, signal: AbortSignal): Promise<void> {
  const scan = scanFolder(imageDir, { owners: 'root', latest: null, cacheDir: null });
  const targets = nodes.map(({ ip, ports }) => `${ip}:${ports.agent}`);
  for (;;) {
    try {
      return await upload({
        path: '/images/app',
        mode: 'append',
        scan,
        targets,
        sign,
        wait: nodes.length,
        signal,
        onEvent() {},
      });
    } catch (error) {
      if (!(error instanceof PushFailure) || error.exitCode !== pushExits.unreachable) throw error;
      await sleep(200);
    }
  }
}
