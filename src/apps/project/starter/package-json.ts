// The fields of a package.json that the starters read.

type Ranges = Readonly<Record<string, string>>;

export interface PackageJson {
  readonly name: string;
  readonly main: string;
  readonly module: string;
  readonly bin: string | Readonly<Record<string, string>>;
  readonly scripts: Readonly<Record<string, string>>;
  readonly dependencies: Ranges;
  readonly devDependencies: Ranges;
  readonly optionalDependencies: Ranges;
  readonly peerDependencies: Ranges;
  readonly engines: Ranges;
  readonly devEngines: { readonly packageManager?: { readonly name?: string; readonly version?: string } };
  readonly volta: { readonly node?: string };
  readonly packageManager: string;
  readonly workspaces: unknown;
}
