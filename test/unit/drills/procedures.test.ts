import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { drillRun } from '../../../src/cli/commands/drill.ts'
import { drillPlan } from '../../../src/cli/commands/drillPlan.ts'
import { checkDrill, loadValidDrill } from '../../../src/drills/load.ts'
import { openLocalSources } from '../../../src/drills/procedures.ts'
import { captureIo } from '../../e2e/cli/captureIo.ts'
import { createTempFolder } from '../../support/tempFolder.ts'
import { drills } from './onSimulator.ts'

function copyExample(edits: { readonly [file: string]: readonly [string, string] } = {}) {
  const folder = createTempFolder()
  cpSync(join(drills, '../failover'), folder, { recursive: true })
  for (const [file, [from, to]] of Object.entries(edits))
    writeFileSync(join(folder, file), readFileSync(join(folder, file), 'utf8').replace(from, to))
  const printed: string[] = []
  const print = (text: string) => void printed.push(text)
  const io = { ...captureIo(folder).io, out: print, err: print }
  return { folder, io, output: () => printed.join('') }
}

const RUN = { file: 'drill.yml', yes: true, drillsDir: 'drills' }

it('rehearses a command and a procedure, says what it assumed, and claims no objective', async () => {
  const { folder, io, output } = copyExample()
  expect(await drillRun(RUN, io)).toBe(0)
  expect(output()).toMatch(/done: Promote on db2[^]*done: Promote on db1/)
  expect(output()).toMatch(/RTO write +unknown/)
  expect(output()).toMatch(/assumed to succeed, and to repair what the faults broke: 'Read the role on db2'/)
  const report = readFileSync(join(folder, `${/report: (\S+)html/.exec(output())?.[1]}md`), 'utf8')
  expect(report).toMatch(/\| recover \|.*\| the rehearsal: yes \|/)
  expect(report.split('## ')[0]).toMatch(/Fault: Run .*immediate[^]*failover.yml with from=db1, to=db2/)
})

it('assumes that a procedure repairs a built-in fault', async () => {
  const { folder, io, output } = copyExample()
  const phases = `[{ fault: { faults: [{ do: stop-service, unit: postgresql@15-main, on: { hosts: [db1, db2] } }] } }, { detect: {} },
    { recover: { procedure: failover.yml, with: { from: db1, to: db2 } } }, { verify: {} }]`
  const head = 'drill: 1\nname: d\ncluster: database.yml\ncanaries: { service: postgresql }'
  writeFileSync(join(folder, 'drill.yml'), `${head}\nphases: ${phases}\n`)
  expect(await drillPlan({ file: 'drill.yml', json: false }, io)).toBe(0)
  expect(output()).toMatch(/detect +0\/2[^]*verify +2\/2/)
})

it('judges a playbook without a quorum by its client, and assumes that its commands succeed', async () => {
  const { folder, io, output } = copyExample()
  const steps = `[{ name: P, package: nginx }, { name: S, service: nginx }, { name: Cache, command: { argv: [fill], goal: { argv: [is-full] } } }]`
  const hosts = 'hosts: { w1: 198.51.100.1, w2: 198.51.100.2 }'
  writeFileSync(join(folder, 'site.yml'), `runbook: 1\nname: site\n${hosts}\nsteps: ${steps}\n`)
  const phases = `[{ fault: { faults: [{ do: stop-service, unit: nginx, on: { host: w1 } }] } }, { detect: {} }, { recover: { recipe: apply } }, { verify: {} }]`
  const head = "drill: 1\nname: d\ncluster: site.yml\ncanaries: { from: w2, url: 'http://198.51.100.1/' }"
  writeFileSync(join(folder, 'drill.yml'), `${head}\nphases: ${phases}\n`)
  expect(await drillPlan({ file: 'drill.yml', json: false }, io)).toBe(0)
  expect(output()).toMatch(/- S on w1\n 4 {2}verify/)
  expect(output()).toMatch(/Assumed: .*'Cache on w1'/)
})

it.each([
  ['failover.yml', '198.51.100.2', '203.0.113.2', 'reaches db2 as root@203.0.113.2:22'],
  ['drill.yml', 'undo: systemctl restart postgresql@15-main', '', "the fault has no 'undo'"],
  ['drill.yml', 'do: command', 'do: stop-engine', "takes no 'run'"],
  ['drill.yml', 'from: db1, to: db2', 'from: db1', "'to' has no value"],
  ['drill.yml', 'recover: {', 'recover: { recipe: apply,', "takes neither 'procedure' nor 'with'"],
  ['drill.yml', 'procedure: failover.yml,', '', "has neither 'recipe' nor 'procedure'"],
])('refuses %s with %s changed', async (file, from, to, message) => {
  const { folder } = copyExample({ [file]: [from, to] })
  const errors = (await checkDrill(join(folder, 'drill.yml'))).filter(({ severity }) => severity === 'error')
  expect(errors.map(error => error.message.replace(/\w+@/, 'root@')).join()).toContain(message)
})

it("passes on the command's values for which a procedure has a variable, and lets the phase's own win", async () => {
  const { io } = copyExample({
    'database.yml': ['services:', 'vars: { to: a, primary: b, size: 1 }\nservices:'],
  })
  const { procedureByPhase } = await loadValidDrill('drill.yml', { ...io, set: ['to=db1', 'size=2'] })
  expect(procedureByPhase?.get('recover')?.topology.vars).toEqual({ from: 'db1', to: 'db2' })
  expect(procedureByPhase?.get('recover')?.set).toEqual(['to=db1', 'from=db1', 'to=db2'])
})

it("misses a procedure's answers and secrets before any host is contacted", async () => {
  const { io } = copyExample()
  await expect(drillRun({ ...RUN, mode: 'live' }, io)).rejects.toThrow(
    "needs an answer for 'recover', 'switch'",
  )
  const { procedureByPhase } = await loadValidDrill('drill.yml', io)
  await expect(openLocalSources(procedureByPhase, io)).rejects.toThrow('env:DB_PASSWORD')
})
