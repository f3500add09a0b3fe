import { aligned } from '../../terminal/table.ts';
import { countMoves, type Move, type MoveCounts } from './diff.ts';

/** Formats moves as a terminal table, one per line. Returns '' if there are none. */
export function moveTable(moves: readonly Move[], indent = ''): string {
  const rows = moves.map((move) => [
    move.kind,
    move.daemon === null ? move.role : `${move.role}/${move.daemon}`,
    move.fromNode === undefined ? move.node : `${move.fromNode} → ${move.node}`,
    move.daemon === null ? '' : `${move.before} → ${move.after}`,
    move.why ?? '',
  ]);
  return aligned(rows)
    .map((line) => `${indent}${line}\n`)
    .join('');
}

export function countsText(counts: MoveCounts): string {
  const parts = (['started', 'stopped', 'moved', 'changed'] as const)
    .filter((kind) => counts[kind] > 0)
    .map((kind) => `${counts[kind]} ${kind}`);
  return parts.length === 0 ? 'nothing moves' : parts.join(', ');
}

export function movesSummary(moves: readonly Move[]): string {
  return countsText(countMoves(moves));
}
