import { describe, expect, it } from 'vitest';
import { parseJson } from '../../src/base/json.ts';
import { checkRules } from '../../src/cantal/query/rule.ts';
import { parseBody } from '../../src/http/body.ts';
import { parseKnotStatus } from '../../src/lithos/instance/knot-status.ts';
import { journalFile } from '../../src/lithos/tree/stored.ts';

const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);

describe('very deeply nested JSON', () => {
  it('is refused before anything recursive sees it', () => {
    expect(parseJson(nested(200))).toBeInstanceOf(Array);
    expect(() => parseJson(nested(201))).toThrow('nested too deeply; expected at most 200 levels');
    const text = JSON.stringify({ 'a"[': '[{'.repeat(500), b: ['\\', '"', ...Array.from({ length: 500 }, () => [1])] });
    expect(parseJson(text)).toEqual(JSON.parse(text));
  });

  it('is rejected as a request, a status and a journal', () => {
    const body = Buffer.from(`{"rules":{"a":${nested(30_000)}}}`);
    expect(parseBody(body, 'application/json', false)).toEqual({
      kind: 'refused',
      status: 400,
      error: 'the body is not JSON: nested too deeply; expected at most 200 levels',
    });
    expect(parseKnotStatus(nested(30_000))).toBeNull();
    expect(() => journalFile.parse(nested(30_000))).toThrow('nested too deeply');
    expect(checkRules(JSON.parse(nested(100)))).toMatchObject({ kind: 'bad' });
  });
});
