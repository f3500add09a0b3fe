export const invitePath = '/v1/invite';
export const joinPath = '/v1/join';
