import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { playbookStepFacts } from '../../../../src/steps/kinds/kindTable.ts'
import { findAccessedPaths } from '../../../../src/plan/commandPaths.ts'
import { fileFact as osFileFact } from '../../../../src/os/facts.ts'
import {
  validateAbsolutePath,
  fileFact,
  pathFact,
  sameContentFact,
} from '../../../../src/steps/kinds/paths.ts'
import { buildPathProbe } from '../../../../src/plan/pathProbe.ts'
import { seeReal } from '../real.ts'

const text = 'one\ntwo\n'
const sha256 = createHash('sha256').update(text).digest('hex')

describe('paths, asked of a real system', () => {
  let folder = ''
  const owner = userInfo().username
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'steps-'))
    writeFileSync(join(folder, 'a file'), text)
    chmodSync(join(folder, 'a file'), 0o640)
    writeFileSync(join(folder, 'empty'), '')
    mkdirSync(join(folder, 'sub'))
    chmodSync(join(folder, 'sub'), 0o2750)
    symlinkSync(join(folder, 'a file'), join(folder, 'link'))
  })
  afterAll(() => rmSync(folder, { recursive: true }))

  it('tells kind, mode, owner and digest', () => {
    const path = join(folder, 'a file')
    expect(seeReal(fileFact, { path })).toMatchObject({ kind: 'file', mode: '0640', owner, sha256 })
    expect(seeReal(pathFact, { path })).toMatchObject({ kind: 'file', mode: '0640', owner })
    expect(seeReal(fileFact, { path: join(folder, 'empty') })).toMatchObject({
      kind: 'file',
      sha256: 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855',
    })
    expect(seeReal(fileFact, { path: join(folder, 'sub') })).toMatchObject({
      kind: 'directory',
      mode: '2750',
      sha256: '',
    })
    expect(seeReal(pathFact, { path: join(folder, 'link') })).toMatchObject({ kind: 'other' })
    expect(seeReal(pathFact, { path: join(folder, 'none') })).toBeNull()
    expect(seeReal(fileFact, { path: join(folder, 'none') })).toBeNull()
  })

  it('tells the digest of a large file with openssl, without it, and where it refuses', () => {
    const path = join(folder, 'large')
    const large = Buffer.alloc(10_000_001, 'x')
    writeFileSync(path, large)
    const programs = { there: join(folder, 'there'), refuses: join(folder, 'refuses') }
    for (const [how, bin] of Object.entries(programs)) {
      mkdirSync(bin)
      const says = how === 'refuses' ? 'exit 1' : `echo "${'0'.repeat(64)} *stdin"`
      writeFileSync(join(bin, 'openssl'), `#!/bin/sh\n${says}\n`, { mode: 0o755 })
    }
    const sum = (first?: string): unknown => {
      const [program = '', ...words] = buildPathProbe('file', path)
      const env = {
        PATH: first === undefined ? (process.env['PATH'] ?? '') : `${first}:${process.env['PATH'] ?? ''}`,
      }
      const { status, stdout, stderr } = spawnSync(program, words, { env, encoding: 'utf8' })
      return fileFact.parse({ code: status ?? undefined, stdout, stderr }, { path })
    }
    const right = { kind: 'file', sha256: createHash('sha256').update(large).digest('hex') }
    expect(sum()).toMatchObject(right)
    expect(sum(programs.refuses)).toMatchObject(right)
    expect(sum(programs.there)).toMatchObject({ kind: 'file', sha256: '0'.repeat(64) })
  })

  it('compares a text on the host, without its digest', () => {
    const path = join(folder, 'a file')
    expect(seeReal(sameContentFact, { path, content: text })).toMatchObject({ kind: 'file', same: true })
    expect(seeReal(sameContentFact, { path, content: `${text}x` })).toMatchObject({
      kind: 'file',
      same: false,
    })
    expect(seeReal(sameContentFact, { path: join(folder, 'none'), content: text })).toBeNull()
    expect(seeReal(sameContentFact, { path: join(folder, 'sub'), content: text })).toMatchObject({
      kind: 'directory',
      same: false,
    })
  })

  it('cannot tell when it may not look or the answer is cut off', () => {
    const denied = { code: 1, stdout: '', stderr: "stat: cannot statx '/root/x': Permission denied\n" }
    for (const fact of [pathFact, fileFact, sameContentFact]) {
      expect(fact.parse(denied, { path: '/root/x' })).toBeUndefined()
      expect(fact.parse({ code: 0, stdout: 'regular file|64', stderr: '' }, {})).toBeUndefined()
      expect(fact.parse({ code: undefined, stdout: '', stderr: '' }, {})).toBeUndefined()
    }
    expect(
      fileFact.parse({ code: 0, stdout: 'regular file|644|root|root\n', stderr: '' }, {}),
    ).toBeUndefined()
    expect(
      sameContentFact.parse({ code: 0, stdout: 'regular file|644|root|root\n', stderr: '' }, {}),
    ).toBeUndefined()
  })

  it('takes plain absolute paths only', () => {
    expect(validateAbsolutePath('/etc/motd', [])).toBe('/etc/motd')
    expect(validateAbsolutePath('/etc/x/', [])).toBe('/etc/x')
    for (const path of ['etc', '/a/../b', '/a//b', '/a/./b', '', '/a\nb'])
      expect(() => validateAbsolutePath(path, [])).toThrow('not a plain')
  })
})

const PATH_FACTS = /^step\.(there|path|file|same|link|sysctl|permissions)$/

it.each([osFileFact, ...playbookStepFacts.filter(({ name }) => PATH_FACTS.test(name))])(
  '$name takes a path for missing only if the query itself says so',
  fact => {
    const parse = (code: number | undefined, program: string) =>
      fact.parse({ code, stdout: '', stderr: `${program}: No such file or directory\n` }, { path: '/x' })
    expect(parse(1, "stat: cannot statx '/x'")).toBe(fact.name === 'step.there' ? false : null)
    expect(parse(127, "timeout: failed to run command 'stat'")).toBeUndefined()
    expect(parse(undefined, 'sh: /tmp/job')).toBeUndefined()
  },
)

it('does not forecast what a command reads through ..', () => {
  expect(findAccessedPaths(['cat', '/srv/../etc/hosts'])).toBeUndefined()
})
