import { describe, expect, it } from 'vitest';
import { parseYamlText, plainYaml } from '../../src/verwalter/configuration/yaml-text.ts';

const read = (text: string): unknown => {
  const yaml = parseYamlText('f.yaml', text);
  return plainYaml(yaml, yaml.root);
};

describe('YAML of the config folder', () => {
  it('has numbers, aliases, merge keys and unpacked lists', () => {
    const text =
      'base: &b { port: 80, on: true }\nweb:\n  <<: *b\n  port: 8080\nsame: *b\nlist:\n- !*Unpack [[1, 2]]\n- 3\n';
    expect(read(text)).toEqual({
      base: { port: 80, on: true },
      web: { port: 8080, on: true },
      same: { port: 80, on: true },
      list: [1, 2, 3],
    });
    expect(read('a: 1\n---\nb: 2\n')).toEqual({ a: 1 });
    expect(read('')).toBeNull();
  });

  it('is rejected with line and reason if invalid', () => {
    expect(() => read('a: 1\nb: *c\n')).toThrow('f.yaml:2: unknown anchor c');
    expect(() => read('a: 1\na: 2\n')).toThrow('f.yaml:2: a: the key is there twice');
    expect(() => read('a: &a [*a]\n')).toThrow('an alias refers to a node');
    expect(() => read('['.repeat(10_000))).toThrow('nested too deeply');
    const row = (name: string, item: string): string => `${name}: &${name} [${Array(200).fill(item).join(', ')}]\n`;
    expect(() => read(row('a', 'x') + row('b', '*a') + row('c', '*b'))).toThrow('aliases make this file too large');
  });
});
