/**
 * `auto`: agents use TLS with each other if both offer it. `required`: they refuse anything else. `off`: this agent does
 * not offer it.
 */
export const peerTlsModes = ['auto', 'required', 'off'] as const;
export type PeerTlsMode = (typeof peerTlsModes)[number];
