import { join } from 'node:path'
import { expect, it } from 'vitest'
import { products } from '../../../src/procedures/catalog/products.ts'
import { factKey } from '../../../src/plan/fact.ts'
import { checkOperatingSystems } from '../../../src/procedures/apply/os/findings.ts'
import { checkPlaybookRules } from '../../../src/procedures/catalog/rules.ts'
import { loadPlaybook, readPlaybook } from '../../../src/playbook/read.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import { compilePlanOffline } from '../../../src/workflow/observe/observation.ts'
import { listHostsToLock } from '../../../src/workflow/runs/runLocked.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'

function read(text: string): Topology {
  const { topology, diagnostics } = readPlaybook(text, 'x.yml', () => 'missing', checkPlaybookRules)
  if (topology === undefined) throw new Error(diagnostics.map(({ message }) => message).join('\n'))
  return topology
}
const asked = (topology: Topology): readonly string[] =>
  [...new Set(compilePlanOffline(topology, 'x', products).refs.map(({ host }) => host))].sort()

it('neither asks nor locks a host that others are only reached through', () => {
  const { topology } = loadPlaybook(join(findPackageRoot(), 'playbooks/dtr-5-s3.yml'))
  if (topology === undefined) throw new Error('the example has errors')
  expect(topology.hosts['m1']?.jump).toBe('bastion')
  const { plan } = compilePlanOffline(topology, 'x', products)
  expect(asked(topology)).not.toContain('bastion')
  expect(listHostsToLock(plan)).not.toContain('bastion')
  expect(listHostsToLock(plan)).toHaveLength(Object.keys(topology.hosts).length - 1)
})

const STEPS = `runbook: 1
name: prep
hosts:
  a: { address: 127.0.0.1, port: 22031, roles: [web] }
  b: { address: 127.0.0.1, port: 22032, roles: [web] }
  c: { address: 127.0.0.9, roles: [db] }
steps:
  - { name: greet, hosts: [web], file: { path: /etc/motd, content: hello, mode: '0644' } }
`

it('holds hosts to the rules of a cluster only where there is one', () => {
  const topology = read(STEPS)
  // Nothing is done on c, so it need not answer.
  expect(Object.keys(topology.hosts)).toContain('c')
  expect(asked(topology)).toEqual(['a', 'b'])
  // Clones of one image, whose names a step may be about to change.
  const clone = { hostname: 'localhost', curl: false, root: true }
  const seen = new Map(['a', 'b'].map(host => [factKey({ fact: 'os.machine', host }), clone]))
  expect(checkOperatingSystems(topology, seen)).toEqual([])
  expect(() => read(STEPS.replace('port: 22032', 'port: 22031'))).toThrow("'b' has the same address as 'a'")
})
