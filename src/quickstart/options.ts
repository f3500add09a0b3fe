export interface QuickstartOptions {
  readonly check: boolean;
  readonly port: number;
  readonly webPort: number;
  readonly dir: string;
  readonly nginx: boolean;
  /** If the default ports are in use, choose others and report them. */
  readonly otherPorts: boolean;
}
