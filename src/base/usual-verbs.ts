const verbs = ['list', 'ls', 'status', 'show', 'help', 'add', 'set', 'import', 'remove'];

/** Whether a word that a command takes as a name was probably meant as a verb. */
export function isUsualVerb(word: string): boolean {
  return verbs.includes(word);
}
