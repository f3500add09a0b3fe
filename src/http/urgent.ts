/**
 * A peer adds this query parameter to a read that must not wait for the share of readers. On an overloaded host, that
 * wait is longer than the time limits of peers.
 */
export const urgentParameter = 'urgent';
