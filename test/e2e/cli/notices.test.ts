import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import type { Notice } from '../../../src/adapters/notices/targets.ts'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { announcingEnd } from '../../../src/cli/notice.ts'
import { parseCommandLine, runInvocation } from '../../../src/cli/parser.ts'
import { createBareSimulation } from '../../../src/os/bareHost.ts'
import { exit } from '../../../src/os/exit.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { connectSimulatedCluster } from '../../support/simulatedCluster.ts'
import { createTempFolder } from '../../support/tempFolder.ts'
import { captureIo } from './captureIo.ts'
import { interceptCommands } from './wrapSessions.ts'

const FILE_STEP = '{ name: Settings, file: { path: /etc/app.conf, content: new } }'

async function openSite(notify: string, steps: string, status = 200, more = '') {
  const notices: Notice[] = []
  const server = createServer((request, response) => {
    void json(request).then(notice => response.writeHead(status).end(void notices.push(notice as Notice)))
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  const CHAT = `http://127.0.0.1:${(server.address() as AddressInfo).port}/hooks/t0ken`
  const folder = createTempFolder()
  const head = 'runbook: 1\nname: site\nhosts: { h1: 198.51.100.1, h2: 198.51.100.2 }'
  writeFileSync(join(folder, 'runbook.yml'), `${head}\nnotify: { ${notify} }\nsteps: [${steps}]\n${more}`)
  const captured = captureIo(folder, { env: { CHAT, KEY: 'k3y-of-the-app' } })
  const { topology } = await loadValidPlaybook('runbook.yml', captured.io)
  const simulation = { ...createBareSimulation(topology), clockMs: Date.now() }
  const faults = { isFailing: (_argv: readonly string[]) => false }
  const spoil = interceptCommands(({ argv }) => (faults.isFailing(argv) ? exit(1, '', 'no luck') : undefined))
  const io = connectSimulatedCluster(simulation, captured.io, { speedFactor: 5000, spoil })
  const type = (line: string, more: Partial<Io> = {}) => {
    const invocation = parseCommandLine(line.split(' '))
    return announcingEnd(invocation, { ...io, ...more }, one => runInvocation(invocation, one))
  }
  return { notices, type, captured, simulation, folder, env: io.env, faults }
}

it('announces a question, a failed step with the next command, and the end, with secrets masked', async () => {
  const steps = `{ name: Key, hosts: h1, file: { path: /etc/key, content: '\${{ secret("env:KEY") }}' } },
    { name: Ask, pause: { message: 'Go?', always: true } }, { name: Check, hosts: h1, command: cat /etc/key && cat /etc/flag }`
  const { notices, type, simulation } = await openSite('webhook: env:CHAT', steps)
  expect(await type('apply runbook.yml --dry-run')).toBe(0)
  expect(await type('apply runbook.yml --yes')).toBe(19)
  expect(await type('resume --answer yes')).toBe(15)
  Object.assign(simulation.hosts['h1']?.files ?? {}, { '/etc/flag': { content: '', mode: '0644' } })
  expect(await type('resume')).toBe(0)
  expect(notices.map(({ event, subject }) => `${event}: ${subject}`)).toEqual([
    'waits: apply of site (runbook.yml) waits for an answer',
    'failed: resume of site (runbook.yml) failed (exit code 15)',
    'done: resume of site (runbook.yml) is done',
  ])
  expect(notices[1]?.body).toMatch(/failed: Check[^]*No such file[^]*\n\nnext: runbook resume \S+\n\nrun /)
  expect(JSON.stringify(notices)).not.toMatch(/k3y-of-the-app|t0ken/)
})

it('takes its webhook from a variable, as other secret settings do', async () => {
  const { notices, type, folder } = await openSite('webhook: env:CHAT', FILE_STEP)
  const path = join(folder, 'runbook.yml')
  const text = readFileSync(path, 'utf8').replace('env:CHAT', () => "'${{ vars.chat }}'")
  writeFileSync(path, `${text}vars: { chat: '\${{ secret("env:CHAT") }}' }\n`)
  expect(await type('apply runbook.yml --yes')).toBe(0)
  expect(notices.map(({ event }) => event)).toEqual(['done'])
})

it('is silent without work, and announces an error before the first step only if nobody watches', async () => {
  const { notices, type, simulation } = await openSite('webhook: env:CHAT', FILE_STEP)
  await type('apply runbook.yml --yes')
  await type('apply runbook.yml --yes')
  Object.assign(simulation.hosts['h2'] ?? {}, { up: false })
  await expect(type('apply runbook.yml --yes', { interactive: true })).rejects.toThrow('unreachable')
  await expect(type('apply runbook.yml --yes')).rejects.toThrow('unreachable')
  expect(notices.map(({ code }) => code)).toEqual([0, 11])
  expect(notices[1]?.body).toMatch(/h2[^]*nothing was run/)
})

it('keeps the exit code if targets fail, and starts only a program that the caller allows', async () => {
  const notify =
    'webhook: env:CHAT, command: [tee, told], mail: { from: a@b.c, to: [d@b.c], server: env:NONE }'
  const { notices, type, captured, folder, env } = await openSite(
    notify,
    '{ name: Act, command: "true" }',
    500,
  )
  expect(await type('apply runbook.yml --yes')).toBe(0)
  expect(captured.err.match(/^warning: a notice could not be sent/gm)).toHaveLength(3)
  expect(captured.err).toContain('RUNBOOK_NOTICE_COMMANDS=tee')
  expect(captured.err).not.toContain('t0ken')
  expect(notices).toHaveLength(1)
  expect(await type('apply runbook.yml --yes', { env: { ...env, RUNBOOK_NOTICE_COMMANDS: 'tee' } })).toBe(0)
  expect(readFileSync(join(folder, 'told'), 'utf8')).toMatch(/^apply of site \(runbook.yml\) is done\n/)
})

it('announces the chosen events only, and a live drill but no rehearsal', async () => {
  const steps = '{ name: P, package: nginx }, { name: S, service: nginx }'
  const { notices, type, folder } = await openSite('webhook: env:CHAT, on: [failed]', steps)
  const phases = '[{ fault: { faults: [{ do: stop-service, unit: absent, on: { host: h1 } }] } }]'
  const canaries = "{ from: h2, url: 'http://198.51.100.1/', goodRun: 1 }"
  const drill = `drill: 1\nname: stop\ncluster: runbook.yml\ncanaries: ${canaries}\nphases: ${phases}\n`
  writeFileSync(join(folder, 'drill.yml'), drill)
  expect(await type('apply runbook.yml --yes')).toBe(0)
  expect(await type('drill run drill.yml')).toBe(15)
  expect(await type('drill run drill.yml --mode live --yes')).toBe(15)
  expect(notices).toMatchObject([{ subject: 'drill run of site (runbook.yml) failed (exit code 15)' }])
  expect(notices[0]?.body).toMatch(/phase fault: failed[^]*next: runbook drill resume /)
})

it("gives a playbook of steps its inventory's targets", async () => {
  const { notices, type, folder } = await openSite('on: [done]', FILE_STEP)
  writeFileSync(join(folder, 'app.yml'), `runbook: 1\nname: app\nsteps: [${FILE_STEP}]\n`)
  const inventory = 'inventory: 1\nhosts: { h1: 198.51.100.1 }\nnotify: { webhook: env:CHAT }\n'
  writeFileSync(join(folder, 'prod.yml'), inventory)
  expect(await type('apply app.yml -i prod.yml --yes')).toBe(0)
  expect(notices).toMatchObject([{ subject: 'apply of app (app.yml -i prod.yml) is done' }])
})

const SWARM = `docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [h1] }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, stopEngine: false }
`

/** Its webhook answers with status 500, which must change no exit code. */
async function installSwarm() {
  const site = await openSite('webhook: env:CHAT', FILE_STEP, 500, SWARM)
  await site.type('new key')
  await site.type('apply runbook.yml --yes')
  site.notices.length = 0
  return site
}

it('announces a backup, and the failed step of one, but no dry run', async () => {
  const { notices, type, faults } = await installSwarm()
  expect(await type('backup create runbook.yml --dry-run')).toBe(0)
  expect(await type('backup create runbook.yml --yes --backup one')).toBe(0)
  faults.isFailing = argv => argv.includes('runbook-backup-papers')
  expect(await type('backup create runbook.yml --yes --backup two')).toBe(15)
  expect(notices.map(({ subject }) => subject)).toEqual([
    'backup create of site (runbook.yml) is done',
    'backup create of site (runbook.yml) failed (exit code 15)',
  ])
  expect(notices[1]?.body).toMatch(/failed: Save the playbook[^]*\nnext: runbook resume /)
})

it('announces a repair with its verdict and what to do next, unless it had no work', async () => {
  const { notices, type, faults } = await installSwarm()
  expect(await type('repair runbook.yml --yes')).toBe(0)
  await type('exec h1 --write --yes -- systemctl stop docker')
  faults.isFailing = argv => argv.includes('runbook-os-start')
  expect(await type('repair runbook.yml --yes')).toBe(15)
  faults.isFailing = () => false
  expect(await type('repair runbook.yml --yes')).toBe(0)
  expect(notices.map(({ event }) => event)).toEqual(['failed', 'done'])
  expect(notices[0]?.body).toMatch(
    /failed: Start and enable Docker[^]*Engine is stopped[^]*`runbook repair runbook.yml`/,
  )
})

it('announces a live drill that has passed', async () => {
  const steps = '{ name: P, package: nginx }, { name: S, service: nginx }'
  const { notices, type, folder } = await openSite('webhook: env:CHAT', steps, 500)
  const fault = '{ fault: { faults: [{ do: stop-service, unit: nginx, on: { host: h1 } }] } }'
  const phases = `[${fault}, { recover: { recipe: undo } }]`
  const canaries = "{ from: h2, url: 'http://198.51.100.1/', goodRun: 1 }"
  const drill = `drill: 1\nname: stop\ncluster: runbook.yml\ncanaries: ${canaries}\nphases: ${phases}\n`
  writeFileSync(join(folder, 'drill.yml'), drill)
  await type('apply runbook.yml --yes')
  expect(await type('drill run drill.yml --mode rehearse')).toBe(0)
  expect(await type('drill run drill.yml --mode live --yes')).toBe(0)
  expect(notices.slice(1)).toMatchObject([
    { event: 'done', subject: 'drill run of site (runbook.yml) is done' },
  ])
})
