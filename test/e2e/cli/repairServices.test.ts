// An edit of `services` can make members that work look broken.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { exit } from '../../../src/os/exit.ts'
import { stopService } from '../../../src/simulated/faults/damage.ts'
import { installForTest } from './operated.ts'
import { replaceAnswers } from './wrapSessions.ts'

const HOSTS = ['n1', 'n2', 'n3']
const DB = 'db: { healthy: ask-old-port }'

const writePlaybook = (services: string, port: string, more = ''): string => `runbook: 1
name: site
hosts: { n1: 198.51.100.1, n2: 198.51.100.2, n3: 198.51.100.3 }
services: { ${services} }
steps:
  - { name: Package, package: db-server }
  - { name: Settings, file: { path: /etc/db.conf, content: ${port} } }
  - { name: Restart, service: { name: db, state: restarted }, onChange: Settings }
${more}`

const refuseNewPort = replaceAnswers(argv =>
  argv[4]?.includes('ask-new-port') ? exit(0, '\nrunning 1\n') : undefined,
)

async function repairWithEdit(playbook: string, stopped: readonly string[] = []) {
  const site = await installForTest('site', writePlaybook(DB, 'old'), refuseNewPort)
  writeFileSync(join(site.folder, 'site.yml'), playbook)
  for (const host of stopped) stopService(site.simulation, host, 'db')
  const { text } = await site.type('runbook repair site.yml --yes')
  return { text, ports: HOSTS.map(host => site.simulation.hosts[host]?.files['/etc/db.conf']?.content) }
}

const INSTALL_CACHE = `  - { name: Cache, hosts: [n1, n2], package: cache-server }
  - { name: Start, hosts: [n1, n2], service: { name: cache, state: running } }
`
const CACHE = 'cache: { hosts: [n1, n2], healthy: ask, bootstrap: found, position: measure }'
const WITH_CACHE = writePlaybook(`${DB}, ${CACHE}`, 'new', INSTALL_CACHE)

it.each([
  ['another health check', writePlaybook('db: { healthy: ask-new-port }', 'new').replace(/.*Restart.*/, '')],
  ['a new service', WITH_CACHE],
])('a repair leaves members that work alone, although the playbook has %s', async (_, playbook) => {
  const { text, ports } = await repairWithEdit(playbook)
  expect(ports, text).toEqual(['old', 'old', 'old'])
  expect(text).not.toContain('Stage 1')
})

it('a new service keeps a repair from no stopped member of another one', async () => {
  const { text, ports } = await repairWithEdit(WITH_CACHE, ['n3'])
  expect(ports, text).toEqual(['old', 'old', 'new'])
  expect(text).toContain('site: done')
})
