/**
 * Writes JSON as assignments, one per line, so that grep finds complete paths (the format of the program gron):
 *
 *     json = {};
 *     json.peers = [];
 *     json.peers[0] = "10.0.0.1:22682";
 *
 * Accepts any result of JSON.parse. The lines are JavaScript code that creates the same value. `root` is the name of
 * the variable.
 */
export function gron(value: unknown, root = 'json'): string {
  const lines: string[] = [];
  // Uses a list instead of recursion, because the nesting depth is controlled by the input.
  const left: (readonly [path: string, value: unknown])[] = [[root, value]];
  for (let next = left.pop(); next !== undefined; next = left.pop()) {
    const [path, each] = next;
    if (typeof each !== 'object' || each === null) {
      lines.push(`${path} = ${JSON.stringify(each)};\n`);
      continue;
    }
    const isList = Array.isArray(each);
    lines.push(`${path} = ${isList ? '[]' : '{}'};\n`);
    const inner = Object.entries(each).map(
      ([key, content]) => [isList ? `${path}[${key}]` : path + member(key), content] as const,
    );
    for (let at = inner.length - 1; at >= 0; at--) left.push(inner[at]!);
  }
  return lines.join('');
}

function member(key: string): string {
  return /^[A-Za-z_$][\w$]*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}
