import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { lineOf, logWish } from '../../src/base/log.ts';

describe('CANTAL_LOG', () => {
  it.each([
    [undefined, 'info'],
    ['warn', 'warn'],
    ['OFF', 'silent'],
    ['hyper=trace,cantal=debug', 'debug'],
    ['error,tokio=debug', 'error'],
  ])('%s is the level %s', (word, level) => {
    expect(logWish({ CANTAL_LOG: word }, false)).toMatchObject({ level, problem: null });
  });

  it('that is invalid causes a warning, and info is used', () => {
    const { level, problem } = logWish({ CANTAL_LOG: 'loud', CANTAL_LOG_STYLE: 'pretty' }, false);
    expect(level).toBe('info');
    expect(problem).toMatch(/CANTAL_LOG=loud: not one of error, .*CANTAL_LOG_STYLE=pretty: not one of auto/);
  });
});

describe('CANTAL_LOG_STYLE', () => {
  it('selects colours on a terminal, priorities under journald and plain text elsewhere, unless it is set', () => {
    expect(logWish({}, true).style).toEqual({ kind: 'text', colours: true });
    expect(logWish({}, false).style).toEqual({ kind: 'text', colours: false });
    expect(logWish({ JOURNAL_STREAM: '8:1' }, false).style).toEqual({ kind: 'journal' });
    expect(logWish({ CANTAL_LOG_STYLE: 'never' }, true).style).toEqual({ kind: 'text', colours: false });
    expect(logWish({ CANTAL_LOG_STYLE: 'always' }, false).style).toEqual({ kind: 'text', colours: true });
    expect(logWish({ CANTAL_LOG_STYLE: 'json' }, true).style).toEqual({ kind: 'json' });
  });

  it('removes control characters, and gives each line in the journal its priority', async () => {
    const line = (msg: string) => JSON.stringify({ level: 40, time: '2026-01-01T00:00:00.000Z', msg });
    expect(lineOf({ kind: 'text', colours: false }, line('a\x1b[2J'))).toBe('2026-01-01T00:00:00.000Z WARN  a?[2J\n');
    expect(lineOf({ kind: 'journal' }, line('a\nb'))).toBe('<4>a\n<4>  b\n');
    await fc.assert(
      fc.property(fc.string({ unit: 'binary' }), (text) => {
        const shown = lineOf({ kind: 'text', colours: false }, line(text));
        expect(shown.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
        expect(shown.endsWith('\n')).toBe(true);
      }),
    );
  });
});
