// Each command of Stellwerk that a string in the source names must be one that the command line accepts.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { beforeAll, expect, it } from 'vitest';
import { programLine } from '../../src/cli/program/command-lines.ts';
import { programNames } from '../../src/cli/program/names.ts';
import { hole, textsOfLua, textsOfTypeScript } from '../support/source-texts.ts';

const root = join(import.meta.dirname, '../..');
const programs = new Map<string, Command>();

beforeAll(async () => {
  for (const name of programNames) programs.set(name, await programLine(name));
});

const programPattern = new RegExp(`(?<![\\w/.@-])(${programNames.join('|')}) `, 'g');
/** A command ends at a wide gap, at punctuation and at an operator of the shell. */
const wordsPattern = /^(?:(?:'[^'\n]*'(?!\w)|(?<= )"[^"\n]*"|[^\s"'`()<>|&;,:.#]|[,:.](?=[^\s"'`)]))+ ?)*/;
/** What follows is a command, even if its first word is unknown. */
const introduction = /(?:["`(]|[:|&] +|\b(?:run|see|use) |^ +|\n +)$/i;
/** What follows is meant to be typed. In other places, a text may name a command without its arguments. */
const request = /(?:: +|\brun )["`]?$/i;

/** The labels of keys and signatures, the internal commands of main.ts, and one sentence. */
const noCommand = /^(?:stellwerk [a-z, ]+ \d\b|stellwerk (_|help\b)|verwalter stops$)/;

/** What someone who only deploys apps gets to read. */
const ofApps =
  /^src\/(cli\/(apps|remote|cluster\/(containers|status))|client|apps\/(changes|host|model|policy|project))\//;

const internal = /(?<![\w/.@-])(doors?|placer|sandbox|the tree)(?![\w/-])|\/\.stellwerk\//;

/** Parsing is slow, so other files are left out. */
function mayMatter(file: string, source: string): boolean {
  const hasTerm = (line: string): boolean => /^[^/*-]*['`]/.test(line) && internal.test(line);
  return (
    programNames.some((name) => source.includes(`${name} `) || source.includes(`${name}(`)) ||
    (ofApps.test(file) && source.split('\n').some(hasTerm))
  );
}

/** What is wrong with the commands in a text. */
function faultsIn(template: string): readonly string[] {
  const text = template.replace(/\{\{.*?\}\}/g, hole);
  return [...text.matchAll(programPattern)].flatMap(({ 0: start, 1: name = '', index }) => {
    const [before, after] = [text.slice(0, index), text.slice(index + start.length)];
    const line = wordsPattern.exec(after)?.[0] ?? '';
    const words = [...(line.match(/(?:'[^']*'|"[^"]*"|\S)+/g) ?? [])];
    const program = programs.get(name) as Command;
    // The names of the parts also begin sentences.
    const isCertain = introduction.test(before) || (name === 'stellwerk' && before === '');
    if (!isCertain && subcommandOf(program, words[0]) === undefined) return [];
    if (noCommand.test(start + after)) return [];
    const isRequest = request.test(before) && !/^["`] with /.test(after.slice(line.length));
    const fault = faultOf(program, words, { isCertain, isDelimited: /["`]$/.test(before), isRequest });
    return fault === null ? [] : `${name} ${line.trim().replaceAll(hole, '…')}: ${fault}`;
  });
}

function subcommandOf(command: Command, word: string | undefined): Command | undefined {
  return command.commands.find((each) => [each.name(), ...each.aliases()].some((name) => name === word));
}

interface Context {
  /** The name of the program is not the subject of a sentence. */
  readonly isCertain: boolean;
  /** No prose follows the command. */
  readonly isDelimited: boolean;
  readonly isRequest: boolean;
}

function faultOf(program: Command, words: string[], { isCertain, isDelimited, isRequest }: Context): string | null {
  let [command, count, isOpen] = [program, 0, false];
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const subcommand = count === 0 ? subcommandOf(command, word.replaceAll(hole, '')) : undefined;
    if (subcommand !== undefined) command = subcommand;
    else if (['--help', '--', '…'].includes(word) || word.startsWith('[')) return null;
    else if (/^--?[a-z]/i.test(word)) {
      const [flag = '', value] = word.split('=');
      const option = optionOf(command, flag);
      if (option === undefined) return flag.includes(hole) ? null : `unknown option ${flag}`;
      if (option.required && value === undefined && words.shift() === undefined && isRequest)
        return `${flag} needs a value`;
      if (option.optional && !words[0]?.startsWith('-')) words.shift();
      while (option.variadic && words[0]?.startsWith('-') === false) words.shift();
    } else if (count === 0 && command.commands.length > 0 && !takesArgument(command, word)) {
      // A placeholder can stand for any subcommand.
      if (!/^[a-z_]/.test(word)) return null;
      return isDelimited || (isCertain && (command === program || !hasAction(command)))
        ? `unknown command ${word}`
        : null;
    } else if (!isDelimited && /^[a-z]+$/.test(word)) {
      // It is an argument or the rest of the sentence.
      isOpen = true;
      if (command.registeredArguments.length <= count) break;
      count++;
    } else {
      count++;
      // The remaining words belong to another program.
      if (Reflect.get(command, '_passThroughOptions')) return null;
    }
  }
  const declared = command.registeredArguments;
  if (count > declared.length && !declared.at(-1)?.variadic) return 'too many arguments';
  return isRequest && !isOpen && count < declared.filter(({ required }) => required).length
    ? 'too few arguments'
    : null;
}

function optionOf(command: Command | null, flag: string): Command['options'][number] | undefined {
  if (command === null) return undefined;
  const fallback = subcommandOf(command, Reflect.get(command, '_defaultCommandName'));
  const own = [...command.options, ...(fallback?.options ?? [])].find(
    ({ long, short }) => long === flag || short === flag,
  );
  return own ?? optionOf(command.parent, flag);
}

function hasAction(command: Command): boolean {
  return Reflect.get(command, '_actionHandler') !== null || Reflect.get(command, '_defaultCommandName') !== null;
}

/** The built-in commands of vagga begin with an underscore, and all others are those of a project. */
function takesArgument(command: Command, word: string): boolean {
  return command.registeredArguments.length > 0 && !word.startsWith('_');
}

function textsOfSource() {
  const files = ['src', 'web/src'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name)),
  );
  return files.flatMap((file) => {
    const language = /\.(tsx?|lua)$/.exec(file)?.[1] as 'ts' | 'tsx' | 'lua' | undefined;
    const source = language === undefined ? '' : readFileSync(join(root, file), 'utf8');
    if (language === undefined || !mayMatter(file, source)) return [];
    const found = language === 'lua' ? textsOfLua(source) : textsOfTypeScript(source, language);
    return found.map((text) => ({ file, text }));
  });
}

let texts: ReturnType<typeof textsOfSource>;
beforeAll(() => {
  texts = textsOfSource();
});

it('the sentences for people who deploy apps have no internal terms', () => {
  // A text that begins with # is a file on the hosts.
  const sentences = texts.filter(({ file, text }) => ofApps.test(file) && /^[^#]\S* \S+ /.test(text));
  expect(sentences.filter(({ text }) => internal.test(text))).toEqual([]);
});

it('the command line accepts each command in the texts of the source', () => {
  const withCommands = texts
    .filter(({ text }) => text.includes('stellwerk '))
    .map(({ file }) => file.split('.').at(-1));
  expect(new Set(withCommands)).toEqual(new Set(['ts', 'tsx', 'lua']));
  const faults = texts.flatMap(({ file, text }) => faultsIn(text).map((fault) => `${file}: ${fault}`));
  expect(faults).toEqual([]);
});

it.each([
  ['Run stellwerk forgett web2.', 'unknown command forgett'],
  ['See: stellwerk keys lst', 'unknown command lst'],
  ['see "vagga _cleen"', 'unknown command _cleen'],
  ['Free space with lithos clean --useless, then retry', 'unknown option --useless'],
  ['To remove it: stellwerk hosts remove', 'too few arguments'],
  ['Run "stellwerk drain web2".', 'unknown command drain'],
  ['Run "stellwerk doctor web2".', 'too many arguments'],
  ['First run: stellwerk setup --domain', '--domain needs a value'],
])('finds the fault in: %s', (text, fault) => {
  expect(faultsIn(text)).toEqual([expect.stringContaining(fault)]);
});

it('reads commands from templates, calls and formats, but not from comments', () => {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: it is source code
  const typeScript = "// 'stellwerk a'\nsay(`stellwerk b ${app}`, stellwerk('c', app));";
  const lua = "-- it's 'stellwerk d'\nsay(('stellwerk e %s'):format(app), 'stellwerk f ' .. app)";
  expect([...textsOfTypeScript(typeScript, 'ts'), ...textsOfLua(lua)].flatMap(faultsIn)).toEqual(
    [...'bcef'].map((word) => `stellwerk ${word} …: unknown command ${word}`),
  );
});
