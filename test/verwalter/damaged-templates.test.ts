import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { FileError } from '../../src/verwalter/configuration/yaml-text.ts';
import { compileTemplates, TemplateError } from '../../src/verwalter/render/handlebars.ts';
import { parseRenderFile } from '../../src/verwalter/render/render-yaml.ts';

const piecesOf = (...words: readonly string[]) =>
  fc.array(fc.oneof({ weight: 9, arbitrary: fc.constantFrom(...words) }, { weight: 1, arbitrary: fc.string() }), {
    maxLength: 25,
  });

describe('an arbitrary template', () => {
  const variables = { role: 'web', port: 80, on: true, none: null, list: [1, { a: 'b' }], map: { a: { b: 'c' } } };
  const tags = ['{{', '}}', '{{{', '}}}', '{{#', '{{/', '{{^', '{{else}}', '{{> t.hbs}}', '{{!', '{{~', '~}}', '\\'];
  const blocks = ['#if ', '#each ', '#with ', '#unless ', 'if', 'each', 'with', 'unless', '{{/if}}', '{{/each}}'];
  const names = ['role', 'list', 'map.a', 'none', 'gone.x', '../', 'this', '@index', '@root', 'lookup ', '[', ']'];
  const others = [' ', '\n', '(', ')', '"', '|', 'as |a b|', '0', '=', '.'];

  it('is rendered, or refused with the name of its file', async () => {
    await fc.assert(
      fc.property(piecesOf(...tags, ...blocks, ...names, ...others), fc.boolean(), (words, strict) => {
        try {
          const text = compileTemplates({ 't.hbs': words.join('') }).render('t.hbs', variables, { strict });
          expect(typeof text).toBe('string');
        } catch (error) {
          expect(error).toBeInstanceOf(TemplateError);
          expect((error as Error).message).toContain('t.hbs');
        }
      }),
      { numRuns: 1000 },
    );
  });
});

describe('an arbitrary render file', () => {
  const keys = [
    'templates: ',
    'commands:',
    'src: ',
    'dest: ',
    'mode: ',
    'files-changed: ',
    'strict: ',
    'a: ',
    '_b: &b ',
  ];
  const values = [
    'a.hbs',
    '/etc/x',
    '"{{ files.a }}"',
    '0640',
    'true',
    '~',
    '*b',
    '!Copy ',
    '!Cmd ',
    '!Condition ',
    '!X ',
  ];
  const others = ['\n', '\n  ', '\n- ', '- ', '{', '}', '[', ']', ', ', ': ', '"', '<<: '];

  it('is read, or refused with its name', async () => {
    await fc.assert(
      fc.property(piecesOf(...keys, ...values, ...others), (words) => {
        try {
          expect(parseRenderFile('t.render.yaml', words.join('')).commands).toBeInstanceOf(Array);
        } catch (error) {
          expect(error).toBeInstanceOf(FileError);
          expect((error as Error).message).toContain('t.render.yaml');
        }
      }),
      { numRuns: 1000 },
    );
  });
});
