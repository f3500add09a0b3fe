// Runs a program in an instance through the socket of `exec`.

import { text } from 'node:stream/consumers';
import { NotStarted, programOver, type RemoteProgram } from '../../../../agent/exec/program.ts';
import type { InstanceView } from '../../../../apps/model/api.ts';
import { errorOf } from '../../../../client/agent.ts';
import type { Cluster } from '../../../../client/cluster.ts';
import { targetText } from '../../../../http/endpoint.ts';

export type Start = (argv: readonly string[]) => Promise<RemoteProgram>;

export async function startProgram(
  cluster: Pick<Cluster, 'link'>,
  { container, host }: Pick<InstanceView, 'container' | 'host'>,
  argv: readonly string[],
): Promise<RemoteProgram> {
  const path = targetText('GET /v1/exec/*name', { params: { name: container }, query: { host, bulk: true } });
  const socket = await (await cluster.link()).socket(path);
  return programOver(({ opened, received, lost }) => {
    socket.on('open', opened);
    socket.on('message', (data: Buffer) => received(data));
    socket.on('unexpected-response', (_request, reply) => {
      const refuse = (value: unknown): void =>
        lost(new NotStarted(errorOf({ status: reply.statusCode ?? 0, headers: reply.headers, value })));
      text(reply)
        .then(JSON.parse)
        .then(refuse, () => refuse(null));
    });
    socket.on('error', lost);
    socket.on('close', (_code, reason) => lost(new Error(String(reason) || 'the connection was lost')));
    return {
      send: (message) => socket.readyState === socket.OPEN && socket.send(message),
      close: () => socket.terminate(),
    };
  }, argv);
}
