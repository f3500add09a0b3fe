export type Style = 'plain' | 'strong' | 'faint' | 'good' | 'warning' | 'bad';

/** Sanitises text for a terminal, and styles it if colour is enabled. */
export type Paint = (style: Style, text: string) => string;

/** Select Graphic Rendition, ECMA-48 8.3.117. */
const codes: Readonly<Record<Style, string>> = {
  plain: '',
  strong: '1',
  faint: '2',
  good: '32',
  warning: '33',
  bad: '31',
};

export function painter(coloured: boolean): Paint {
  return (style, text) => {
    const code = codes[style];
    const safe = printable(text);
    return coloured && code !== '' && safe !== '' ? `\x1b[${code}m${safe}\x1b[0m` : safe;
  };
}

/** Names come from untrusted command lines and sockets, so they must not be able to control the terminal. */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, '\ufffd');
}

export type ColorOption = 'auto' | 'never' | 'always';

/** NO_COLOR (no-color.org) applies if it is set and not empty. The option takes precedence. */
export function wantsColor(option: ColorOption, noColor: string | undefined, isTerminal: boolean): boolean {
  switch (option) {
    case 'never':
      return false;
    case 'always':
      return true;
    case 'auto':
      return isTerminal && (noColor ?? '') === '';
    default:
      return option satisfies never;
  }
}
