// test/system/dockerfile/dockerfile.test.ts compares the results of whole builds with those of Docker.
import { describe, expect, it } from 'vitest';
import { expand } from '../../../src/vagga/dockerfile/language/expand.ts';
import { planDockerfile } from '../../../src/vagga/dockerfile/language/plan-dockerfile.ts';
import type { Config } from '../../../src/vagga/dockerfile/language/state.ts';
import { DockerfileError, type Plan, type PlanRequest } from '../../../src/vagga/dockerfile/plan.ts';

const images: Readonly<Record<string, Config>> = {
  base: { Env: ['PATH=/bin'], Cmd: ['sh'] },
  tools: {},
  triggers: { OnBuild: ['COPY --from=tools /a /a', 'ENV SEEN=yes'] },
};

function plan(text: string, changes: Partial<PlanRequest> = {}): Promise<Plan> {
  return planDockerfile({
    file: 'Dockerfile',
    text,
    target: null,
    args: new Map(),
    buildPlatform: 'linux/amd64',
    targetPlatform: 'linux/arm/v7',
    async resolveImage(name) {
      const config = images[name];
      if (config === undefined) throw new Error(`no image ${name}`);
      return { id: `id-${name}`, config };
    },
    ...changes,
  });
}

async function actions(text: string, changes: Partial<PlanRequest> = {}): Promise<unknown[]> {
  return (await plan(`FROM base\n${text}`, changes)).stages.flatMap(({ steps }) => steps.map(({ action }) => action));
}

describe('a substitution', () => {
  const variables = new Map(Object.entries({ P: 'a/b.tar.gz', E: '' }));

  // `@` stands for `$`, which the linter takes for a mistaken template.
  it.each([
    ['@P-@{P}-@U-@', 'a/b.tar.gz-a/b.tar.gz--$'],
    ['@{E:-d} @{E-d} @{U-d}', 'd  d'],
    ['@{E:+d} @{E+d} @{U+d}', ' d '],
    ['@{U:-@{E:-"x }"}}', 'x }'],
    ['@{P#*.} @{P##*.} @{P%.*} @{P%%.*}', 'tar.gz gz a/b.tar a/b'],
    ['@{P/./_} @{P//./_} @{P/\\//-} @{P//*/x}', 'a/b_tar.gz a/b_tar_gz a-b.tar.gz x'],
    [`'@P' "@E\\@P\\n" \\@P\\n`, '$P $P\\n $Pn'],
  ])('%s is %j', (text, result) => {
    expect(expand(text.replaceAll('@', '$'), variables, '\\')).toBe(result);
  });
});

describe('the lines of a Dockerfile', () => {
  it.each([
    ['RUN a \\\n# comment\n\n  b\\  \r\nc\r\n', ['a   bc']],
    ['RUN a \\\\\nRUN b', ['a \\\\', 'b']],
    ['RUN a\\\n\\\nb \\', ['ab']],
    ['RUN echo "a <<b c"\nRUN echo $((1 << 2))\nRUN c', ['echo "a <<b c"', 'echo $((1 << 2))', 'c']],
    ['RUN <<A\n# kept\nFROM x \\\nA\nRUN b', ['# kept\nFROM x \\\n', 'b']],
    ['RUN cat << A >f\nx\nA\nRUN b', ['cat << A >f\nx\nA', 'b']],
    ['RUN a <<-A <<"B"\n\tx\n\tA\n\tB\nB', ['a <<-A <<"B"\n\tx\nA\n\tB\nB']],
    ["RUN ['a']", ["['a']"]],
  ])('%j', async (text, commands) => {
    expect(await actions(text)).toMatchObject(commands.map((command) => ({ argv: ['/bin/sh', '-c', command] })));
  });

  it('have their numbers in the steps', async () => {
    const { stages } = await plan('# syntax=docker/dockerfile:1 \n#escape = `\nfrom base\n\nrun a `\n b\nCOPY a b');
    expect(stages[0]?.steps).toMatchObject([
      { place: 'Dockerfile:5', title: 'RUN a b' },
      { place: 'Dockerfile:7', title: 'COPY a b' },
    ]);
  });
});

describe('a plan', () => {
  it('has only the stages that the target needs', async () => {
    const text = 'FROM absent\nRUN --device=x a\nFROM base AS A\nFROM scratch AS b\nCOPY --from=1 x y\nFROM absent';
    expect((await plan(text, { target: 'B' })).stages).toMatchObject([
      { name: 'a', base: { kind: 'image', id: 'id-base', platform: 'linux/arm/v7' } },
      { name: 'b', base: null, steps: [{ action: { from: { kind: 'stage', index: 0 } } }] },
    ]);
  });

  it('asks for all images at once, and for each only once', async () => {
    const asked: string[] = [];
    let release = (): void => {};
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    const text = 'FROM --platform=$BUILDPLATFORM a AS x\nFROM b\nCOPY --from=x . .\nRUN --mount=from=b,dst=/b c';
    await plan(text, {
      async resolveImage(name, platform) {
        if (asked.push(`${name} ${platform}`) === 2) release();
        await released;
        return { id: name, config: {} };
      },
    });
    expect(asked.sort()).toEqual(['a linux/amd64', 'b linux/arm/v7']);
  });

  it('runs the triggers of a base image once', async () => {
    const { stages, config } = await plan('FROM triggers AS a\nFROM a');
    expect(stages).toMatchObject([
      { steps: [{ place: 'Dockerfile:1 (ONBUILD)', action: { from: { name: 'tools' } } }] },
      { steps: [] },
    ]);
    expect(config).toEqual({ Env: [expect.stringMatching(/^PATH=/), 'SEEN=yes'] });
  });

  it('passes only declared arguments and proxies to a command', async () => {
    const args = new Map(Object.entries({ A: '1', B: '2', no_proxy: 'x' }));
    const [run] = await actions('ARG A TARGETVARIANT C\nRUN a', { args });
    const env = { NO_PROXY: 'x', no_proxy: 'x', PATH: '/bin', A: '1', TARGETVARIANT: 'v7' };
    expect(run).toMatchObject({ env: Object.entries(env) });
  });

  it('has the defaults of mounts', async () => {
    const mounts = ['target=src', 'type=cache,dst=/c/', 'type=secret,id=a/b', 'type=secret,id=t,env=T,required'];
    const [, run] = await actions(`WORKDIR /w\nRUN ${mounts.map((each) => `--mount=${each}`).join(' ')} a`);
    expect(run).toMatchObject({
      mounts: [
        { kind: 'bind', target: '/w/src', from: { kind: 'context' }, source: '/', isWritable: false },
        { kind: 'cache', target: '/c', id: '/c', sharing: 'shared', isWritable: true, from: null, mode: 0o755 },
        { kind: 'secret', target: '/run/secrets/b', variable: null, isRequired: false, mode: 0o400 },
        { kind: 'secret', target: null, variable: 'T', isRequired: true },
      ],
    });
  });

  it('warns of an optional SSH mount', async () => {
    const { warnings } = await plan('FROM base\nRUN --mount=type=ssh a');
    expect(warnings).toEqual([expect.stringMatching(/^Dockerfile:2: the step runs without an SSH agent/)]);
  });
});

describe('a refusal names file and line', () => {
  it.each([
    ['', '1: the file has no FROM'],
    ['RUN a\nFROM base', '1: only ARG may precede'],
    ['# escape=x\nFROM base', '1: escape must be'],
    ['# escape=`\n# escape=`\nFROM base', '2: the directive escape is given twice'],
    ['# syntax=example/other\nFROM base', '1: the frontend example/other is not supported'],
    ['\nFROM absent', '2: no image absent'],
    ['FROM $NAME', '1: $NAME is empty'],
    ['FROM ./layout', '1: ./layout is neither a stage nor an image'],
    ['FROM base AS 1a', '1: 1a is not a valid name'],
    ['FROM --platform=windows/amd64 base', '1: --platform=windows/amd64 is not a Linux platform'],
  ])('%j', async (text, message) => {
    await expect(plan(text)).rejects.toThrow(`Dockerfile:${message}`);
  });

  it.each([
    ['INSTALL a', 'unknown instruction INSTALL'],
    ['WORKDIR', 'WORKDIR needs an argument'],
    ['ENV A=a b', 'b has no value'],
    ['ENV A="b', 'a closing " is missing'],
    [`ENV A=\${B:1}`, 'is not a valid substitution'],
    [`ENV A="\${B:?set it}"`, 'B: set it'],
    ['CMD [1]', 'only strings'],
    ['SHELL bash -c', 'expects a JSON array'],
    ['EXPOSE 70000', 'is not a port'],
    ['STOPSIGNAL SIGNONE', 'is not a signal'],
    ['HEALTHCHECK --interval=5 CMD a', 'is not a duration'],
    ['ONBUILD FROM base', 'FROM cannot follow ONBUILD'],
    ['RUN <<EOF\na', 'add a line with only EOF'],
    ['RUN --security=insecure a', 'is not supported'],
    ['RUN --device=gpu a', 'is not supported'],
    ['RUN --mount=type=ssh,required a', 'is not supported'],
    ['RUN --mount=type=cache a', 'needs a target'],
    ['RUN --mount=target=/a,uid=1 a', 'type bind has no option uid'],
    ['COPY a', 'needs a source and a destination'],
    ['COPY --form=a a b', 'COPY has no flag --form; it has --chown'],
    ['COPY --chmod=999 a b', 'is not a mode'],
    ['COPY --from=$A a b', 'cannot contain a variable'],
    ['COPY --from=0 a b', 'must be defined before'],
    ['COPY https://example.com/a b', 'use ADD'],
    ['ADD https://example.com/a.git#main b', 'a git repository as a source is not supported'],
    ['ADD git@example.com:a/b b', 'a git repository as a source is not supported'],
    ['ADD --checksum=sha256:00 a b', '--checksum needs exactly one source'],
  ])('%j', async (text, message) => {
    const error = await actions(text).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(DockerfileError);
    expect(String(error)).toContain('Dockerfile:2: ');
    expect(String(error)).toContain(message);
  });

  it('lists the stages for an unknown target', async () => {
    await expect(plan('FROM base AS a', { target: 'b' })).rejects.toThrow('no stage is named b; the stages are a');
  });
});
