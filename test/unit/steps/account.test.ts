import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Exit } from '../../../src/plan/exit.ts'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { accountFact } from '../../../src/steps/kinds/user.ts'
import { showValue } from '../../../src/plan/show.ts'
import type { Command } from '../../../src/plan/step.ts'
import type { UserSpec } from '../../../src/playbook/steps.ts'
import { runReal, seeReal } from './real.ts'
import { facts, made, createSetup, step, topologyOf, wrong } from './toy.ts'

const KEY = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIExample'
const user = (more: Partial<UserSpec> = {}): UserSpec => ({
  kind: 'user',
  name: userInfo().username,
  state: 'present',
  system: false,
  ...more,
})

describe('what else a user has', () => {
  let root = ''
  beforeAll(async () => {
    await loadStepTools()
    root = mkdtempSync(join(tmpdir(), 'account-'))
    mkdirSync(`${root}/bin`)
    // An account that is made up, whose home is here.
    const name = userInfo().username
    const getent = `case $1 in
passwd) echo "${name}:x:0:0::${root}:/bin/sh" ;;
shadow) [ -e ${root}/shadow ] || exit 2; echo "${name}:$(cat ${root}/shadow):19000:0:99999:7:::" ;;
esac`
    const id = `[ "$*" != -u ] || exec echo "$RUNBOOK_TEST_UID"; exec /usr/bin/id "$@"`
    const programs = { getent, id, chpasswd: `cut -d: -f2 >${root}/shadow` }
    for (const [program, text] of Object.entries(programs)) {
      writeFileSync(`${root}/bin/${program}`, `#!/bin/sh\n${text}\n`)
      chmodSync(`${root}/bin/${program}`, 0o755)
    }
  })
  afterAll(() => rmSync(root, { recursive: true }))

  let uid = '0'
  const run = ({ argv, stdin }: Command, secret = ''): Exit =>
    runReal({
      argv: [
        'env',
        `RUNBOOK_TEST_UID=${uid}`,
        `PATH=${root}/bin:${process.env['PATH'] ?? ''}`,
        ...argv.map(showValue),
      ],
      ...(stdin !== undefined && { stdin: secret }),
    })
  /** What the last question says, and what the last op does. */
  const see = (spec: UserSpec, secret?: string) => {
    const check = made(spec).goal.findLast(({ fact }) => fact !== 'step.sharedAdditions')
    const fact = facts.get(check?.fact ?? '')
    return fact?.parse(run(fact.probe(check?.args), secret), check?.args)
  }
  const act = (spec: UserSpec, secret?: string): Exit | undefined => {
    const op = made(spec).run.at(-1)
    return op !== undefined && 'exec' in op ? run(op.exec, secret) : undefined
  }

  it('has keys, and keeps others', () => {
    const path = `${root}/.ssh/authorized_keys`
    const spec = user({ authorizedKeys: [`${KEY} ann`, 'ssh-rsa AAAAB3Other= two'] })
    expect(see(spec)).toBe('other')
    expect(act(spec)).toEqual({ code: 0, stdout: '', stderr: '' })
    expect(readFileSync(path, 'utf8')).toBe(`${KEY} ann\nssh-rsa AAAAB3Other= two\n`)
    expect(statSync(path).mode & 0o777).toBe(0o600)
    expect(see(spec)).toBe('same')
    writeFileSync(path, `# mine\nssh-rsa AAAAB3Mine= x\n${KEY} old name\n${KEY} again`)
    expect(see(spec)).toBe('other')
    expect(act(spec)).toMatchObject({ code: 0 })
    expect(readFileSync(path, 'utf8')).toBe(
      `# mine\nssh-rsa AAAAB3Mine= x\n${KEY} ann\nssh-rsa AAAAB3Other= two\n`,
    )
  })

  it('is not told to be missing by somebody who may not see passwords', () => {
    rmSync(`${root}/shadow`, { force: true })
    const spec = user({ password: 'env:HASH' })
    expect(see(spec, '$6$a$b')).toBe('other')
    uid = '1000'
    expect(see(spec, '$6$a$b')).toBeUndefined()
    uid = '0'
  })

  it('has a password by its hash, and never a password in its place', () => {
    const spec = user({ password: 'env:HASH' })
    writeFileSync(`${root}/shadow`, '*')
    expect(see(spec, '$6$a$b')).toBe('other')
    expect(act(spec, 'hunter2')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('supply a hash') as string,
    })
    expect(act(spec, '$6$a$b')).toMatchObject({ code: 0 })
    expect(see(spec, '$6$a$b')).toBe('same')
    expect(wrong(user({ password: '$6$a$b' }))).toMatchObject([
      expect.stringContaining('RB0906 steps.0.user.password'),
    ])
    expect(made(user({ password: '${{ secret("env:HASH") }}' })).run.at(-1)).toMatchObject({
      exec: { stdin: { secret: 'env:HASH' } },
    })
  })

  it('has a group and a comment', () => {
    expect(made(user({ name: 'ann', group: 'ops', comment: 'Ann' })).run).toMatchObject([
      { exec: { argv: expect.arrayContaining(['--gid', 'ops', '--comment', 'Ann']) as string[] } },
      { exec: { argv: ['usermod', '--gid', 'ops', '--comment', 'Ann', 'ann'] } },
    ])
    expect(seeReal(accountFact, { name: userInfo().username })).toMatchObject({
      group: expect.any(String) as string,
    })
    expect(seeReal(accountFact, { name: 'no-such-user-here' })).toBeNull()
    expect(wrong(user({ comment: 'a:b' }))).toHaveLength(1)
    expect(wrong(user({ authorizedKeys: ['AAAA'] }))).toMatchObject([
      expect.stringContaining('authorizedKeys.0'),
    ])
  })

  it('comes once on a pretended host', async () => {
    const all = user({
      name: 'ann',
      comment: 'Ann',
      group: 'root',
      authorizedKeys: [`${KEY} ann`],
      password: 'env:HASH',
    })
    const setup = createSetup(topologyOf([step(all)]))
    expect((await setup.apply()).how).toEqual({ 'step.user@m1:try-it': 'changed' })
    const before = setup.probes.length
    expect((await setup.apply()).how).toEqual({ 'step.user@m1:try-it': 'already' })
    expect(setup.probes.length - before).toBe(1)
  })
})
