// An installation gives a program, or fails and says what to do. `.ci/from-git` tries the real build.
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, it } from 'vitest'
import { createTempFolder } from '../support/tempFolder.ts'

const folder = createTempFolder()
const clone = join(folder, 'clone')

/** Runs the real npm, without a registry and without the settings of the npm that runs the tests. */
function runNpm(cwd: string, ...words: readonly string[]) {
  const env = {
    PATH: process.env['PATH'],
    HOME: folder,
    npm_config_offline: 'true',
    npm_config_allow_git: 'all',
  }
  const { status, stdout, stderr } = spawnSync('npm', words, { cwd, env, encoding: 'utf8' })
  return { isSuccess: status === 0, output: stdout + stderr }
}
const failureWith = (advice: string) => ({
  isSuccess: false,
  output: expect.stringContaining(advice) as string,
})

// A fresh clone, with the real scripts but no sources and no dependencies.
beforeAll(() => {
  for (const name of ['src', 'schemas', 'playbooks', 'templates'])
    mkdirSync(join(clone, name), { recursive: true })
  cpSync('scripts', join(clone, 'scripts'), { recursive: true })
  const { name, version, bin, files, scripts } = JSON.parse(readFileSync('package.json', 'utf8')) as Record<
    string,
    unknown
  >
  writeFileSync(join(clone, 'package.json'), JSON.stringify({ name, version, bin, files, scripts }))
  writeFileSync(join(clone, 'package-lock.json'), JSON.stringify({ lockfileVersion: 3, packages: {} }))
})

it('npm pack writes no package from a fresh clone', () => {
  expect(runNpm(clone, 'pack')).toEqual(failureWith('Run "npm ci"'))
  expect(readdirSync(clone).filter(name => name.endsWith('.tgz'))).toEqual([])
})

it('npm ci --omit=dev works there', () => {
  expect(runNpm(clone, 'ci', '--omit=dev')).toMatchObject({ isSuccess: true })
})

it('a fresh clone is not installed into another project', ({ skip }) => {
  skip(parseInt(runNpm(folder, '--version').output) >= 12, 'npm 12 runs no script of a linked folder')
  const project = join(folder, 'project')
  mkdirSync(project)
  expect(runNpm(project, 'install', '--prefix', project, clone)).toEqual(failureWith('Run "npm ci"'))
})

it('a global installation from git gives a program without --install-links', () => {
  const [repository, prefix] = [join(folder, 'repository'), join(folder, 'global')]
  cpSync(clone, repository, { recursive: true })
  // A finished build stands in for the real one, which needs a registry.
  const prepareRepository = `mkdir -p dist node_modules/esbuild ../global/lib
    echo 'export const isStale = () => false' >scripts/stale.mjs && touch node_modules/esbuild/kept
    printf '#!/bin/sh\\necho works\\n' >dist/main.cjs
    git init -q . && git add --force . && git -c user.name=t -c user.email=t@example.com commit -qm all`
  execFileSync('sh', ['-ec', prepareRepository], { cwd: repository })
  const result = runNpm(folder, 'install', '--global', '--prefix', prefix, `git+file://${repository}`)
  expect(result).toMatchObject({ isSuccess: true })
  expect(execFileSync(join(prefix, 'bin/runbook'), { encoding: 'utf8' })).toBe('works\n')
})
