import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** Runs in its own process, because the tests block while they wait for vagga. Keeps uploaded files in memory. */
const program = `
const files = new Map(), asked = [];
require('node:http').createServer((request, response) => {
  // A test that waits for vagga would not notice that an idle connection was closed, and send its next request there.
  response.setHeader('connection', 'close');
  if (request.method === 'PUT') {
    const parts = [];
    request.on('data', (part) => parts.push(part));
    request.on('end', () => { files.set(request.url, Buffer.concat(parts)); response.writeHead(201).end(); });
    return;
  }
  if (request.url === '/asked') return response.end(JSON.stringify(asked));
  asked.push(request.url);
  const file = files.get(request.url);
  if (file === undefined) return response.writeHead(404).end();
  response.writeHead(200, { 'content-length': file.length });
  // Sends the file slowly, so that two clients request it at the same time.
  response.write(file.subarray(0, file.length / 2));
  setTimeout(() => response.end(file.subarray(file.length / 2)), Number(process.argv[1]));
}).listen(0, '127.0.0.1', function () { console.log(this.address().port); });
`;

export interface FileServer {
  readonly url: string;
  put(path: string, bytes: Buffer | string): Promise<void>;
  /** The requested paths in order. */
  asked(): Promise<readonly string[]>;
  stop(): void;
}

/** `pauseMs`: a pause in the middle of each answer. */
export async function fileServer(pauseMs = 0): Promise<FileServer> {
  const child = spawn(process.execPath, ['-e', program, String(pauseMs)], { stdio: ['ignore', 'pipe', 'inherit'] });
  const [line] = (await once(child.stdout, 'data')) as [Buffer];
  const url = `http://127.0.0.1:${String(line).trim()}`;
  return {
    url,
    async put(path, bytes) {
      const { status } = await fetch(`${url}${path}`, { method: 'PUT', body: bytes });
      if (status !== 201) throw new Error(`PUT ${path}: ${status}`);
    },
    asked: async () => (await (await fetch(`${url}/asked`)).json()) as readonly string[],
    stop: () => child.kill('SIGKILL'),
  };
}
