// The commands and manifests that the manual shows must be ones that Stellwerk accepts.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { manualPages } from '../../scripts/docs/pages.mjs';
import { root } from '../../scripts/run.mjs';
import { ManifestError } from '../../src/apps/project/failure.ts';
import { readManifest } from '../../src/apps/project/manifest/read.ts';
import { codeOf } from './code.ts';
import { commandFault } from './command-fault.ts';
import { commandsIn } from './shown-commands.ts';
import { manifestsIn } from './shown-manifests.ts';

const pages = ['README.md', 'SECURITY.md', 'CONTRIBUTING.md', ...manualPages()].map((path) => ({
  path,
  text: readFileSync(join(root, path), 'utf8'),
}));

/** Each fault begins with its line. */
async function faultsOf(page: string): Promise<readonly string[]> {
  const faults: string[] = [];
  for (const code of codeOf(page)) {
    for (const command of commandsIn(code)) {
      // An example may show the answer to a wrong command.
      if (code.text.includes(`there is no command "${command.words[0]}"`)) continue;
      const fault = await commandFault(command);
      if (fault !== null) faults.push(`${command.line}: stellwerk ${command.words.join(' ')}: ${fault}`);
    }
    for (const manifest of manifestsIn(code)) {
      try {
        readManifest(Buffer.from(manifest));
      } catch (error) {
        if (!(error instanceof ManifestError)) throw error;
        faults.push(`${code.line}: ${error.message}`);
      }
    }
  }
  return faults;
}

describe('the manual', () => {
  it('has commands and manifests that the test finds', () => {
    const code = pages.flatMap(({ text }) => codeOf(text));
    expect(code.flatMap(commandsIn).length).toBeGreaterThan(400);
    expect(code.flatMap(manifestsIn).length).toBeGreaterThan(30);
  });

  it('shows only valid ones', async () => {
    const faults: string[] = [];
    for (const { path, text } of pages) faults.push(...(await faultsOf(text)).map((fault) => `${path}:${fault}`));
    expect(faults).toEqual([]);
  });
});

describe('the check', () => {
  const block = (language: string, text: string): string => `\`\`\`${language}\n${text}\n\`\`\`\n`;

  it.each([
    ['Run `stellwerk deploy\n--fast`.', "unknown option '--fast'"],
    ['Run `stellwerk deplyo`.', "unknown command 'deplyo'"],
    ['Run `stellwerk volumes restor`.', 'there is no verb "restor"'],
    ['Run `stellwerk lithos cleen`.', "unknown command 'cleen'"],
    ['Run `stellwerk hosts drain --fast`.', "unknown option '--fast'"],
    ['Run `stellwerk status [--jsn]`.', "unknown option '--jsn'"],
    ['Run:\n\n    $ stellwerk hosts remove   # which?\n', 'missing required argument'],
    [block('sh run', 'true | ssh root@web2 stellwerk setup \\\n  --joyn web1'), "unknown option '--joyn'"],
    [block('sh', 'sudo stellwerk doctor web2'), 'too many arguments'],
    [block('sh', 'stellwerk logs shop --since soon'), "'soon' is invalid"],
    [block('yaml', 'instanses: 2'), 'instanses'],
    [block('yaml', 'http: a.example.com\ncolour: red'), 'colour'],
    [block('yaml', 'processes:\n  web: {colour: red}'), 'colour'],
    [block('yaml', 'instances: 2\nvolumes: {/data: data}'), 'at most one instance'],
    [block('yaml', 'services:\n  web:\n    x-stellwerk: {colour: red}'), 'colour'],
    [block('sh', "cat > stellwerk.yaml <<'END'\ncolour: red\nEND"), 'colour'],
    [block('sh', "echo 'colour: red' >> stellwerk.yaml"), 'colour'],
    ['Write:\n\n    # stellwerk.yaml\n    colour: red\n', 'colour'],
  ])('finds the fault in %j', async (page, fault) => {
    expect(await faultsOf(page)).toEqual([expect.stringContaining(fault)]);
  });

  it.each([
    'See `stellwerk hosts remove`, and `stellwerk logs shop --since DURATION`.',
    block('sh', 'apt-get install stellwerk nginx; stellwerk logs shop --grep "a|b" 2>&1 | head --lines 1'),
    block('yaml', '# processes/shop.yaml\nimage: {colour: red}'),
  ])('accepts %j', async (page) => {
    expect(await faultsOf(page)).toEqual([]);
  });
});
