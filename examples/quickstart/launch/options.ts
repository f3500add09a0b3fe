export interface QuickstartOptions {
  readonly check: boolean;
  readonly port: number;
  readonly webPort: number;
  readonly dir: string;
  readonly nginx: boolean;
  /** Where the default ports are in use: take others, and say so. */
  readonly otherPorts: boolean;
}
