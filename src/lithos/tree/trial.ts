/** The sandbox in which `stellwerk doctor` tries a container. */
export const trialSandbox = 'stellwerk-doctor';
