import { userInfo } from 'node:os'
import { beforeAll, describe, expect, it } from 'vitest'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { userFact } from '../../../../src/steps/kinds/user.ts'
import { showValue } from '../../../../src/plan/show.ts'
import type { UserSpec } from '../../../../src/playbook/steps.ts'
import { runReal, seeReal } from '../real.ts'
import { runWithStubs } from '../stubs.ts'
import { made, createSetup, step, topologyOf, wrong } from '../toy.ts'

const user = (more: Partial<UserSpec> = {}): UserSpec => ({
  kind: 'user',
  name: 'deploy',
  state: 'present',
  system: false,
  ...more,
})

describe('a user', () => {
  beforeAll(loadStepTools)

  it('joins an existing group of its own name, which useradd would refuse to create', () => {
    const added = (getent: string): string =>
      runWithStubs(made(user()).run, { getent, useradd: 'echo "$*"' }).stdout
    expect(added('[ "$1" = group ]')).toBe('--gid deploy --create-home deploy\n')
    expect(added('exit 2')).toBe('--create-home deploy\n')
  })

  it('is what the playbook says of it, and other groups stay', () => {
    const { goal, run } = made(
      user({ uid: '${{ vars.uid }}', groups: ['docker', 'adm'], shell: '/bin/bash' }),
      { vars: { uid: 1500 } },
    )
    expect(goal).toMatchObject([
      { is: { uid: 1500, shell: '/bin/bash', groups: { docker: true, adm: true } } },
      { fact: 'step.sharedAdditions' },
    ])
    expect(run).toMatchObject([
      { exec: { argv: expect.arrayContaining(['note', 'group docker\ngroup adm']) as string[] } },
      {
        exec: {
          argv: [
            ...['sh', '-c', expect.any(String) as string, 'runbook-step-user-add', 'deploy'],
            ...['--create-home', '--uid', '1500', '--shell', '/bin/bash', '--groups', 'docker,adm'],
          ],
        },
      },
      {
        exec: { argv: 'usermod --uid 1500 --shell /bin/bash --append --groups docker,adm deploy'.split(' ') },
      },
    ])
  })

  it('is refused when it is invalid', () => {
    expect(wrong(user({ name: 'a b' }))).toMatchObject([expect.stringContaining('RB0907 steps.0.user.name')])
    expect(wrong(user({ name: 'root', state: 'absent' }))).toMatchObject([
      expect.stringContaining('is protected and cannot be removed'),
    ])
    expect(wrong(user({ groups: ['a,b'] }))).toMatchObject([
      expect.stringContaining('RB0907 steps.0.user.groups.0'),
    ])
  })

  it('comes, changes and goes, each once', async () => {
    const topology = topologyOf([step(user({ groups: ['docker'] }))])
    const setup = createSetup(topology)
    expect((await setup.apply()).how).toEqual({ 'step.user@m1:try-it': 'changed' })
    expect((await setup.apply()).how).toEqual({ 'step.user@m1:try-it': 'already' })
    const changed = createSetup(
      topologyOf([step(user({ groups: ['adm'], shell: '/bin/bash' }))]),
      setup.simulation,
    )
    expect((await changed.apply()).how).toEqual({ 'step.user@m1:try-it': 'changed' })
    expect(setup.simulation.hosts['m1']?.state['steps']).toMatchObject({
      users: { deploy: { groups: ['deploy', 'docker', 'adm'], shell: '/bin/bash' } },
    })
    const gone = createSetup(topologyOf([step(user({ state: 'absent' }))]), setup.simulation)
    expect((await gone.apply()).how).toEqual({ 'step.user@m1:try-it': 'changed' })
    expect((await gone.apply()).how).toEqual({ 'step.user@m1:try-it': 'already' })
  })

  it('is seen on a real system', () => {
    const { username, uid, homedir } = userInfo()
    expect(seeReal(userFact, { name: username })).toMatchObject({ uid, home: homedir })
    expect(seeReal(userFact, { name: 'no-such-user-here' })).toBeNull()
    expect(userFact.parse({ code: 0, stdout: 'deploy:x:1000', stderr: '' }, {})).toBeUndefined()
    expect(userFact.parse({ code: 1, stdout: '', stderr: 'x' }, {})).toBeUndefined()
  })

  it('is made with the right words, and left alone where it is', () => {
    // The program is stood in for: what matters is what it is called with.
    const [, op] = made(user({ groups: ['adm'] })).run
    const argv = op !== undefined && 'exec' in op ? op.exec.argv.map(showValue) : []
    const runUseradd = (name: string): string => {
      const script = `useradd() { echo "useradd $*"; }\n${(argv[2] ?? '').replaceAll('exec ', '')}`
      return runReal({ argv: ['sh', '-c', script, 'x', name, ...argv.slice(5)] }).stdout
    }
    expect(runUseradd('no-such-user-here')).toBe('useradd --create-home --groups adm no-such-user-here\n')
    expect(runUseradd('root')).toBe('')
  })
})
