// Every format that Stellwerk stores, with its present number. A format above 1 has its migration in this folder.

/** `what` begins a sentence. */
export const formats = {
  admissions: { number: 1, what: 'the list of connections to protected apps' },
  'alert-deliveries': { number: 1, what: 'the list of sent notifications' },
  'apps-state': { number: 2, what: 'the state of the apps' },
  archive: { number: 1, what: 'the archive of metrics' },
  'backup-log': { number: 1, what: 'the saved log of a database' },
  'backup-receipt': { number: 1, what: 'the receipt of a backup' },
  build: { number: 1, what: 'the record of a build' },
  clusters: { number: 1, what: 'the list of clusters' },
  doors: { number: 1, what: 'the table of doors' },
  events: { number: 1, what: 'the timeline' },
  floating: { number: 1, what: 'the table of floating addresses' },
  history: { number: 2, what: 'the history of metrics' },
  'host-backup': { number: 1, what: 'the backup of a host' },
  instance: { number: 1, what: 'the definition of a container' },
  'knot-status': { number: 1, what: 'the status of a container' },
  'log-positions': { number: 1, what: 'the list of positions of a log drain' },
  machine: { number: 1, what: 'the record of the machine' },
  'received-log': { number: 1, what: 'the received log of a database' },
  pool: { number: 1, what: 'the description of the pool' },
  records: { number: 1, what: 'the list of shared records' },
  recording: { number: 1, what: 'the recording of the scheduler' },
  release: { number: 2, what: 'the release' },
  setup: { number: 1, what: 'the list of choices of setup' },
  snapshot: { number: 1, what: 'the description of a snapshot' },
  'sync-ledger': { number: 1, what: 'the ledger of images' },
  'tls-nodes': { number: 1, what: 'the list of hosts with TLS' },
  'tree-journal': { number: 1, what: 'the journal of the tree' },
  'vagga-index': { number: 1, what: 'the index of a container' },
  'vagga-lock': { number: 1, what: 'the lock of a project' },
  'volume-notes': { number: 1, what: 'the list of notes about a volume' },
  'volume-plan': { number: 1, what: 'the plan for the change of a volume' },
  'volume-record': { number: 1, what: 'the record of a volume' },
} as const satisfies Record<string, { readonly number: number; readonly what: string }>;

export type FormatName = keyof typeof formats;

/** Whoever catches it must leave the data as it is. */
export class NewerFormat extends Error {
  readonly code = 'newer-format';
  readonly format: FormatName;

  constructor(format: FormatName, found: number) {
    const { number, what } = formats[format];
    super(
      `${what} has format ${found}, but this version of Stellwerk reads only formats up to ${number}. ` +
        'A newer version has written it; install that version',
    );
    this.format = format;
  }

  /** Adds the file to the message. */
  at(path: string): this {
    this.message = `${path}: ${this.message}`;
    return this;
  }
}

/** Returns the number that stored data names, or 1 if it names none. Throws `NewerFormat`, or an `Error` for damage. */
export function knownFormat(format: FormatName, found: unknown = 1): number {
  if (typeof found !== 'number' || !Number.isInteger(found) || found < 1)
    throw new Error(`the number of its format is ${JSON.stringify(found)}`);
  if (found > formats[format].number) throw new NewerFormat(format, found);
  return found;
}
