import { beforeAll, describe, expect, it } from 'vitest'
import { expandSteps } from '../../../../src/procedures/customSteps/expand.ts'
import { validatePlaybookSteps } from '../../../../src/procedures/customSteps/rules.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import type { ActionSpec, StepSpec } from '../../../../src/playbook/steps.ts'
import { made, seen, createSetup, step, topologyOf } from '../toy.ts'

beforeAll(loadStepTools)

const deleteFolder: ActionSpec = { kind: 'file', path: '/srv/data', state: 'absent' }
const shell = (line: string): ActionSpec => ({ kind: 'command', shell: line, timeoutSeconds: 9 })

function riskOf(action: ActionSpec, more: Partial<StepSpec> = {}, facts = seen): string | undefined {
  return expandSteps(topologyOf([step(action, more)]), facts).selectedEntries[0]?.steps[0]?.risk
}

describe('steps that delete data', () => {
  it.each<ActionSpec>([
    deleteFolder,
    { kind: 'user', name: 'ann', state: 'absent', system: false },
    { kind: 'group', name: 'ops', state: 'absent', system: false },
    { kind: 'package', names: ['postgresql'], state: 'absent' },
    { kind: 'package', names: ['chrony'], state: 'present', replaces: ['ntp'] },
    { kind: 'cron', name: 'backup', state: 'absent', user: 'root' },
    { kind: 'packageSource', name: 'pgdg', state: 'absent' },
  ])('are irreversible, whatever `risk` says: %j', action => {
    expect(made(action)).toMatchObject({ risk: 'irreversible', inferredRisk: true })
    expect(riskOf(action, { risk: 'none' })).toBe('irreversible')
  })

  it('are irreversible before the host is known', () => {
    const action = { ...deleteFolder, path: '/srv/${{ machine.hostname }}' }
    expect(riskOf(action, {}, new Map())).toBe('irreversible')
  })

  it('get a note when `risk` says less', () => {
    const codes = (risk: 'none' | 'irreversible') =>
      validatePlaybookSteps(topologyOf([step(deleteFolder, { risk })])).map(({ code }) => code)
    expect([codes('none'), codes('irreversible')]).toEqual([['RB0960'], []])
  })

  it('include prune only when the folder holds other files', async () => {
    const setup = createSetup(
      topologyOf([step({ kind: 'file', path: '/srv/site', state: 'directory', keep: [] })]),
    )
    const pruneRisk = async () => (await setup.plan()).plan.steps.find(one => one.kind === 'step.file')?.risk
    expect(await pruneRisk()).toBe('none')
    Object.assign(setup.simulation.hosts['m1']?.files ?? {}, {
      '/srv/site/old': { content: '', mode: '0644' },
    })
    expect(await pruneRisk()).toBe('irreversible')
  })
})

describe('the risk of a command', () => {
  it.each([
    ['rm -rf /srv/data', 'irreversible'],
    ['cd / && sudo /bin/rm -r "/srv/${{ host.name }}"', 'irreversible'],
    ['find /var/backups -mtime +7 -delete', 'irreversible'],
    ['rm -rf /tmp/../srv/data', 'irreversible'],
    ['find /var/cache/app/../.. -delete', 'irreversible'],
    ['rm /tmp/a..b', 'none'],
    ['mkfs.ext4 /dev/sdb', 'irreversible'],
    ['DEBIAN_FRONTEND=noninteractive apt-get -y purge postgresql', 'irreversible'],
    ['docker volume rm data', 'irreversible'],
    ['sudo -u postgres dropdb shop', 'irreversible'],
    ['/usr/bin/sudo -n -iu postgres -- rm -rf /var/lib/postgresql/15/main', 'irreversible'],
    ['sudo -uroot --preserve-env env A=1 nice -n 5 timeout 1h rm /srv/a', 'irreversible'],
    ["su - postgres -c 'dropdb shop'", 'irreversible'],
    ["su -s /bin/sh -c 'cd /srv; rm -r data' app", 'irreversible'],
    ["runuser -l postgres --command='dropdb shop'", 'irreversible'],
    ['runuser -u postgres -- dropdb shop', 'irreversible'],
    ["runuser -u app -- bash -lc 'rm /srv/a'", 'irreversible'],
    ['cd /srv && sudo -u app rm -rf data', 'irreversible'],
    ['find /srv -name a | sudo xargs -n 1 rm', 'irreversible'],
    ['find /srv -exec sudo -u app rm {} +', 'irreversible'],
    ['sudo pg_dropcluster --stop 15 main', 'irreversible'],
    ['runuser -u postgres -- psql -c "DROP DATABASE shop"', 'irreversible'],
    ["echo 'use a; drop database a' | mysql", 'irreversible'],
    ["grep 'DROP DATABASE' /srv/dump.sql", 'none'],
    ['sudo -u dropdb ls /srv', 'none'],
    ['runuser -u app -- grep -c rm /srv/log', 'none'],
    ["su app -c 'rm -rf /tmp/build'", 'none'],
    ['cd /tmp && sudo -u app rm -rf build', 'none'],
    ['ls -d /srv/releases/* | xargs rm -r', 'irreversible'],
    ['find /tmp/a | xargs rm', 'none'],
    ['rm -rf /tmp/build "$work" /var/run/app.pid', 'none'],
    ['echo rm -rf /srv/data', 'none'],
    ['docker run --rm -v /srv:/srv app', 'none'],
  ])('%s is %s', (line, risk) => {
    expect(riskOf(shell(line))).toBe(risk)
  })

  it('explains its rating where `xargs rm` hides the files', () => {
    const isWarnedOf = (action: ActionSpec, more: Partial<StepSpec> = {}) =>
      validatePlaybookSteps(topologyOf([step(action, more)])).some(({ code }) => code === 'RB0971')
    const line = 'ls -1dt /srv/releases/* | tail -n +4 | xargs -r rm -rf'
    expect(isWarnedOf(shell(line))).toBe(true)
    expect(isWarnedOf(shell('cat list | sudo xargs -I {} sudo -u app /bin/rm {}'))).toBe(true)
    expect(isWarnedOf(shell(line), { risk: 'none' })).toBe(false)
    expect(isWarnedOf({ kind: 'command', shell: line, timeoutSeconds: 9, undo: { argv: ['a'] } })).toBe(false)
    for (const other of ['find /srv | xargs rm', 'find /tmp/a | xargs rm', 'ls | xargs docker rm'])
      expect(isWarnedOf(shell(other)), other).toBe(false)
  })

  it('is read from argv too, and `risk` or `undo` overrides it', () => {
    const action: ActionSpec = { kind: 'command', argv: ['userdel', '-r', 'ann'], timeoutSeconds: 9 }
    expect(riskOf(action)).toBe('irreversible')
    expect(riskOf(action, { risk: 'none' })).toBe('none')
    expect(riskOf({ ...action, undo: { argv: ['/srv/restore'] } })).toBe('none')
  })
})

describe('an http step', () => {
  const send = (method: 'DELETE' | 'POST'): ActionSpec => ({
    kind: 'http',
    method,
    url: 'https://registry.example.com/v2/app/manifests/old',
    timeoutSeconds: 9,
  })

  it('is irreversible if it deletes, unless `risk` says otherwise', () => {
    expect(riskOf(send('DELETE'))).toBe('irreversible')
    expect(riskOf(send('DELETE'), { risk: 'none' })).toBe('none')
    expect(riskOf(send('POST'))).toBe('none')
  })

  it('is not irreversible if it cleans up after its group', () => {
    const steps = [
      step(send('POST')),
      step(send('DELETE'), { name: 'Lift', cleanup: { part: 'always', index: 0 } }),
    ]
    const { selectedEntries } = expandSteps(
      topologyOf([{ name: 'Group', hosts: ['m1'], actions: [], steps }]),
      seen,
    )
    expect(selectedEntries.flatMap(entry => entry.steps.map(({ risk }) => risk))).toEqual(['none', 'none'])
  })
})
