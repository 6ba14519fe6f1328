import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { loadValidPlaybook } from '../../../../src/workflow/observe/load.ts'
import {
  rehearsePlan,
  createSimulatedHosts,
  planAgainstSimulatedHosts,
} from '../../../../src/workflow/plans/rehearsal.ts'
import type { Io } from '../../../../src/adapters/terminal/io.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

const folder = createTempFolder()

const io = {
  cwd: folder,
  env: {},
  coloured: { err: false },
  err: (text: string) => {
    throw new Error(text)
  },
} as unknown as Io
const small = ['runbook: 1', 'name: makes', 'hosts: { a: { address: 192.0.2.1 } }', 'steps:']
const unit = '"[Service]\\nExecStart=/bin/sleep 1d\\n[Install]\\nWantedBy=multi-user.target\\n"'
const swarm = [
  'runbook: 1',
  'name: makes',
  'hosts: { m: { address: 192.0.2.1 } }',
  'docker: { version: "19.03" }',
  'ucp: { version: 3.2.6, managers: [m], adminPassword: env:UCP_ADMIN_PASSWORD }',
  'steps:',
]

async function rehearsed(lines: readonly string[], most = 8) {
  const file = join(folder, 'site.yml')
  writeFileSync(file, `${lines.join('\n')}\n`)
  const playbook = await loadValidPlaybook(file, io)
  const hosts = await createSimulatedHosts(playbook)
  const observation = await planAgainstSimulatedHosts(playbook, hosts.simulation)
  return rehearsePlan(playbook, { ...observation, level: 'live' }, hosts, { most, seed: 1 })
}

it.each<[string, readonly string[]]>([
  [
    'a unit whose file a step writes',
    [
      ...small,
      `  - { name: Unit, file: { path: /etc/systemd/system/tidy.service, content: ${unit} } }`,
      '  - { name: Run it, service: { name: tidy } }',
    ],
  ],
  [
    'a timer, and a unit made from a template',
    [
      ...small,
      `  - { name: Timer, file: { path: /etc/systemd/system/tidy.timer, content: ${unit} } }`,
      `  - { name: Template, file: { path: /etc/systemd/system/tidy@.service, content: ${unit} } }`,
      '  - { name: Run timer, service: { name: tidy.timer } }',
      '  - { name: Run one, service: { name: tidy@one } }',
    ],
  ],
  [
    'a package that the simulated source does not list, with its service',
    [
      ...small,
      '  - { name: Package, package: { names: [tuned] } }',
      '  - { name: Run it, service: { name: tuned } }',
    ],
  ],
  [
    'users that steps and commands make, and those that each machine has',
    [
      ...small,
      '  - { name: User, user: { name: app } }',
      '  - { name: Group, command: { argv: [groupadd, --system, web] } }',
      '  - { name: Command, command: { argv: [useradd, --system, web] } }',
      '  - { name: One, file: { path: /srv/one, content: x, owner: app } }',
      '  - { name: Two, file: { path: /srv/two, content: x, owner: web } }',
      '  - { name: Three, file: { path: /srv/three, content: x, owner: www-data } }',
    ],
  ],
  [
    'a swarm that a command begins, told by a line of shell that no model knows',
    [
      ...swarm,
      '  - name: Begin the swarm',
      '    after: docker',
      '    before: ucp',
      '    command:',
      "      argv: [docker, swarm, init, --advertise-addr, 192.0.2.1, --data-path-port, '5789']",
      `      unless: { shell: "docker info --format '{{.Swarm.LocalNodeState}}' | grep -qx active" }`,
    ],
  ],
  [
    'a command of a program that is there only later, and that no model knows',
    [
      ...swarm,
      '  - name: Own network',
      '    after: ucp',
      '    command:',
      '      argv: [docker, network, create, --driver, overlay, own]',
      '      unless: { argv: [docker, network, inspect, own] }',
    ],
  ],
])('simulated hosts know %s', async (_, lines) => {
  expect(await rehearsed(lines)).toMatchObject({ stuck: [], diverged: [], wrong: [] })
})

it('says by name which unit simulated hosts know nothing of', async () => {
  await expect(rehearsed([...small, '  - { name: Run it, service: { name: lldpd } }'])).rejects.toThrow(
    'not modelled: systemctl enable lldpd',
  )
})
