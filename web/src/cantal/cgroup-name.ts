/** Display names of control groups (systemd.unit(5), "String escaping for inclusion in unit names"). */

const utf8 = new TextDecoder('utf-8', { fatal: true });

/** Decodes `foo\x2dbar` to `foo-bar`. Invalid or invisible characters stay escaped. */
export function decodeUnit(name: string): string {
  return name.replace(/(?:\\x[0-9a-f]{2})+/g, (escapes) => {
    const bytes = Uint8Array.from(escapes.slice(2).split('\\x'), (hex) => Number.parseInt(hex, 16));
    try {
      const text = utf8.decode(bytes);
      return /[\p{C}\p{Z}]/u.test(text) ? escapes : text;
    } catch {
      return escapes;
    }
  });
}

/** Shortens container ids to the 12 digits that their runtimes show. */
function shortIds(name: string): string {
  return name.replace(/(?<![0-9a-f])([0-9a-f]{12})[0-9a-f]{52}(?![0-9a-f])/g, '$1…');
}

/** Callers should put the full name in the title attribute. */
export function shownName(name: string): string {
  return shortIds(decodeUnit(name));
}
