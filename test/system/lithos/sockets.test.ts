import { spawn, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { freePort } from '../../support/free-port.ts';
import { type LithosHost, lithosHost } from '../../support/lithos-host.ts';
import { skipped } from '../../support/skipped.ts';
import { isThorough } from '../../support/thorough.ts';
import { until } from '../../support/until.ts';

const self = process.getuid?.() ?? 0;
const hasWrk = spawnSync('wrk', ['--version']).error === undefined;

let host: LithosHost;
afterEach(() => host.remove());

/** An HTTP server on an inherited socket, with one request per connection. */
const server = (fd: number): string => `import socket, threading
s = socket.socket(fileno=${fd})
def serve(c):
    try:
        c.recv(4096)
        c.sendall(b"HTTP/1.1 200 OK\\r\\nContent-Length: 2\\r\\nConnection: close\\r\\n\\r\\nok")
    except OSError: pass
    c.close()
while True:
    c, _ = s.accept()
    threading.Thread(target=serve, args=(c,), daemon=True).start()
`;

const python = (program: string): string =>
  `executable: /usr/bin/python3\narguments: [-c, ${JSON.stringify(program).replaceAll('\\\\\\\\', '\\\\')}]\n`;

function tries(port: number): Promise<'connected' | string> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    socket.on('connect', () => {
      socket.destroy();
      resolve('connected');
    });
    socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? 'unknown'));
  });
}

async function serving(port: number, more = ''): Promise<void> {
  host = lithosHost(self);
  host.sandbox(`allow-tcp-ports: [${port}]\n`);
  host.container('web', `${python(server(5))}tcp-ports:\n  ${port}: { fd: 5 }\nrestart-timeout: 0.01\n${more}`);
  host.want({ web: 2 });
  await host.start();
  await host.until(
    'two running',
    ({ containers }) => containers.filter(({ phase }) => phase === 'running').length === 2,
  );
  await until(async () => (await tries(port)) === 'connected');
}

const answer = async (port: number): Promise<string> => await (await fetch(`http://127.0.0.1:${port}/`)).text();

describe('a listening socket', () => {
  it.skipIf(skipped(hasWrk, 'a load while everything is restarted', 'wrk is missing (apt-get install wrk)'))(
    'refuses no connection while programs and trees are restarted under load',
    async () => {
      const port = await freePort();
      await serving(port);
      const wanted = isThorough ? 100 : 20;
      // Uses a new connection for each request, because an existing one would not show an interruption.
      const load = spawn('wrk', [
        '-t1',
        '-c8',
        '-d240s',
        '--timeout',
        '20s',
        '-H',
        'Connection: close',
        `http://127.0.0.1:${port}/`,
      ]);
      let report = '';
      load.stdout.on('data', (chunk: Buffer) => (report += chunk));
      const ended = new Promise((resolve) => load.on('close', resolve));
      const probes: string[] = [];
      let probing = true;
      const probe = (async () => {
        while (probing) {
          probes.push(await tries(port));
          await sleep(5);
        }
      })();
      // The status may still list a program that was killed before.
      const killed = new Set<number>();
      for (let round = 0; killed.size < wanted; round++) {
        if (round % 20 === 14) host.kill('SIGHUP');
        else if (round % 20 === 9) {
          await host.endTree('SIGKILL');
          await host.start();
        } else {
          const victims = [...(await host.running().catch(() => new Map())).values()];
          const victim = victims[round % Math.max(1, victims.length)];
          if (victim?.pid != null && !killed.has(victim.pid)) {
            process.kill(victim.pid, 'SIGKILL');
            killed.add(victim.pid);
          }
        }
        await sleep(60);
      }
      probing = false;
      await probe;
      // Ends it early; it then prints its report.
      load.kill('SIGINT');
      await ended;
      process.stdout.write(`${killed.size} restarts of programs, ${probes.length} probes\n${report}`);
      expect(probes.filter((each) => each === 'ECONNREFUSED')).toEqual([]);
      expect(report).not.toMatch(/connect [1-9]/);
      expect(Number(/(\d+) requests in/.exec(report)?.[1])).toBeGreaterThan(0);
    },
  );

  it('is recovered from the knots after the tree was killed', async () => {
    const port = await freePort();
    await serving(port);
    expect((await host.status()).sockets).toEqual([`0.0.0.0:${port}`]);
    await host.endTree('SIGKILL');
    expect(await tries(port)).toBe('connected');
    await host.start();
    expect((await host.status()).sockets).toEqual([`0.0.0.0:${port}`]);
    for (const { knotPid } of (await host.running()).values()) if (knotPid !== null) process.kill(knotPid, 'SIGKILL');
    expect(await tries(port)).toBe('connected');
    await host.until('both again', ({ containers }) =>
      containers.every(({ phase, restarts }) => phase === 'running' && restarts > 0),
    );
    expect(await answer(port)).toBe('ok');
  });

  it('is closed when no process needs it', async () => {
    const port = await freePort();
    await serving(port);
    host.want({ sleeper: 1 });
    await host.client().reload();
    await host.until('gone', ({ containers, sockets }) => containers.length === 1 && sockets.length === 0);
    expect(await tries(port)).toBe('ECONNREFUSED');
  });

  it('whose port is in use is reported and retried', async () => {
    const port = await freePort();
    const other = createServer();
    await new Promise<void>((resolve) => other.listen(port, '0.0.0.0', resolve));
    host = lithosHost(self);
    host.sandbox(`allow-tcp-ports: [${port}]\n`);
    host.container('web', `${python(server(3))}tcp-ports:\n  ${port}: { fd: 3 }\nrestart-timeout: 0.1\n`);
    host.want({ web: 1 });
    await host.start();
    const [failed] = await host.until('refused', ({ containers }) => containers[0]?.lastEnd?.failure && containers);
    expect(failed?.lastEnd?.failure?.message).toContain(`open sockets: bind: 0.0.0.0: Address already in use`);
    await new Promise((resolve) => other.close(resolve));
    await host.until('running', ({ containers }) => containers[0]?.phase === 'running');
    await until(async () => (await tries(port)) === 'connected');
    expect(await answer(port)).toBe('ok');
  });

  it('is passed by systemd’s protocol if a variable requests it', async () => {
    const port = await freePort();
    host = lithosHost(self);
    host.sandbox(`allow-tcp-ports: [${port}]\n`);
    const program = `import os
print(os.environ["LISTEN_FDS"], os.environ["LISTEN_FDNAMES"], os.environ["LISTEN_PID"] == str(os.getpid()), flush=True)
${server(3)}`;
    host.container('web', `variables: { listen: !TcpPort { activation: systemd } }\n${python(program)}`);
    writeFileSync(host.processes, `web: { image: app, config: /config/web.yaml, variables: { listen: ${port} } }\n`);
    await host.start();
    await host.until('words', () => host.output().includes('\n1 '));
    expect(host.output()).toContain('\n1 listen True\n');
    expect(await answer(port)).toBe('ok');
  });

  it('is private with reuse-port and closes with its program', async () => {
    const port = await freePort();
    host = lithosHost(self);
    host.sandbox(`allow-tcp-ports: [${port}]\n`);
    host.container(
      'web',
      `${python(server(4))}tcp-ports:\n  ${port}: { fd: 4, reuse-port: true }\nrestart-timeout: 60\n`,
    );
    host.want({ web: 2 });
    await host.start();
    await host.until(
      'two running',
      ({ containers }) => containers.filter(({ phase }) => phase === 'running').length === 2,
    );
    const lines = readFileSync('/proc/net/tcp', 'utf8').split('\n');
    const hex = port.toString(16).toUpperCase().padStart(4, '0');
    expect(lines.filter((line) => line.includes(`00000000:${hex} 00000000:0000 0A`))).toHaveLength(2);
    for (const { pid } of (await host.running()).values()) if (pid !== null) process.kill(pid, 'SIGKILL');
    await host.until('waiting', ({ containers }) => containers.every(({ phase }) => phase === 'waiting'));
    expect(await tries(port)).toBe('ECONNREFUSED');
  });

  it('outside of allow-tcp-ports is refused by the check and the tree', async () => {
    host = lithosHost(self);
    host.container('web', `${python(server(3))}tcp-ports:\n  81: { fd: 3 }\n`);
    host.want({ web: 1, sleeper: 1 });
    const { code, err } = host.lithos('check', '-C', host.master);
    expect(code).toBe(1);
    expect(err).toContain(`${join(host.dir, 'images/app/config/web.yaml')}:`);
    expect(err).toContain('tcp-ports.81: Port 81 is not allowed');
    await host.start();
    await host.until('the other', ({ containers }) => containers.length === 1 && containers[0]?.process === 'sleeper');
  });
});
