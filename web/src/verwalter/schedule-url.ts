export const currentName = 'current';

/** The endpoint for "current", a hash, or a snapshot name. Each endpoint takes the parameter that its path has. */
export function scheduleRequest(name: string) {
  const target = { params: { hash: name, name: name.replace(/\.json\.gz$/, '') } };
  if (name === currentName) return { endpoint: 'GET /v1/schedule', target } as const;
  return { endpoint: /^[0-9a-f]{64}$/.test(name) ? 'GET /v1/schedule/:hash' : 'GET /v1/backup/:name', target } as const;
}
