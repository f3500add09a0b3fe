/** Of `deploy` and `releases promote`. The scheduler names it when an update has failed for lack of a snapshot. */
export const failedSnapshotOption = '--allow-failed-snapshot';
