import { getOsState } from '../../../src/os/bareHost.ts'
import { listOutages } from './damage.ts'
import { stackSets } from './kinds.ts'
import { listRuns, listUsedHosts, type Site } from './site.ts'
import { mishapKinds } from './terminal.ts'
import { listVolumeChoices } from './volumes.ts'

/** Draws the next event of a life. @param random returns numbers from 0 to below 1 */
export function drawEvent(site: Site, random: () => number): string {
  const { kind, playbook, simulation } = site
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)] as T
  const pickSmall = (most: number): number => Math.floor(random() ** 3 * most)
  const host = pick(listUsedHosts(playbook))
  const outages = listOutages(site)
  const [key, values] = pick(Object.entries(kind.edits))
  const units = Object.keys(getOsState(simulation, host).services).filter(
    unit => !/^(ssh|unattended)/.test(unit),
  )
  const files = Object.keys(simulation.hosts[host]?.files ?? {}).filter(
    path => /^\/etc\/.*[^/]$/.test(path) && !/loaded$/.test(path),
  )
  const replica = playbook.dtr && pick(playbook.dtr.replicas).host
  const member = replica ?? (playbook.registry && pick(playbook.registry.hosts))
  const outage = pick(outages) as string | undefined
  const hasEngines = playbook.ucp ?? playbook.swarm
  const newName = [6, 7, 8, 9].map(n => host.replace(/\d+$/, String(n))).find(name => !simulation.hosts[name])
  const hasMembers = hasEngines ?? playbook.registry ?? playbook.services
  // Each choice has a weight, a condition under which it can happen, and its event.
  const choices: readonly (readonly [number, unknown, string])[] = [
    [16, true, 'follow-advice'],
    [6, true, 'apply'],
    [6, true, 'apply --prune'],
    [2, playbook.backup, 'backup create'],
    [1, playbook.registry, 'collect'],
    [4, listRuns().length, 'rollback'],
    [0.5, playbook.backup, 'reset'],
    [0.3, kind.drills.length, `drill ${pick(kind.drills)}`],
    [18, true, `set ${key} ${JSON.stringify(pick(values))}`],
    [2, kind.customSteps, `own-steps ${pick([1, 2, 3])}`],
    [2, kind.rotated.length, `rotate ${pick(kind.rotated)}`],
    [6, hasEngines && !playbook.stacks?.store, `set stacks ${JSON.stringify(hasEngines && pick(stackSets))}`],
    [2, playbook.stacks?.shop, 'rotate SHOP_API_TOKEN'],
    [2, playbook.stacks?.shop ?? playbook.stacks?.store, 'remove-stack'],
    [12, true, `next-run ${pick(mishapKinds)} ${pickSmall(25)} ${pickSmall(12)}`],
    [2, true, `days-pass ${pick([1, 40, 400])}`],
    [4, true, `power-off ${host}`],
    [12, outage, outage === 'storage' ? 'repair-storage' : `power-on ${outage ?? ''}`],
    [2, true, `reboot ${host}`],
    [4, true, `replace-disk ${host}`],
    [2, hasMembers && newName, `successor ${host} ${newName ?? ''}`],
    [1, hasMembers, `successor ${host} ${host}`],
    [5, units.length, `stop ${host} ${pick(units)}`],
    [2, files.length, `delete-file ${host} ${pick(files)}`],
    [3, replica, `stop-replica ${replica ?? ''}`],
    [2, replica, `wipe-replica ${replica ?? ''}`],
    [2, member, `drain-by-hand ${member ?? ''}`],
    [2, true, 'power-cut'],
    [2, hasEngines, 'stop-engines'],
    [0.5, true, 'lose-all-hosts'],
    [0.5, playbook.storage, 'lose-storage'],
    [1, playbook.storage, 'storage-down'],
    [1, playbook.storage, 'storage-full'],
    [0.5, playbook.ucp, 'expire-certificates'],
    ...listVolumeChoices(site, pick),
  ]
  const possible = choices.filter(([, condition]) => condition)
  let rest = random() * possible.reduce((sum, [weight]) => sum + weight, 0)
  return possible.find(([weight]) => (rest -= weight) < 0)?.[2] ?? 'follow-advice'
}
