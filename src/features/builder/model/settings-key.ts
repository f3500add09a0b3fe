/** The shared record with the settings. */
export const builderRecord = 'builder/settings';
