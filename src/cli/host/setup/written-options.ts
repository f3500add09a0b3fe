/** Options that `stellwerk setup` writes to verwalter.yaml of each host, unless they are set. */
export const writtenOptions = {
  'cluster-key-file': '/etc/verwalter/cluster.key',
  'token-file': '/etc/verwalter/tokens',
  // The other commands and the tunnels of browsers use 127.0.0.1.
  'bind-localhost': 'true',
  'read-access': 'token',
  // A joining host uses the cluster's setting, because an upgraded cluster may still have hosts without TLS.
  'peer-tls': 'required',
} as const;
