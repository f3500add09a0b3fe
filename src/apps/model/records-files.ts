// The files of the shared records in the agent's state folder. Backups read them too.

export const recordsFileName = 'records.json';
/** Entries that no cluster key of this host verifies. Each start tries them again. */
export const unverifiedFileName = 'records-unverified.json';
/** The kind of the records of long operations. */
export const operationsKind = 'operations';
