// Scripts and units written for the original lithos and verwalter use different program names and options.

const programs: Readonly<Record<string, readonly string[]>> = {
  lithos_tree: ['lithos', 'tree'],
  lithos_switch: ['lithos', 'switch'],
  lithos_check: ['lithos', 'check'],
  lithos_cmd: ['lithos', 'cmd'],
  lithos_ps: ['lithos', 'ps'],
  verwalter_render: ['verwalter', 'render'],
};

/** Old options by command; null: the word is left out. */
const options: Readonly<Record<string, Readonly<Record<string, string | null>>>> = {
  'lithos check': {
    '-T': '--sandbox',
    '--tree': '--sandbox',
    '--sandbox-name': '--sandbox',
    '--subtree-name': '--sandbox',
  },
  agent: { '--override-machine-id': '--machine-id', '--log-id': null },
};

export function isOriginalName(name: string): boolean {
  return Object.hasOwn(programs, name);
}

/** Translates an original command line to the current one. `verwalter --host …` used to start the daemon. */
export function currentWords([first = '', ...rest]: readonly string[]): readonly string[] {
  if (first === 'verwalter' && rest[0]?.startsWith('-') && !/^(-h|--help|-V|--version)$/.test(rest[0])) {
    return ['agent', ...renamed('agent', rest)];
  }
  const command = isOriginalName(first) ? (programs[first] ?? []) : null;
  if (command === null) return first === '' ? rest : [first, ...rest];
  if (rest[0] === '--version') return [command[0] ?? '', '--version'];
  return [...command, ...renamed(command.join(' '), rest)];
}

function renamed(command: string, words: readonly string[]): readonly string[] {
  const known = options[command] ?? {};
  return words.flatMap((word) => {
    const [name = '', ...value] = word.split('=');
    const now = Object.hasOwn(known, name) ? known[name] : name;
    return now === null || now === undefined ? [] : [[now, ...value].join('=')];
  });
}
