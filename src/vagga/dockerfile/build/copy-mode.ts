// The option --chmod of COPY and ADD.

const classes: Readonly<Record<string, number>> = { u: 0o4700, g: 0o2070, o: 0o1007, a: 0o7777 };
const rights: Readonly<Record<string, number>> = { r: 0o444, w: 0o222, x: 0o111, s: 0o6000, t: 0o1000 };
const shifts: Readonly<Record<string, number>> = { u: 6, g: 3, o: 0 };

/** Applies an octal mode, or a symbolic one as chmod(1) reads it. */
export function changedMode(chmod: string | null, mode: number, isFolder: boolean): number {
  if (chmod === null) return mode;
  if (/^[0-7]+$/.test(chmod)) return Number.parseInt(chmod, 8) & 0o7777;
  let now = mode;
  for (const clause of chmod.split(',')) {
    const [, who, actions = ''] = /^([ugoa]*)((?:[-+=](?:[ugo]|[rwxXst]*))+)$/.exec(clause) ?? [];
    if (who === undefined) throw new Error(`--chmod=${chmod}: expected a mode such as 755 or u+x`);
    const mask = [...(who || 'a')].reduce((sum, each) => sum | (classes[each] ?? 0), 0);
    for (const [, operator, letters = ''] of actions.matchAll(/([-+=])([^-+=]*)/g)) {
      const bits = [...letters].reduce((sum, letter) => sum | bitsOf(letter, now, isFolder), 0) & mask;
      now = operator === '-' ? now & ~bits : (operator === '=' ? now & ~mask : now) | bits;
    }
  }
  return now;
}

function bitsOf(letter: string, mode: number, isFolder: boolean): number {
  if (letter === 'X') return isFolder || (mode & 0o111) !== 0 ? 0o111 : 0;
  return rights[letter] ?? ((mode >> (shifts[letter] ?? 0)) & 7) * 0o111;
}
