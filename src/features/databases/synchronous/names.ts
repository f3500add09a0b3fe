/** Commits wait for the connection with this name. */
export function receiverName(epoch: number): string {
  return `stellwerk_${epoch}`;
}

/** The superuser with which the agents log in. */
export const agentRole = 'stellwerk_agent';

export const receiverPattern = '^stellwerk_([0-9]+)$';
