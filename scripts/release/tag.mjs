// Decides whether a tag may be released.

/**
 * @param {string} tag
 * @param {{ version: string, changelog: string, tagsOfCommit: readonly string[], isChanged: boolean }} checkout
 * @returns {string[]}
 */
export function tagProblems(tag, { version, changelog, tagsOfCommit, isChanged }) {
  return [
    !/^\d+\.\d+\.\d+$/.test(version) && `package.json has the version ${version}; expected three numbers`,
    tag !== `v${version}` && `package.json has the version ${version}, so the tag must be v${version}`,
    !tagsOfCommit.includes(tag) &&
      `this commit does not have the tag ${tag}. Check out the tagged commit, or tag this one`,
    isChanged && 'the checkout has changes, which "git status" lists. Commit or remove them',
    !changelog.split('\n').includes(`## ${version}`) && `CHANGELOG.md needs a heading that is exactly "## ${version}"`,
  ].filter((problem) => problem !== false);
}

/** @type {(changelog: string, version: string) => string} */
export function releaseNotes(changelog, version) {
  const section = changelog.split(/^## /m).find((text) => text.split(/\s/)[0] === version) ?? '';
  return section.replace(/^.*/, '').trim();
}
