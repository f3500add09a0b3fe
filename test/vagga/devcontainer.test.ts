import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseDevcontainer } from '../../src/vagga/config/devcontainer.ts';

const read = (text: string) => parseDevcontainer('d.json', text);

describe('a devcontainer.json', () => {
  it('provides the image and variables, and may have comments and trailing commas', () => {
    const text = `// made by an editor
{
  "image": "ghcr.io/team/base:1", /* pinned elsewhere */
  "containerEnv": { "A": "1 // no comment", "B": "", },
}`;
    expect(read(text)).toEqual({
      kind: 'read',
      file: 'd.json',
      image: 'ghcr.io/team/base:1',
      containerEnv: new Map([
        ['A', '1 // no comment'],
        ['B', ''],
      ]),
      warnings: [],
    });
  });

  it('reports ignored keys', () => {
    const text = JSON.stringify({ image: 'a', containerEnv: { H: `$\{localEnv:HOME}` }, postCreateCommand: 'make' });
    expect(read(text)).toMatchObject({
      containerEnv: new Map(),
      warnings: [
        `d.json: containerEnv.H is left out: $\{…} is not replaced here`,
        'd.json: not done here: postCreateCommand',
      ],
    });
  });

  it.each([
    [
      '{"build": {"dockerfile": "Dockerfile"}}',
      'd.json: build: a Dockerfile is not built here; expected an image, or use the step !Dockerfile',
    ],
    [
      '{"dockerComposeFile": "x", "image": "a"}',
      'd.json: dockerComposeFile: Docker Compose is not supported; expected an image',
    ],
    [
      '{"image": "a", "features": {"x": {}}}',
      'd.json: features: features are not installed here; install their content in steps after !Devcontainer',
    ],
    ['{}', 'd.json: image: expected the name of an image'],
    [
      '{"image": "A B"}',
      'd.json: image "A B": "library/A B" is not a repository: expected lower-case letters, digits, . _ - and /',
    ],
    ['{"image": "a", "containerEnv": {"X": 1}}', 'd.json: containerEnv.X: expected a text'],
    ['[]', 'd.json: expected an object'],
  ])('%s is refused', (text, reason) => expect(read(text)).toEqual({ kind: 'refused', reason }));

  it('is refused with a line number if it is invalid JSON', () => {
    expect(read('{\n  "image": "a"\n  "b": 1\n}')).toMatchObject({ reason: expect.stringMatching(/^d\.json:3:3: /) });
  });

  it('may have an empty list of features', () => {
    expect(read('{"image": "a", "features": {}}').kind).toBe('read');
  });

  it('is parsed or refused with a reason for arbitrary text', async () => {
    const json = fc.json().map((text) => text.replace('{', '{"image": "a",'));
    await fc.assert(
      fc.property(fc.oneof(fc.string(), json), (text) => {
        const given = read(text);
        if (given.kind !== 'read') expect(given.reason).toMatch(/^d\.json:/);
      }),
    );
  });
});
