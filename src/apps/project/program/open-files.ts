// The limit of open files of a container.
import type { ProgramDraft } from './input.ts';

/** Each connection takes one, so the 1 024 of lithos are too few for a server. */
const usualOpenFiles = 16_384;
/** Elasticsearch and OpenSearch refuse to start with less. */
const searchOpenFiles = 65_536;

/** Where they are in the images of their makers, of Bitnami and of SonarQube. */
const searchPrograms = ['/usr/share', '/opt', '/opt/bitnami', '/opt/sonarqube'].flatMap((folder) =>
  ['elasticsearch', 'opensearch'].map((name) => `${folder}/${name}/bin`),
);

export function openFilesOf({ own, declared, tree }: ProgramDraft): number {
  if (own.filenoLimit !== null) return own.filenoLimit;
  const isSearchServer = searchPrograms.some((folder) => tree.find(folder) !== undefined);
  // `nofile` overrides the value.
  return isSearchServer && !declared.keys.ulimits?.has('nofile') ? searchOpenFiles : usualOpenFiles;
}
