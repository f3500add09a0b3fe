/** A schedule that the hosts must apply before the scheduler continues. They report the newest `serial` in effect. */
export interface Mark {
  readonly serial: number;
  readonly since: number;
}
