import type { VariablesView } from '../../../src/apps/model/api.ts';
import type { Release } from '../../../src/apps/model/release.ts';
import { factsOf } from '../../../src/features/databases/engines.ts';

/** Those of the system, and those in which the official images of languages describe themselves. */
const usual =
  /^(?:PATH|HOME|LANG|LANGUAGE|LC_\w+|TERM|PORT|GPG_KEYS?|GO(?:PATH|TOOLCHAIN)|(?:JAVA|GEM|CARGO|RUSTUP)_HOME|PHPIZE_DEPS|(?:NODE|YARN|PYTHON|RUBY|GOLANG|JAVA|RUST|PHP|NGINX|NJS|DOTNET|GOSU)_(?:VERSION|SHA256|DOWNLOAD_\w+|(?:ASC_)?URL|\w*FLAGS|INI_DIR))$/;

/** A release does not record who has set a variable. So its name decides, and whether only databases get it. */
export function isOfSystem({ name, programs }: VariablesView['variables'][number], release: Release | null): boolean {
  return usual.test(name) || programs.every((program) => factsOf(release?.processes[program]) !== null);
}
