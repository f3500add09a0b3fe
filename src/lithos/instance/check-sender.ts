/** `by` of an exec session that runs a check. No person or token can have this name, because it contains a space. */
export const checkSender = 'readiness check';
