import { describe, expect, it } from 'vitest';
import { rust } from '../../../../src/apps/project/starter/rust.ts';
import { recipesOf } from './recipes.ts';

const { recipe, gap } = recipesOf(rust);
const manifest = (name: string, more = ''): string => `[package]\nname = "${name}" # the name\n${more}`;
const crate = (more = '') => ({ 'Cargo.toml': manifest('shop', more), 'src/main.rs': '' });

describe('Rust', () => {
  it('builds with the lock file, and keeps the files that the program reads', () => {
    const { dockerfile, command, ignore, said } = recipe({ ...crate(), 'Cargo.lock': '' });
    expect(dockerfile).toMatch(/touch.*cargo install --locked --path \. .*FROM debian.*COPY --chown=app:app \. \./s);
    expect([command, ignore, said]).toEqual(['/app/bin/shop', ['target'], '']);
    expect(recipe(crate()).said).toContain('cargo generate-lockfile');
  });

  it.each([
    ['0.3.12', true],
    ['0.3.19', false],
  ])('with socket2 %s advises an update of the lock file: %s', (version, isAdvised) => {
    const lock = `[[package]]\nname = "socket2"\nversion = "${version}"`;
    expect(recipe({ ...crate(), 'Cargo.lock': lock }).said.includes('cargo update')).toBe(isAdvised);
  });

  it.each([
    [{ 'rust-toolchain.toml': '[toolchain]\nchannel = "1.85.0"' }, /rust:1\.85\.0 .*\n.*=\$RUST_VERSION/],
    [{ 'rust-toolchain': 'nightly-2025-01-01\n' }, /rust:1 .*\n.*install nightly-2025-01-01 /],
    [{ 'rust-toolchain': '1.59.0' }, /rust:1 .*\n.*install 1\.59\.0 /],
    [{ '.tool-versions': 'rust 1.88.0' }, /rust:1\.88\.0 /],
    [crate('rust-version = "1.56"'), /rust:1 .*\nENV/],
  ])('takes its toolchain from %j', (files, lines) => {
    expect(recipe({ ...crate(), ...files }).dockerfile).toMatch(lines);
  });

  it.each([
    [{ ...crate('default-run = "b"'), 'src/bin/b.rs': '' }, 'b'],
    [{ ...crate(), 'src/bin/b.rs': '' }, 'shop'],
    [crate('[[bin]]\nname = "shopd"\npath = "./src/main.rs"'), 'shopd'],
    [{ 'Cargo.toml': manifest('shop'), 'src/bin/a.rs': '', 'src/bin/server/main.rs': '' }, 'server'],
  ])('starts for %j the program %s', (project, name) => {
    expect(recipe(project).command).toBe(`/app/bin/${name}`);
  });

  it.each([
    [{ 'Cargo.toml': manifest('shop'), 'src/bin/a.rs': '', 'src/bin/b.rs': '' }, /a, b\..*run: a/],
    [{ 'Cargo.toml': manifest('shop'), 'src/lib.rs': '' }, /no program/],
    [{ ...crate(), Procfile: 'web: cargo run --release' }, /such as "shop"/],
    [{ ...crate('[dependencies]\nsqlx = "0.8"'), 'src/db.rs': 'sqlx::query!("")' }, /src\/db.rs.*cargo sqlx prepare/],
    [{ ...crate(''), 'index.html': '<link data-trunk rel="rust">' }, /trunk build/],
    [crate('[package.metadata.leptos]'), /cargo leptos build/],
  ])('says what %j lacks', (project, message) => {
    expect(gap(project)).toMatch(message);
  });

  it.each([
    [
      { 'Cargo.lock': '[[package]]\nname = "shop"\ndependencies = [\n "pq-sys 0.7",\n]\n[[package]]\nname = "pq-sys"' },
      /FROM debian.*libpq5/s,
    ],
    [crate('[dependencies]\ndiesel = { version = "2", features = ["postgres"] }'), /FROM debian.*libpq5/s],
    [crate('[build-dependencies.tonic-build]\nversion = "1"'), /protobuf-compiler.*FROM debian/s],
  ])('installs the libraries of %j', (files, lines) => {
    expect(recipe({ ...crate(), ...files }).dockerfile).toMatch(lines);
  });

  it('gives Rocket its address and its port', () => {
    const { dockerfile, command } = recipe(crate('[dependencies]\nrocket = "0.5"'));
    expect(dockerfile).toContain('ROCKET_ADDRESS=0.0.0.0');
    expect(command).toBe('env ROCKET_PORT=$PORT shop');
  });

  it('keeps the path that a Procfile for Heroku names', () => {
    expect(recipe({ ...crate(), Procfile: 'web: ./target/release/shop' }).dockerfile).toContain(
      '/app/bin target/release',
    );
  });

  it.each(['TcpListener::bind("127.0.0.1:3000")', 'SocketAddr::new(Ipv4Addr::new(127, 0, 0, 1).into(), port)'])(
    'is told where it listens on the loopback address: %s',
    (line) => {
      expect(recipe({ ...crate(), 'src/main.rs': `\n${line}` }).said).toContain('src/main.rs:2');
    },
  );
});

describe('a Cargo workspace', () => {
  const workspace = {
    'Cargo.toml': '[workspace]\nmembers = [\n  "crates/*", # all\n  "xtask",\n]\nexclude = ["crates/old"]',
    'Cargo.lock': '',
    'crates/api/Cargo.toml': manifest('api'),
    'crates/api/src/main.rs': '',
    'crates/old/Cargo.toml': manifest('old'),
    'crates/old/src/main.rs': '',
    'crates/words/Cargo.toml': manifest('words'),
    'xtask/Cargo.toml': manifest('xtask'),
    'xtask/src/main.rs': '',
  };
  const two = { ...workspace, 'crates/words/src/main.rs': '' };

  it('builds a member with the lock file of the root', () => {
    const { context, dockerfile, ignore } = recipe(two, 'crates/api');
    expect([context, ignore]).toEqual(['../..', ['target', 'crates/api/target']]);
    expect(dockerfile).toMatch(/--locked --path crates\/api .*WORKDIR \/app\/crates\/api/s);
    expect(recipe(two, 'crates/old').context).toBeUndefined();
  });

  it('builds its only app at the root, and names several', () => {
    expect(recipe(workspace).command).toBe('/app/bin/api');
    expect(gap(two)).toMatch(/cd crates\/api .*cd crates\/words /s);
  });

  it('builds the members that its commands name', () => {
    const built = (Procfile: string) => recipe({ ...two, Procfile }).dockerfile.match(/(?<=--path )\S+/g);
    expect(built('web: words')).toEqual(['crates/words']);
    expect(built('web: api\nrelease: words')).toEqual(['crates/api', 'crates/words']);
  });

  it('installs no libraries for other members', () => {
    const lock = '[[package]]\nname = "words"\ndependencies = ["pq-sys"]';
    const needs = (folder: string) => recipe({ ...two, 'Cargo.lock': lock }, folder).dockerfile.includes('libpq5');
    expect([needs('crates/api'), needs('crates/words')]).toEqual([false, true]);
  });

  it('begins above the workspace if a dependency lies there', () => {
    const project = {
      'apps/Cargo.toml': '[workspace]\nmembers = ["a"]',
      'apps/Cargo.lock': '',
      'apps/a/Cargo.toml': manifest('a', '[dependencies]\nb = { path = "../../b" }'),
      'apps/a/src/main.rs': '',
    };
    const { context, dockerfile } = recipe(project, 'apps/a');
    expect([context, /--locked --path (\S+)/.exec(dockerfile)?.[1]]).toEqual(['../..', 'apps/a']);
  });

  it('is not needed for a dependency on a neighbour', () => {
    const project = { 'a/Cargo.toml': manifest('a', '[dependencies]\nb = { path = "../b" }'), 'a/src/main.rs': '' };
    expect(recipe({ ...project, 'a/Cargo.lock': '' }, 'a')).toMatchObject({
      context: '..',
      dockerfile: expect.stringContaining('--locked --path a '),
    });
  });
});
