import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { readSavedPlan } from '../../../src/plan/saved.ts'
import { powerOff } from '../../../src/simulated/faults/damage.ts'
import { listPlanImpacts } from '../../../src/views/impact.ts'
import { listPendingSteps } from '../../../src/views/overview.ts'
import { checkPlaybook } from '../../../src/workflow/observe/load.ts'
import { getPlanReport } from '../../../src/workflow/plans/planFile.ts'
import { addMachines } from '../../../src/workflow/sandbox/machines.ts'
import { getMachineKey, type SandboxHosts } from '../../../src/workflow/sandbox/state.ts'
import { editPlaybook, installForTest } from '../cli/operated.ts'

type Edit = readonly [from: string | RegExp, to: string]
const host = (name: string, octet: number): Edit => [
  '  lb1:',
  `  ${name}: { address: 198.51.100.${octet}, site: c }\n  lb1:`,
]
const append = (text: string): Edit => [/$/, `${text}\n`]
const backup = append(
  'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }',
)
const ucp = (line: string): Edit => ['  adminUsername', `  ${line}\n  adminUsername`]

const EDITS: { readonly [name: string]: readonly Edit[] } = {
  'replaces replica d3 by d4': [host('d4', 24), ['host: d3', 'host: d4']],
  'moves a replica': [['100.23', '100.29']],
  'moves a secret': [['env:UCP_ADMIN_PASSWORD', 'file:password']],
  'moves a manager': [['100.13', '100.19']],
  'moves a worker': [['100.32', '100.39']],
  'moves the balancer': [['100.10', '100.9']],
  'moves two managers': [
    ['100.13', '100.19'],
    ['100.12', '100.18'],
  ],
  'renames a worker': [[/w2/g, 'w9']],
  'renames a replica': [[/\bd3/g, 'd9']],
  'renames the cluster': [['name: dtr-ha', 'name: other']],
  'adds a worker': [host('w3', 33), ['w1, w2', 'w1, w2, w3']],
  'drops a worker': [
    ['w1, w2', 'w1'],
    [/ {2}w2:.*\n/, ''],
  ],
  'removes a worker': [['w1, w2', 'w1'], append('absent: { nodes: [w2] }')],
  'adds two managers': [host('m4', 14), host('m5', 15), ['m2, m3', 'm2, m3, m4, m5']],
  'replaces a manager': [host('m4', 14), ['m2, m3', 'm2, m4'], append('absent: { nodes: [m3] }')],
  'removes two managers': [['m1, m2, m3', 'm1'], append('absent: { nodes: [m2, m3] }')],
  'promotes the workers': [
    ['m2, m3', 'm2, m3, w1, w2'],
    ['[w1, w2]', '[]'],
  ],
  'demotes two managers': [
    ['m1, m2, m3', 'm1'],
    ['w1, w2', 'w1, w2, m2, m3'],
  ],
  'reorders the managers': [['m1, m2, m3', 'm3, m2, m1']],
  'adds two replicas': [host('d4', 24), host('d5', 25), ['host: d3', 'host: d3\n    - d4\n    - d5']],
  'drops two replicas': [[/ {4}- host: d[23]\n/g, '']],
  'upgrades DTR': [['2.7.6', '2.7.8']],
  'upgrades DTR with backups': [['2.7.6', '2.7.8'], backup],
  'downgrades DTR': [['2.7.6', '2.7.4']],
  'upgrades UCP': [['3.2.6', '3.2.8']],
  'downgrades UCP': [['3.2.6', '3.2.4']],
  'raises the package': [['19.03.5', '19.03.8']],
  'changes the export': [['export/dtr', 'export/new']],
  'changes the NFS server': [['100.40', '100.41']],
  'renames the registry': [[/dtr\.example/g, 'images.example']],
  'renames UCP': [['ucp.example', 'admin.example']],
  'changes a port': [['8443', '9443']],
  'changes the balancer': [['kind: haproxy', 'kind: nginx']],
  'adds a balancer': [host('lb2', 9), ['[lb1]', '[lb1, lb2]']],
  'changes a site': [['23, site: c', '23, site: a']],
  'changes the admin': [['Username: admin', 'Username: boss']],
  'adds a comment': [ucp('# reviewed')],
  'adds backups': [backup],
  'restarts the engines': [append('steps: [{ name: a, hosts: manager, command: systemctl restart docker }]')],
  'stops the engines': [
    append('steps: [{ name: a, hosts: manager, service: { name: docker, state: stopped } }]'),
  ],
}

describe('the offline review agrees with the plan against the hosts', () => {
  it.each(Object.entries(EDITS).slice(0, process.env['ALL_CHANGES'] ? undefined : 3))(
    'if an edit %s',
    async (name, edits) => {
      const machines: SandboxHosts['machines'] = {}
      const site = await installForTest(
        'dtr-ha',
        '',
        connect => to => connect({ ...to, name: machines[getMachineKey(to)]?.id ?? to.name }),
      )
      const { folder, simulation } = site
      writeFileSync(join(folder, 'password'), 'Pa55-phrase', { mode: 0o600 })
      copyFileSync(join(folder, 'dtr-ha.yml'), join(folder, 'old.yml'))
      for (const [from, to] of edits) editPlaybook(site, from, to)
      const { topology, diagnostics } = await checkPlaybook(join(folder, 'dtr-ha.yml'))
      if (!topology) throw new Error(diagnostics.map(({ message }) => message).join('\n'))
      for (const one of [site.topology, topology]) addMachines({ simulation, machines, commands: {} }, one)
      // As the review says, a machine whose host has moved is off, and the swarm has had time to notice.
      simulation.clockMs -= 60_000
      for (const old of Object.values(site.topology.hosts))
        if ((topology.hosts[old.name] ?? old).address !== old.address) powerOff(simulation, old.name)
      const plan = async (file: string, flags = '') => {
        const { text } = await site.type(`runbook plan dtr-ha.yml --format md -o ${file}${flags}`)
        const report = getPlanReport(readSavedPlan(readFileSync(join(folder, file), 'utf8')))
        const refusals = report.findings.filter(
          ({ finding }) => finding.severity === 'error' || finding.message.includes('apply will require'),
        )
        const outcome = {
          changes: listPendingSteps(report)
            .map(step => `${step.kind}@${step.host} ${step.risk}`)
            .sort(),
          impacts: listPlanImpacts(report).map(({ label }) => label),
          refusals: refusals.map(({ finding }) => finding.code).sort(),
        }
        return { text, outcome }
      }
      const review = await plan('review.json', ' --offline --after old.yml')
      expect(review.outcome).toEqual((await plan('live.json')).outcome)
      if (name.includes(' by ')) expect(review.text).toContain(`This edit ${name}.`)
    },
  )
})
