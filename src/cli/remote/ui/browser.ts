import { spawn } from 'node:child_process';

/** The command that opens an address. Null: this session has no display. */
export function browserCommand(
  url: string,
  platform: NodeJS.Platform,
  env: NodeJS.ProcessEnv,
): readonly [string, ...string[]] | null {
  if (env.BROWSER) return [env.BROWSER, url];
  if (platform === 'darwin') return ['open', url];
  if (platform === 'win32') return ['rundll32', 'url.dll,FileProtocolHandler', url];
  return env.DISPLAY || env.WAYLAND_DISPLAY ? ['xdg-open', url] : null;
}

/** The browser may outlive this command. */
export function openBrowser(url: string, onFailure: () => void): void {
  const [program, ...words] = browserCommand(url, process.platform, process.env) ?? [];
  if (program === undefined) onFailure();
  else
    spawn(program, words, { stdio: 'ignore', detached: true })
      .on('error', onFailure)
      .on('exit', (code) => code === 0 || onFailure())
      .unref();
}
