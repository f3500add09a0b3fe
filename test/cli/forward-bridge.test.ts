import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type Bridge, bridge, type ForwardMessage } from '../../src/agent/forward/bridge.ts';
import { listenLocally } from '../../src/cli/remote/local-port.ts';
import { until } from '../support/until.ts';

async function socketPair(): Promise<readonly [Socket, Socket]> {
  const server = createServer({ allowHalfOpen: true });
  const near = connect({ host: '127.0.0.1', port: await listenLocally(server, 0), allowHalfOpen: true });
  const [far] = (await once(server, 'connection')) as [Socket];
  server.close();
  onTestFinished(() => void [near, far].map((each) => each.destroy()));
  return [near, far];
}

/** Joins a client and a program as the command and the agent do. */
async function joined() {
  const [[client, ofCommand], [program, ofAgent]] = [await socketPair(), await socketPair()];
  const to = (other: () => Bridge) => (message: object) =>
    void setImmediate(() => other().receive(message as ForwardMessage));
  const command: Bridge = bridge(
    ofCommand,
    to(() => agent),
  );
  const agent: Bridge = bridge(
    ofAgent,
    to(() => command),
  );
  const finished = Promise.allSettled([command.finished, agent.finished]);
  return { client, program, command, ofCommand, ofAgent, finished };
}

describe('a forwarded connection', () => {
  it('carries the answer after the client has ended its direction', async () => {
    const { client, program, finished } = await joined();
    const question = randomBytes(3e6);
    client.end(question);
    program.end(await buffer(program.iterator({ destroyOnReturn: false })));
    expect((await buffer(client)).equals(question)).toBe(true);
    expect(await finished).toMatchObject([{ status: 'fulfilled' }, { status: 'fulfilled' }]);
  });

  it('stops reading while the other end does not read', async () => {
    const { client, program, ofCommand, ofAgent } = await joined();
    const size = 32e6;
    client.end(Buffer.alloc(size));
    await until(() => ofAgent.writableNeedDrain && ofCommand.readableLength >= ofCommand.readableHighWaterMark);
    expect(ofCommand.bytesRead - ofAgent.bytesWritten).toBeLessThan(1e6);
    expect((await buffer(program)).length).toBe(size);
  });

  it('is reset if the cluster is lost, so that the client does not take it for complete', async () => {
    const { client, command } = await joined();
    command.leave();
    await expect(buffer(client)).rejects.toThrow('ECONNRESET');
  });
});
