import type { AgentOptions } from './agent.ts';

export type AgentPorts = Pick<AgentOptions, 'port' | 'syncPort' | 'peerTls'>;

/** The TCP ports at which other hosts connect to the agent of a host with apps: for HTTP, TLS and images. */
export function tcpPortsOf({ port, syncPort = port + 3, peerTls }: AgentPorts): readonly number[] {
  return [port, ...(peerTls === 'off' ? [] : [port + 2]), syncPort];
}
