import { execFile, execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { branchFact, gitFact } from '../../../../src/steps/kinds/git.ts'
import { expandSteps } from '../../../../src/procedures/customSteps/expand.ts'
import { checkStepsAgainstFacts } from '../../../../src/procedures/customSteps/rules.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { GitSpec } from '../../../../src/playbook/steps.ts'
import { runReal, seeReal } from '../real.ts'
import { runWithStubs } from '../stubs.ts'
import { made, createSetup, step, topologyOf, wrong } from '../toy.ts'

describe('a checkout', () => {
  let root = ''
  const commits: string[] = []
  beforeAll(async () => {
    await loadStepTools()
    root = mkdtempSync(join(tmpdir(), 'git-'))
    mkdirSync(`${root}/repo`)
    const git = (...words: string[]): string =>
      execFileSync('git', ['-C', `${root}/repo`, '-c', 'user.name=a', '-c', 'user.email=a@b', ...words], {
        encoding: 'utf8',
      }).trim()
    git('init', '-q')
    for (const text of ['one', 'two']) {
      writeFileSync(`${root}/repo/file`, text)
      git('add', '.')
      git('commit', '-q', '-m', text)
      commits.push(git('rev-parse', 'HEAD'))
      git('tag', '-a', '-m', text, `v-${text}`)
    }
  })
  afterAll(() => rmSync(root, { recursive: true }))

  const checkout = (version: string, more: Partial<GitSpec> = {}): GitSpec => ({
    kind: 'git',
    url: `${root}/repo`,
    path: `${root}/srv/app`,
    version,
    ...more,
  })
  const see = (spec: GitSpec) => {
    const args = made(spec).goal[0]?.args
    return gitFact.parse(runReal(gitFact.probe(args)), args)
  }
  const act = (spec: GitSpec) => {
    const [op] = made(spec).run
    return op !== undefined && 'exec' in op ? runReal(op.exec) : undefined
  }

  it('is at a tag or a commit, and keeps what somebody changed', () => {
    const [one = '', two = ''] = commits
    expect(see(checkout('v-one'))).toBeNull()
    expect(act(checkout('v-one'))).toEqual({ code: 0, stdout: '', stderr: '' })
    expect([see(checkout('v-one')), see(checkout(one)), see(checkout(two))]).toEqual([
      'same',
      'same',
      'other',
    ])
    expect(act(checkout(two))).toMatchObject({ code: 0 })
    expect(see(checkout('v-two'))).toBe('same')
    writeFileSync(`${root}/srv/app/file`, 'mine')
    expect(see(checkout('v-two'))).toBe('other')
    expect(act(checkout('v-one'))).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('uncommitted changes') as string,
    })
    expect(readFileSync(`${root}/srv/app/file`, 'utf8')).toBe('mine')
    rmSync(`${root}/srv`, { recursive: true })
    expect(act(checkout('master'))).toMatchObject({
      stderr: expect.stringContaining('no commit or tag master') as string,
    })
    mkdirSync(`${root}/other`)
    writeFileSync(`${root}/other/file`, '')
    expect(act(checkout('v-one', { path: `${root}/other` }))).toMatchObject({ code: 1 })
    expect(existsSync(`${root}/other/.git`)).toBe(false)
  })

  it('is refused when it cannot be', () => {
    expect(wrong(checkout('v1', { url: 'https://ann:hunter2@x.example/a' }))).toEqual([
      "RB0907 steps.0.git.url: 'url' is not a git repository URL, or contains a password",
    ])
    expect(wrong(checkout('--upload-pack=x'))).toMatchObject([expect.stringContaining('git.version')])
  })

  const follow = (branch: string, more: Partial<GitSpec> = {}): GitSpec => ({
    kind: 'git',
    url: `${root}/repo`,
    path: `${root}/srv/followed`,
    branch,
    ...more,
  })
  /** The question that the plan needs, and what a step becomes with its answer. */
  const asked = (spec: GitSpec) => {
    const topology = topologyOf([step(spec)])
    const check = expandSteps(topology, new Map()).selectedEntries[0]?.steps[0]?.goal.find(
      ({ fact }) => fact === 'step.branch',
    )
    if (check === undefined) throw new Error('nothing is asked')
    const answer = branchFact.parse(runReal(branchFact.probe(check.args)), check.args)
    return { answer, making: expandSteps(topology, new Map([[factKey(check), answer ?? null]])) }
  }

  it('follows a branch, whose newest commit the plan names', () => {
    const [, newest = ''] = commits
    for (const branch of ['master', 'HEAD']) {
      const { answer, making } = asked(follow(branch))
      expect(answer).toEqual({ commit: newest })
      expect(making.selectedEntries[0]?.steps[0]?.goal[0]).toMatchObject({
        fact: 'step.git',
        args: { version: newest },
      })
    }
    const [op] = asked(follow('master')).making.selectedEntries[0]?.steps[0]?.run ?? []
    expect(op !== undefined && 'exec' in op && runReal(op.exec)).toEqual({ code: 0, stdout: '', stderr: '' })
    expect(readFileSync(`${root}/srv/followed/file`, 'utf8')).toBe('two')
    expect(asked(follow('none')).making.findings).toMatchObject([
      { code: 'RB0907', message: "the repository has no branch 'none'" },
    ])
    expect(asked(follow('master', { url: `${root}/nothing` })).answer).toBeUndefined()
    expect(wrong(follow('master', { version: 'v1' }))).toEqual([
      "RB0903 steps.0.git: a checkout needs exactly one of 'version' and 'branch'",
    ])
  })

  it('says what it will do where the host was not asked', () => {
    const opsOf = (branch: string) =>
      expandSteps(topologyOf([step(follow(branch))]), new Map()).selectedEntries[0]?.steps[0]?.run
    expect(JSON.stringify(opsOf('master'))).toContain('"refs/remotes/origin/master"')
    expect(JSON.stringify(opsOf('HEAD'))).toContain('"refs/remotes/origin/HEAD"')
  })

  it.each(['master', 'HEAD'])(
    'is planned with a warning where git comes later, and gets the newest of %s',
    branch => {
      const spec = follow(branch, { path: `${root}/srv/late-${branch}` })
      const ref = {
        fact: branchFact.name,
        host: 'm1',
        args: { url: spec.url, branch, path: spec.path, owner: '' },
      }
      const withoutGit = runWithStubs([{ exec: branchFact.probe(ref.args), timeoutSeconds: 9 }], {})
      const known = new Map([[factKey(ref), branchFact.parse(withoutGit, ref.args) ?? null]])
      expect(checkStepsAgainstFacts(topologyOf([step(spec)]), known).map(({ code }) => code)).toEqual([
        'RB0961',
      ])
      const { run, goal } = made(spec, {}, known)
      expect(run.map(op => 'exec' in op && runReal(op.exec).code)).toEqual([0])
      expect(seeReal(gitFact, goal[0]?.args)).toBe('same')
      expect(readFileSync(`${spec.path}/file`, 'utf8')).toBe('two')
    },
  )

  it('asks a server on the web where the host has no git yet', async () => {
    const [one = '', two = ''] = commits
    const lines = `001e# service=git-upload-pack\n0000009b${one} HEAD\0symref=HEAD:refs/heads/main\n003d${two} refs/heads/main\n0000`
    const server = createServer((request, response) => {
      response.statusCode = request.url === '/a.git/info/refs?service=git-upload-pack' ? 200 : 404
      response.end(lines)
    })
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/a.git`
    mkdirSync(`${root}/bin`)
    for (const name of ['sh', 'curl', 'tr', 'sed', 'stat', 'id'])
      symlinkSync(execFileSync('which', [name], { encoding: 'utf8' }).trim(), `${root}/bin/${name}`)
    const observe = async (branch: string) => {
      const args = { url, branch, path: `${root}/none`, owner: '' }
      const [program = '', ...words] = branchFact.probe(args).argv.map(String)
      const { stdout } = await promisify(execFile)(program, words, { env: { PATH: `${root}/bin` } })
      return branchFact.parse({ code: 0, stdout, stderr: '' }, args)
    }
    expect([await observe('HEAD'), await observe('main'), await observe('other')]).toEqual([
      { commit: one },
      { commit: two },
      { commit: '' },
    ])
    server.close()
  })

  it('comes once on a pretended host', async () => {
    const setup = createSetup(
      topologyOf([step(checkout('v1', { url: 'https://x.example/a', path: '/srv/app' }))]),
    )
    expect((await setup.apply()).how).toEqual({ 'step.git@m1:try-it': 'changed' })
    expect((await setup.apply()).how).toEqual({ 'step.git@m1:try-it': 'already' })
    const followed = createSetup(
      topologyOf([step(follow('main', { url: 'https://x.example/a', path: '/srv/app' }))]),
    )
    expect((await followed.apply()).how).toEqual({ 'step.git@m1:try-it': 'changed' })
    expect((await followed.apply()).how).toEqual({ 'step.git@m1:try-it': 'already' })
  })
})
