// Browsers also name those that they descend from, so the first match counts.
const browsers = {
  Edge: /Edg(A|iOS)?\//,
  Opera: /OPR\//,
  Firefox: /(Firefox|FxiOS)\//,
  Chrome: /(Chrome|CriOS)\//,
  Safari: /Safari\//,
  curl: /^curl\//,
};
const systems = {
  Android: /Android/,
  iPhone: /iPhone/,
  iPad: /iPad/,
  Windows: /Windows/,
  macOS: /Macintosh/,
  ChromeOS: /CrOS/,
  Linux: /Linux/,
};

/** Enough to tell one's devices apart. No text of the client is kept. */
export function browserName(userAgent: string): string {
  const [browser = 'unknown program', system] = [browsers, systems].map(
    (table) => Object.entries(table).find(([, pattern]) => pattern.test(userAgent))?.[0],
  );
  return system === undefined ? browser : `${browser} on ${system}`;
}
