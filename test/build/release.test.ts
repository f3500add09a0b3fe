import { describe, expect, it } from 'vitest';
import { billOfMaterials, sbomFacts, validateSbom } from '../../scripts/release/sbom.mjs';
import { releaseNotes, tagProblems } from '../../scripts/release/tag.mjs';

describe('the bill of materials', () => {
  // Without the libraries of the system, which only dpkg can name.
  const facts = sbomFacts([]);
  const sbom = billOfMaterials(facts);

  it('lists what is bundled, under its published name, and no build tool', () => {
    const names = sbom.components.map(({ name }) => name);
    expect(names).toEqual(expect.arrayContaining(['node', 'uWebSockets.js', 'lua', 'preact', '@2060.io/ffi-napi']));
    expect(names).toEqual(expect.arrayContaining(['yaml', 'undici', 'nodemailer', 'graphql', 'handlebars', 'ws']));
    expect(names.filter((name) => /^(vitest|esbuild|typescript)$/.test(name))).toEqual([]);
  });

  it('passes the official schema, which refuses a short hash', async () => {
    await expect(validateSbom(sbom)).resolves.toBeUndefined();
    const wrong = billOfMaterials({ ...facts, parts: [{ ...facts.product, integrity: 'sha512-AAAA' }] });
    await expect(validateSbom(wrong)).rejects.toThrow('components/0/hashes');
  });
});

describe('a tag', () => {
  const changelog = '# Changelog\n\n## 1.3.0 (unreleased)\n\n## 1.2.0\n\n### New\n\nText\n\n## 1.1.0\n\nOld\n';
  const checkout = { version: '1.2.0', changelog, tagsOfCommit: ['v1.2.0'], isChanged: false };

  it('is released with its section of the changelog', () => {
    expect([tagProblems('v1.2.0', checkout), releaseNotes(changelog, '1.2.0')]).toEqual([[], '### New\n\nText']);
  });

  it('must fit the version, the commit and the changelog', () => {
    expect(tagProblems('v1.4.0', { ...checkout, version: '1.3.0', isChanged: true }).join('\n')).toMatch(
      /must be v1\.3\.0\n.*does not have the tag.*\n.*has changes.*\n.*exactly "## 1\.3\.0"/,
    );
  });
});
