import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { powerOff, powerOn } from '../../../src/simulated/faults/damage.ts'
import { operate } from './operated.ts'
import { interceptCommands } from './wrapSessions.ts'

const PLAYBOOK = `runbook: 1
name: three
hosts: { a: 198.51.100.11, b: 198.51.100.12, c: 198.51.100.13 }
steps:
  - { name: Close, command: { argv: [own, close], undo: { argv: [own, open] } } }
  - { name: Work, hosts: [a], command: { argv: [own, work], undo: { argv: [own, tidy] } } }
`

/** Applies the playbook, whose last step fails. `opened` lists the hosts on which the first step was undone. */
async function failApply(brokenHost?: string) {
  const opened: string[] = []
  const answerOwnCommands = interceptCommands((line, host) => {
    const [program, action] = line.argv
    if (program !== 'own') return undefined
    const fails = action === 'work' || (action === 'open' && host.name === brokenHost)
    if (action === 'open' && !fails) opened.push(host.name)
    return { code: fails ? 1 : 0, stdout: '', stderr: '' }
  })
  const site = await operate('three', PLAYBOOK, answerOwnCommands)
  onTestFinished(() => site.close())
  expect(await site.type('runbook apply three.yml --yes')).toMatchObject({ code: 15 })
  return { site, opened }
}

it('rolls the other hosts back while one does not answer, and that host when it is back', async () => {
  const { site, opened } = await failApply()
  powerOff(site.simulation, 'b')
  const partial = await site.type('runbook rollback --yes')
  expect([partial.code, opened.toSorted()]).toEqual([11, ['a', 'c']])
  powerOn(site.simulation, 'b')
  expect(await site.type(partial.next.at(-1) ?? '')).toMatchObject({ code: 0 })
  expect(opened.toSorted()).toEqual(['a', 'b', 'c'])
})

it.each(['the newest run', 'a named run'])(
  'ends with 11 while a host is away, and the same line undoes the rest once: %s',
  async which => {
    const { site, opened } = await failApply()
    const [run] = which === 'a named run' ? readdirSync(join(site.folder, '.runbook/runs')) : []
    const rollBack = async () => {
      const { code } = await site.type(['runbook rollback --yes', ...(run ? [run] : [])].join(' '))
      return [code, opened.toSorted().join()]
    }
    powerOff(site.simulation, 'b')
    powerOff(site.simulation, 'c')
    expect(await rollBack()).toEqual([11, 'a'])
    expect(await rollBack()).toEqual([11, 'a'])
    powerOn(site.simulation, 'c')
    expect(await rollBack()).toEqual([11, 'a,c'])
    powerOn(site.simulation, 'b')
    expect(await rollBack()).toEqual([0, 'a,b,c'])
    expect(await rollBack()).toEqual([run ? 13 : 12, 'a,b,c'])
  },
)

it('ends with 15 once all hosts answer, if an undo still fails', async () => {
  const { site, opened } = await failApply('a')
  powerOff(site.simulation, 'b')
  expect([(await site.type('runbook rollback --yes')).code, opened]).toEqual([11, ['c']])
  powerOn(site.simulation, 'b')
  expect([(await site.type('runbook rollback --yes')).code, opened]).toEqual([15, ['c', 'b']])
})

it('does not advise a resume again once an undo has failed twice', async () => {
  const { site, opened } = await failApply('b')
  const first = await site.type('runbook rollback --yes')
  expect([first.code, opened.toSorted()]).toEqual([15, ['a', 'c']])
  expect((await site.type(first.next.at(-1) ?? '')).next).toEqual(['runbook status three.yml'])
})
