import { globSync } from 'node:fs';
import { join } from 'node:path';
import type { Endpoint } from '../../src/http/endpoint.ts';

const source = join(import.meta.dirname, '../../src');

/** The exports of all source files with this name, each with its file and name. */
export async function exportsOf(fileName: string): Promise<readonly (readonly [string, unknown])[]> {
  const files = globSync(`**/${fileName}`, { cwd: source }).sort();
  const modules = await Promise.all(files.map((file) => import(join(source, file))));
  return modules.flatMap((module, at) =>
    Object.entries(module).map(([name, value]) => [`${files[at]}: ${name}`, value] as const),
  );
}

/** By their names, in the order of their paths. */
export async function declaredEndpoints(): Promise<ReadonlyMap<string, Endpoint>> {
  const contracts = (await exportsOf('contract.ts')).filter(([name]) => /contract$/i.test(name));
  const entries = contracts.flatMap(([, contract]) => Object.entries(contract as Record<string, Endpoint>));
  const order = (name: string) => name.split(' ').reverse().join(' ');
  return new Map(entries.sort(([a], [b]) => (order(a) < order(b) ? -1 : 1)));
}
