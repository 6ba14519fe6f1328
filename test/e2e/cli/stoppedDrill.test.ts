import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { installForTest, succeed } from './operated.ts'

const FAULT = '{ fault: { faults: [{ do: stop-engine, on: { host: d3 }, undoAfter: 1h }] } }'
const QUESTION = '{ declare: { prompt: Ready?, approve: [ann] } }'

/** Runs a drill whose operator declines at its question. */
async function stopDrill(phases: readonly string[]) {
  const site = await installForTest('dtr-ha')
  const drill = `drill: 1
name: replica
cluster: dtr-ha.yml
objectives: { rto: { pull: 1m } }
phases: [${phases.join(', ')}, { recover: { recipe: undo } }]
`
  writeFileSync(join(site.folder, 'drill.yml'), drill)
  const { code, text } = await site.type('runbook drill run drill.yml --mode live --yes', 'n')
  expect(code, text).not.toBe(exits.ok)
  return { site, text }
}

it('lets --yes decide, unless the drill names who decides or may lose data', async () => {
  const site = await installForTest('dtr-ha')
  const run = async (question: string, recipe: string) => {
    const phases = `[${question}, ${FAULT}, { recover: { recipe: ${recipe} } }]`
    const head = 'drill: 1\nname: replica\ncluster: dtr-ha.yml\nroles: { operator: ann }'
    writeFileSync(join(site.folder, 'drill.yml'), `${head}\nphases: ${phases}\n`)
    return (await site.type('runbook drill run drill.yml --mode live --yes', 'n')).text
  }
  expect(await run('{ declare: { approve: [lead] } }', 'repair')).toContain('said no')
  expect(await run('{ declare: { approve: [operator] } }', 'undo')).toContain('said no')
  expect(await run('{ declare: { approve: [lead] } }', 'undo')).toMatch(
    /declared by \S+ \(--yes\).*drill ended: done/s,
  )
})

it('says that a drill which stopped before its fault broke nothing, and advises no emergency stop', async () => {
  const { site, text } = await stopDrill([QUESTION, FAULT])
  expect(text).toContain('nothing was broken')
  expect(text).not.toMatch(/not known|drill stop/)
  expect((await succeed(site, 'runbook status dtr-ha.yml')).text).not.toContain('active fault')
})

it('names a stopped drill in `status` for as long as its fault is active', async () => {
  const { site } = await stopDrill([FAULT, QUESTION])
  expect((await site.type('runbook status dtr-ha.yml')).text).toMatch(
    /Drill \S+-replica-\w+ has an active fault on d3\. To undo it, run `runbook drill stop dtr-ha.yml`/,
  )
  await succeed(site, 'runbook drill stop dtr-ha.yml')
  expect((await site.type('runbook status dtr-ha.yml')).text).not.toContain('active fault')
})

it('still names the fault after another command has locked its host', async () => {
  const { site } = await stopDrill([FAULT, QUESTION])
  await site.type('runbook lock break dtr-ha.yml --reason test --yes')
  await succeed(site, 'runbook lock freeze dtr-ha.yml --reason test')
  expect((await site.type('runbook status dtr-ha.yml')).text).toContain('has an active fault on d3')
})
