import { hostname } from 'node:os';

export function shortHostname(): string {
  return hostname().split('.')[0] ?? 'localhost';
}
