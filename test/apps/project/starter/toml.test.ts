import { describe, expect, it } from 'vitest';
import { python } from '../../../../src/apps/project/starter/python.ts';
import { rust } from '../../../../src/apps/project/starter/rust.ts';
import { recipesOf } from './recipes.ts';

const ofCargo = (manifest: string) => recipesOf(rust).recipe({ 'Cargo.toml': manifest, 'src/main.rs': '' });
const ofFlask = (files: Record<string, string>) =>
  recipesOf(python).recipe({ 'app.py': 'from flask import Flask\napp = Flask(__name__)', ...files }).dockerfile;

describe('a Cargo.toml', () => {
  it.each([
    'package.name = "shop"',
    'package = { name = "shop" }',
    '[ package ]\n"name" = """shop"""',
    '[package]\ndescription = """\n[[bin]]\nname = "other"\n"""\nname = "shop"',
  ])('may be written as %j', (manifest) => {
    expect(ofCargo(manifest).command).toBe('/app/bin/shop');
  });

  it.each([
    ['[dependencies]\n  rusqlite = "0.32"', true],
    ['[dependencies]\ndb = { package = "rusqlite", version = "0.32" }', true],
    ["[target.'cfg(unix)'.dependencies.diesel]\nfeatures = ['sqlite']", true],
    ['[dev-dependencies]\nrusqlite = "0.32"', false],
  ])('with %j needs SQLite at run time: %s', (more, isNeeded) => {
    expect(ofCargo(`[package]\nname = "shop"\n${more}`).dockerfile.includes('libsqlite3-0')).toBe(isNeeded);
  });

  it('is refused with the place of a mistake, and without its text', () => {
    expect(() => ofCargo('[package]\nname = "shop"\nregistry = https://anna:secret@example.com')).toThrow(
      /^Cargo\.toml:3:12: [^\n@]+$/,
    );
  });
});

describe('a pyproject.toml', () => {
  const project = '[project]\ndependencies = ["flask"]\n';

  it.each([
    '[tool.uv]\ndev-dependencies = ["gunicorn"]',
    '[[tool.mypy.overrides]]\nmodule = "gunicorn.*"',
    'optional-dependencies.production = ["gunicorn"]',
  ])('with %j does not bring the server', (more) => {
    expect(ofFlask({ 'pyproject.toml': project + more })).toContain('pip install gunicorn');
  });

  it('has no local package because another tool has a key "path"', () => {
    const dockerfile = ofFlask({ 'pyproject.toml': `${project}[tool.hatch.version]\npath = "shop/about.py"` });
    expect(dockerfile.split('COPY --chown')[0]).toContain('-r pyproject.toml');
  });

  it.each([
    ['psycopg = { version = "^3", extras = ["binary"] }', 'libpq5', false],
    ['psycopg = "^3"', 'libpq5', true],
    ['[tool.poetry.dependencies.psycopg2]\nversion = "^2"', 'libpq-dev', true],
    ['shop = {git="https://example.com/shop"}', ' git', true],
  ])('with the dependency %j of Poetry installs %s: %s', (dependency, name, isInstalled) => {
    const dockerfile = ofFlask({ 'pyproject.toml': `[tool.poetry.dependencies]\nflask = "*"\n${dependency}` });
    expect(dockerfile.includes(name)).toBe(isInstalled);
  });
});

it.each(['tools.python = "3.13"', '[tools]\npython = ["3.13", "3.11"]', '[tools]\npython = { version = "3.13" }'])(
  'a mise.toml may set a version as %j',
  (text) => {
    expect(ofFlask({ 'requirements.txt': 'flask', 'mise.toml': text })).toContain('FROM python:3.13-slim');
  },
);
