// Requests between simulated agents. The request and its answer each cross the network, and either may get lost.
import type { Channel } from '../../../src/apps/storage/replication/wire.ts';
import { errorText } from '../../../src/base/error-text.ts';
import { PeerError } from '../../../src/http/peers/peer-http.ts';
import { type HttpReply, type HttpRequest, problem, type Route } from '../../../src/http/route.ts';
import type { World } from './world.ts';

/** An address is the index of its host. `routesOf` is undefined while an agent is down. */
export function simulatedChannel(
  world: World,
  from: number,
  routesOf: (index: number) => readonly Route[] | undefined,
): Channel {
  const { time, net } = world;

  async function handle(to: number, path: string, body: unknown): Promise<HttpReply | undefined> {
    const request = { body: JSON.parse(JSON.stringify(body)), encrypted: true } as HttpRequest;
    const route = routesOf(to)?.find((each) => each.path === path);
    try {
      return await route?.handle(request);
    } catch (error) {
      return problem(500, errorText(error));
    }
  }

  const post = (mayRepeat: boolean) => (addr: string, path: string, body: unknown, timeoutMs: number) =>
    new Promise<never>((resolve, reject) => {
      const to = Number(addr);
      const fail = (reason: string, status?: number) => reject(new PeerError(addr, path, reason, status));
      const cancel = time.after(timeoutMs, () => fail('no answer in time'));
      const lose = (what: string): void => {
        world.count(what);
        if (world.random() < 0.5) time.after(50, () => fail('socket hang up'));
      };
      const accept = (reply: HttpReply | undefined): void => {
        cancel();
        if (reply === undefined) fail('connection refused');
        else if (!('json' in reply)) resolve((reply as { readonly text: unknown }).text as never);
        else if (reply.status === 200) resolve(JSON.parse(JSON.stringify(reply.json)) as never);
        else fail(`${reply.status} ${JSON.stringify(reply.json)}`, reply.status);
      };
      const [delayMs, againMs] = net.pass(from, to);
      if (delayMs === undefined) return lose('lost request');
      // After the reset of a reused connection, the client sends the request again, though the first may have arrived.
      const isRepeated = mayRepeat && againMs !== undefined;
      if (isRepeated) {
        world.count('repeated request');
        time.after(delayMs, () => void handle(to, path, body));
      }
      time.after(delayMs + (isRepeated ? againMs : 0), async () => {
        const reply = await handle(to, path, body);
        const [backMs] = net.pass(to, from);
        if (backMs === undefined) lose('lost answer');
        else time.after(backMs, () => accept(reply));
      });
    });

  return { postOnce: post(false), postJson: post(true), postForBytes: post(true), stop() {} };
}
