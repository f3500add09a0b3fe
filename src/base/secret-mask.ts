// Masks known values in text that a program has printed, which may have encoded, wrapped or cut them.

const mask = '***';
/** A shorter value, such as a count of workers, would match unrelated text. */
const minLetters = 4;
/** Any part of this length is masked, wherever the value was cut or wrapped. Shorter parts occur by chance. */
const partLetters = 12;

/** The value, its lines, and the passwords and parameters in it, because a program may print these alone. */
function piecesOf(value: string): readonly string[] {
  const inner = [
    ...value.matchAll(/:\/\/[^:/\s]*:(\S+)@|(?:^|[?&;\s])[\w-]*(?:pass|pwd|secret|token|key)\w*=([^&;\s]+)/gi),
  ];
  const passwords = inner.map(([, ofUrl, ofPair]) => ofUrl ?? ofPair ?? '');
  return [value, ...value.split('\n').map((line) => line.trim()), ...passwords, ...passwords.map(decoded)];
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Within a longer text, such as USER:PASSWORD, a value has one of three encodings. Their edges depend on that text. */
function inBase64(value: string): readonly string[] {
  const bytes = Buffer.from(value);
  return [0, 1, 2].flatMap((skipped) => {
    const groups = bytes.subarray(skipped, bytes.length - ((bytes.length - skipped) % 3));
    return groups.length < 6 ? [] : [groups.toString('base64'), groups.toString('base64url')];
  });
}

function formsOf(value: string): readonly string[] {
  const inQuery = new URLSearchParams({ '': value }).toString().slice(1);
  return [value, JSON.stringify(value).slice(1, -1), inQuery, inQuery.replaceAll('+', '%20'), ...inBase64(value)];
}

/** Returns a function that replaces each occurrence of these values. `isCut`: the text may end within one. */
export function secretMask(values: readonly string[]): (text: string, isCut?: boolean) => string {
  const pieces = new Set(values.flatMap(piecesOf).filter(({ length }) => length >= minLetters));
  const forms = [...new Set([...pieces].flatMap(formsOf))];
  const short = forms.filter(({ length }) => length < partLetters);
  const long = forms.filter(({ length }) => length >= partLetters).join('\0');
  return (text, isCut = false) => {
    const isHidden = new Uint8Array(text.length);
    for (const form of short)
      for (let at = text.indexOf(form); at >= 0; at = text.indexOf(form, at + 1))
        isHidden.fill(1, at, at + form.length);
    for (let at = 0; long !== '' && at + partLetters <= text.length; at++)
      if (long.includes(text.slice(at, at + partLetters))) isHidden.fill(1, at, at + partLetters);
    for (let at = Math.max(0, text.length - partLetters); isCut && at < text.length; at++)
      if (forms.some((form) => form.startsWith(text.slice(at)))) isHidden.fill(1, at);
    return text.replace(/[\s\S]/g, (letter, at: number) => (isHidden[at] ? (isHidden[at - 1] ? '' : mask) : letter));
  };
}
