// The software bill of materials of a release, in CycloneDX 1.6. It lists what the packages contain, without build tools.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { bundledPackages, npmPackage, staticLibraries } from '../package/licences.mjs';
import { bundledNodeVersion } from '../package/node.mjs';
import { sourceDate } from '../package/source-date.mjs';
import { root } from '../run.mjs';
import { outputOf } from './output.mjs';
import { uwsPin } from './uws.mjs';

/**
 * @typedef {object} Part
 * @property {string} name
 * @property {string} version
 * @property {string} licence
 * @property {string} purl
 * @property {string} [description]
 * @property {string} [integrity] of the npm archive
 * @typedef {{ product: Part, parts: readonly Part[], seconds: number }} Facts
 */

/** @type {(path: string) => string} */
const read = (path) => readFileSync(join(root, path), 'latin1');
/** @type {(name: string) => any} */
const schema = (name) =>
  JSON.parse(read(`node_modules/@cyclonedx/cyclonedx-library/res/schema/${name}.SNAPSHOT.schema.json`));

/** @type {(name: string, version: string, licence: string, description: string) => Part} */
function generic(name, version, licence, description) {
  return { name, version, licence, description, purl: `pkg:generic/${name}@${version}` };
}

/**
 * Needs a built checkout.
 * @type {(libraries?: readonly Part[]) => Facts}
 */
export function sbomFacts(libraries = systemParts()) {
  const { name, version, license, description } = JSON.parse(read('package.json'));
  const lua = versionIn('dist/lua.wasm', /Lua (\d\.\d+(?:\.\d+)?)/);
  const libffi = versionIn('node_modules/ffi-napi/deps/libffi/configure.ac', /AC_INIT\(\[libffi\], \[(.+?)\]/);
  const parts = [
    generic(
      'node',
      bundledNodeVersion(),
      'MIT',
      'bin/node, with the libraries that it contains; not in the npm package',
    ),
    {
      ...generic('uWebSockets.js', uwsPin.tag.slice(1), 'Apache-2.0', 'prebuilds/linux-*/uws_*.node'),
      purl: `pkg:github/unetworking/uwebsockets.js@${uwsPin.commit}`,
    },
    generic('lua', lua, 'MIT', 'dist/lua.wasm, from wasmoon'),
    generic('libffi', libffi, 'MIT', 'in prebuilds/linux-*/ffi-napi.node'),
    ...libraries,
    ...npmParts(),
  ];
  return { product: generic(name, version, license, description), parts, seconds: sourceDate() };
}

/** @type {(path: string, pattern: RegExp) => string} */
function versionIn(path, pattern) {
  const [, version] = pattern.exec(read(path)) ?? [];
  if (version === undefined) throw new Error(`${path} does not match ${pattern}; update scripts/release/sbom.mjs`);
  return version;
}

/** @returns {Part[]} */
function npmParts() {
  const { packages } = JSON.parse(read('package-lock.json'));
  return [...bundledPackages()].sort().map((folder) => {
    const { name, version, licence } = npmPackage(folder);
    const { integrity } = packages[`node_modules/${folder}`];
    return { name, version, licence, integrity, purl: `pkg:npm/${name.replace('@', '%40')}@${version}` };
  });
}

/** @returns {Part[]} the libraries of the compiler and of the cross compiler, whose versions differ */
function systemParts() {
  const [, distribution] = /^ID="?(\w+)/m.exec(readFileSync('/etc/os-release', 'utf8'));
  const installed = outputOf('dpkg-query', ['--show'])
    .split('\n')
    .map((line) => line.split(/(?::\w+)?\t/));
  return staticLibraries().flatMap(({ name: library, licence }) =>
    installed
      .filter(([name]) => name.replace(/-(amd64|arm64)-cross$/, '') === library)
      .map(([name, version]) => ({
        ...generic(name, version, licence, 'linked into the static programs in prebuilds/'),
        purl: `pkg:deb/${distribution}/${encodeURIComponent(name)}@${encodeURIComponent(version)}`,
      })),
  );
}

/** @param {Facts} facts */
export function billOfMaterials({ product, parts, seconds }) {
  // npm may install one version in several folders.
  const unique = new Map(parts.map((part) => [part.purl, part]));
  const content = {
    metadata: { timestamp: new Date(seconds * 1000).toISOString(), component: componentOf(product, 'application') },
    components: [...unique.values()].map((part) => componentOf(part, 'library')),
    dependencies: [{ ref: product.purl, dependsOn: [...unique.keys()] }],
  };
  return { bomFormat: 'CycloneDX', specVersion: '1.6', serialNumber: serialOf(content), version: 1, ...content };
}

/**
 * A UUID of version 8 (RFC 9562) from the content, so that the same build gives the same file.
 * @type {(content: object) => string}
 */
function serialOf(content) {
  const digest = createHash('sha256').update(JSON.stringify(content)).digest('hex');
  return digest.replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, 'urn:uuid:$1-$2-8$3-8$4-$5');
}

/**
 * @param {Part} part
 * @param {string} type
 */
function componentOf({ name, version, licence, purl, description, integrity }, type) {
  const [, sha512] = /^sha512-(.+)/.exec(integrity ?? '') ?? [];
  return {
    ...{ type, 'bom-ref': purl, name, version, description, purl },
    licenses: [licenceOf(licence)],
    hashes: sha512 && [{ alg: 'SHA-512', content: Buffer.from(sha512, 'base64').toString('hex') }],
  };
}

/**
 * Old npm packages name no SPDX identifier.
 * @param {string} text
 */
function licenceOf(text) {
  if (/ (AND|OR|WITH) /.test(text)) return { expression: text };
  return { license: schema('spdx').enum.includes(text) ? { id: text } : { name: text } };
}

/**
 * Throws unless the official schema accepts the document.
 * @type {(sbom: object) => Promise<void>}
 */
export async function validateSbom(sbom) {
  const [{ Ajv }, { default: addFormats }] = await Promise.all([import('ajv'), import('ajv-formats')]);
  // ajv-formats lacks these two, and the document has no field with them.
  const ajv = addFormats(new Ajv({ strict: false, formats: { 'iri-reference': true, 'idn-email': true } }));
  for (const name of ['spdx', 'jsf-0.82'])
    ajv.addSchema(schema(name), `http://cyclonedx.org/schema/${name}.SNAPSHOT.schema.json`);
  if (!ajv.validate(schema('bom-1.6'), JSON.parse(JSON.stringify(sbom))))
    throw new Error(`the bill of materials is not valid: ${ajv.errorsText()}; correct scripts/release/sbom.mjs`);
}
