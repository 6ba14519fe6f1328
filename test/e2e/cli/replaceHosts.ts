import { expect } from 'vitest'
import { createBareSimulation, getOsState } from '../../../src/os/bareHost.ts'
import { powerOff } from '../../../src/simulated/faults/damage.ts'
import { type Operated, rewritePlaybook } from './operated.ts'

type Successors = { readonly [host: string]: string }

/** Puts new machines at new addresses in the place of hosts of the playbook. */
export function writeSuccessors(site: Operated, successors: Successors): void {
  for (const [host, successor] of Object.entries(successors)) {
    const old = site.topology.hosts[host] ?? expect.unreachable()
    const address = old.address.replace(/\d+$/, '1$&')
    rewritePlaybook(site, text => text.replaceAll(host, successor).replace(old.address, address))
    Object.assign(site.simulation.hosts, { [successor]: createBareSimulation(site.topology).hosts[host] })
    Object.assign(getOsState(site.simulation, successor), { hostname: successor, address })
  }
}

/** Like `writeSuccessors`, for hosts that were switched off a minute ago, so that the swarm has noticed. */
export function replaceHosts(site: Operated, successors: Successors): void {
  site.simulation.clockMs -= 60_000
  for (const host of Object.keys(successors)) powerOff(site.simulation, host)
  site.simulation.clockMs += 60_000
  writeSuccessors(site, successors)
}
