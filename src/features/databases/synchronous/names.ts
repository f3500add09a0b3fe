/** Commits wait for the connection with this name. */
export function receiverName(epoch: number): string {
  return `stellwerk_${epoch}`;
}

export const receiverPattern = '^stellwerk_([0-9]+)$';
