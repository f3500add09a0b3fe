import { readFileSync } from 'node:fs';
import { clearTextVariable, isTrustedPath } from '../../../http/clear-text.ts';
import { compileRegex } from '../../query/regex.ts';
import { runBridge } from './bridge.ts';

const usageError = 2;
function log(line: string): void {
  process.stderr.write(`cantal graphite-bridge: ${line}\n`);
}

/**
 * Runs until SIGTERM or SIGINT. Exit codes: 0; 1 if a host failed and there was only one round; 2 for invalid options.
 */
export async function bridge(hosts: readonly string[], words: BridgeWords): Promise<0 | 1 | typeof usageError> {
  const regex = compileRegex(words.pattern);
  if (regex.kind === 'bad') {
    log(`--pattern: ${regex.reason}`);
    return usageError;
  }
  let token: string | null = null;
  if (words.tokenFile !== undefined) {
    try {
      token = readFileSync(words.tokenFile, 'utf8').split('\n')[0]?.trim() ?? '';
    } catch (error) {
      log(`--token-file: ${(error as Error).message}`);
      return usageError;
    }
  }
  const exposed =
    token === null ? [] : hosts.filter((host) => !URL.canParse(`http://${host}`) || !isTrustedPath(`http://${host}`));
  if (exposed.length > 0) {
    log(
      `--token-file: ${exposed.join(', ')} would get the token in clear text. If nobody else can read this network, name it or these hosts in ${clearTextVariable}`,
    );
    return usageError;
  }
  const stop = new AbortController();
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => stop.abort());
  const { host = '', port = '' } = /^(?<host>.+):(?<port>\d+)$/.exec(words.carbon)?.groups ?? {};
  const failed = await runBridge({
    ...words,
    hosts,
    carbon: { host: host.replace(/^\[(.+)\]$/, '$1'), port: Number(port) },
    intervalMs: words.interval * 1000,
    token,
    log,
    stopped: stop.signal,
  });
  return words.once && failed > 0 ? 1 : 0;
}

export interface BridgeWords {
  readonly carbon: string;
  readonly interval: number;
  readonly pattern: string;
  readonly prefix: string;
  readonly processes: boolean;
  readonly everySample: boolean;
  readonly tokenFile?: string;
  readonly once: boolean;
}
