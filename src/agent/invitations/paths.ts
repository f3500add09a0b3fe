export const invitePath = '/v1/invite';
export const joinPath = '/v1/join';
export const callBackPath = '/v1/peer/call-back';
