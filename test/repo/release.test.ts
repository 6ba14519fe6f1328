import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { createLinter } from 'actionlint'
import { afterAll, beforeEach, describe, expect, it } from 'vitest'
import { parse } from 'yaml'

const path = '.github/workflows/release.yml'
const text = readFileSync(path, 'utf8')
const { jobs } = parse(text) as {
  readonly jobs: Record<string, { readonly steps?: readonly { name?: string; run?: string }[] }>
}
const scripts = new Map(
  Object.values(jobs).flatMap(({ steps = [] }) =>
    steps.flatMap(({ name, run }) => (run ? [[name, run]] : [])),
  ),
)

const parent = mkdtempSync(join(tmpdir(), 'runbook-release-'))
let folder = ''
beforeEach(() => {
  folder = mkdtempSync(join(parent, 'job-'))
  // No test reaches a registry or a forge.
  for (const program of ['npm', 'gh', 'curl', 'codesign']) fakeProgram(`bin/${program}`)
  write('calls', '')
})
afterAll(() => rmSync(parent, { recursive: true }))

function write(name: string, content: string, mode = 0o755): void {
  mkdirSync(dirname(join(folder, name)), { recursive: true })
  writeFileSync(join(folder, name), content, { mode })
}
const read = (name: string): string => readFileSync(join(folder, name), 'utf8')

function fakeProgram(name: string, body = '', mode?: number): void {
  write(name, `#!/bin/sh\necho "\${0##*/} $*" >>'${folder}/calls'\n${body}\n`, mode)
}

const tried = new Set<string>()

/** Runs a step's script as GitHub does for `shell: bash`. */
function runStep(name: string, tag = 'v1.2.3'): { status: number | null; stdout: string } {
  tried.add(name)
  const env = {
    PATH: `${folder}/bin:${process.env['PATH'] ?? ''}`,
    GITHUB_REF_NAME: tag,
    GITHUB_SHA: '0123456789abcdef0123456789abcdef01234567',
    GITHUB_SERVER_URL: 'https://forge.invalid',
    GITHUB_REPOSITORY: 'owner/name',
    EXECUTABLE: 'release/runbook-linux-x64',
  }
  const argv = ['--noprofile', '--norc', '-eo', 'pipefail', '-c', scripts.get(name) ?? 'exit 127']
  return spawnSync('bash', argv, { cwd: folder, env, encoding: 'utf8' })
}

describe('the release workflow', () => {
  it('passes actionlint', async () => {
    const messages = (await createLinter())(text, path).map(({ message }) => message)
    // The build of actionlint on npm is older than these two names.
    const newerNames = /^(label "ubuntu-24\.04-arm" is unknown|unknown permission scope "attestations")/
    expect(messages.filter(message => !newerNames.test(message))).toEqual([])
  })

  it('refuses a tag that is not the version of the package', () => {
    write('package.json', '{"version":"1.2.3"}')
    expect(runStep('Check the tag').status).toBe(0)
    expect(runStep('Check the tag', 'v1.2.4')).toMatchObject({
      status: 1,
      stdout: expect.stringMatching(/1\.2\.4.*1\.2\.3/) as string,
    })
  })

  it("takes the notes from the version's section of the changelog, which must exist", () => {
    write(
      'CHANGELOG.md',
      '# Changelog\n\n## 1.2.30\n\nlater\n\n## 1.2.3 (a date)\n\n- new\n\n## 1.2.2\n\nold\n',
    )
    expect(runStep('Write the release notes').status).toBe(0)
    expect(read('notes.md').trim()).toBe('- new')
    expect(runStep('Write the release notes', 'v2.0.0').status).toBe(1)
  })

  it('packages only after the gate has passed, and for its own repository', () => {
    expect(jobs).toMatchObject({ gate: { uses: './.github/workflows/ci.yml' }, package: { needs: 'gate' } })
    expect(readFileSync('.github/workflows/ci.yml', 'utf8')).toMatch(
      /^ {2}workflow_call:$[^]*bash \.ci\/run$/m,
    )
    expect(runStep('Package').status).toBe(0)
    expect(read('calls')).toMatch(/\nnpm run package -- --repository https:..forge.invalid.owner.name\n$/)
  })

  it('refuses a Node.js that differs from the official build', () => {
    const [step, name] = ['Compare Node.js with the builds of nodejs.org', 'node-v24.1.0-linux-x64']
    write(`official/${name}/bin/node`, 'official')
    fakeProgram('bin/curl', `tar -czf - -C official ${name}`)
    expect(runStep(step).status).not.toBe(0)
    write(`node_modules/.cache/node/${name}/bin/node`, 'official')
    expect(runStep(step).status).toBe(0)
    expect(read('calls')).toContain(`https://nodejs.org/dist/v24.1.0/${name}.tar.gz`)
    write(`node_modules/.cache/node/${name}/bin/node`, 'tampered')
    expect(runStep(step).status).toBe(1)
  })

  it('signs and runs an executable of this very commit', () => {
    // Artifacts lose their mode.
    fakeProgram('release/runbook-linux-x64', 'echo "1.2.3 (0123456789ab)"', 0o644)
    expect([runStep('Sign for macOS').status, runStep('Run the executable').status]).toEqual([0, 0])
    expect(read('calls')).toMatch(/^codesign --force --sign - release\/runbook-linux-x64\n[^]* demo\n$/)
    fakeProgram('release/runbook-linux-x64', 'echo "1.2.3 (0123456789ab-dirty)"')
    expect(runStep('Run the executable').status).toBe(1)
  })

  it('writes checksums of the files as they are published', () => {
    write('release/SHA256SUMS', 'outdated')
    write('release/runbook-darwin-arm64', 'signed')
    expect(runStep('Write the checksums').status).toBe(0)
    const check = spawnSync('sha256sum', ['-c', 'SHA256SUMS'], {
      cwd: join(folder, 'release'),
      encoding: 'utf8',
    })
    expect(check).toMatchObject({ status: 0, stdout: 'runbook-darwin-arm64: OK\n' })
  })

  it.each([
    ['v1.2.3', '', 'latest'],
    ['v1.2.3-rc.1', ' --prerelease', 'next'],
  ])('publishes %s', (tag, flag, channel) => {
    write('release/SHA256SUMS', '')
    fakeProgram('bin/gh', '[ "$2" != view ]')
    expect([runStep('Create the release', tag).status, runStep('Publish to npm', tag).status]).toEqual([0, 0])
    expect(read('calls').split('\n').slice(1, 3)).toEqual([
      `gh release create ${tag} --verify-tag --title ${tag} --notes-file notes.md${flag} release/SHA256SUMS`,
      `npm publish ./release/runbook-${tag.slice(1)}.tgz --provenance --access public --tag ${channel}`,
    ])
  })

  it('keeps the release when its job is repeated', () => {
    expect(runStep('Create the release').status).toBe(0)
    expect(read('calls')).toBe('gh release view v1.2.3\n')
  })

  it('has no script that the tests above leave out', () => {
    expect([...tried].sort()).toEqual([...scripts.keys()].sort())
  })
})
