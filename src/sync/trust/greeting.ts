/** The answer to GET /v1/sync/ticket. */
export interface Greeting {
  readonly cluster: string;
  /** For `?as=NAME` from the host itself: the fingerprint of the key with which this person logs in and signs, if there is only one. */
  readonly signer?: string;
}
