import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import type { SimulationOptions } from '../../support/simulatedCluster.ts'
import { captureIo } from './captureIo.ts'
import {
  editPlaybook,
  type Operated,
  operateInstalled,
  operateOnce,
  rewritePlaybook,
  succeed,
} from './operated.ts'
import { createBareSimulation } from '../../../src/os/bareHost.ts'
import { changeStores, powerOff } from '../../../src/simulated/faults/damage.ts'
import { simulateDtrCanary } from '../../../src/simulated/faults/dtrCanary.ts'
import { simulateRegistryCanary } from '../../../src/simulated/faults/registryCanary.ts'
import { getServiceKeys } from '../../../src/simulated/state/customServices.ts'
import { getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { sha256Hex } from '../../../src/plan/canonical.ts'
import { isSetName } from '../../../src/products/backupSets/backupSet.ts'

export const BACKUP =
  'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }\n'

export function request({ simulation }: Operated, verb: 'push' | 'pull', image: string): boolean {
  const dtr = getSimulatedDtr(simulation)
  const [repository = '', tag = ''] = image.split(':')
  const host = Object.keys(simulation.hosts).find(name => simulation.hosts[name]?.up) ?? ''
  return (verb === 'push' ? ['prepare', 'push'] : ['find']).every(action => {
    const args = [action, 'dtr.example.com', repository, tag, `sha256:${sha256Hex(image)}`]
    const answer = (dtr ? simulateDtrCanary : simulateRegistryCanary)(
      simulation,
      host,
      args,
      'user = "admin:Pa55-phrase"',
    )
    return ('finish' in answer ? answer.finish(simulation) : answer).code === 0
  })
}

/** Opens a site whose backup has the image team/app:1, or the key 'old' of its service kv. */
export async function openBackedUp(name: string, more = BACKUP, faults?: SimulationOptions['spoil']) {
  const prepare = async () => {
    const site = await operateInstalled(name, more)
    if (site.topology.dtr ?? site.topology.registry) expect(request(site, 'push', 'team/app:1')).toBe(true)
    else getServiceKeys(site.simulation, 'kv').push('old')
    await succeed(site, `runbook backup create ${name}.yml --yes`)
    return site
  }
  const site = await operateOnce(`${name} before other machines, ${more}`, prepare, faults)
  onTestFinished(() => rmSync(site.folder, { recursive: true, force: true }))
  return site
}

export function replaceStorage(site: Operated): void {
  changeStores(site.simulation, { down: true })
  editPlaybook(site, '100.40', '100.41')
}

/** Edits the playbook. The storage, the controller's runs and the hosts that it no longer names are lost, and its new hosts are bare. */
export async function replaceMachines(site: Operated, edit: (playbook: string) => string): Promise<void> {
  const { simulation, folder, name } = site
  rewritePlaybook(site, edit)
  const { topology } = await loadValidPlaybook(`${name}.yml`, captureIo(folder).io)
  for (const host of Object.keys(simulation.hosts)) if (!topology.hosts[host]) powerOff(simulation, host)
  for (const [host, bare] of Object.entries(createBareSimulation(topology).hosts))
    simulation.hosts[host] ??= bare
  changeStores(simulation, { down: true })
  rmSync(join(folder, '.runbook'), { recursive: true })
}

export const SERVICE = `runbook: 1
name: site
hosts:
  e1: { address: 198.51.100.1, roles: [kv] }
  e2: { address: 198.51.100.2, roles: [kv] }
  e3: { address: 198.51.100.3, roles: [kv] }
  lb1: { address: 198.51.100.8, roles: [front] }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
services:
  kv: { hosts: kv, healthy: kv-health, data: { dump: kv-dump, load: kv-load, folder: /var/lib/kv } }
steps:
  - { name: kv package, hosts: kv, package: kv-server }
  - { name: kv service, hosts: kv, service: kv }
  - { name: proxy package, hosts: front, package: proxy }
  - { name: proxy service, hosts: front, service: proxy }
`

/** Gives every host another name, and every host and storage another address. */
export const moveSite = (playbook: string): string =>
  playbook.replaceAll(/\b(r|e|lb)(\d)\b/g, 'new-$1$2').replaceAll('198.51.100', '203.0.113')

export function formatRepair({ folder, name }: Operated): string {
  return `runbook repair ${name}.yml --yes --restore ${readdirSync(join(folder, 'backups')).find(isSetName)}`
}
