// A stack can have a `client` check, which sends a test request to a URL. A staging playbook that extends the production playbook
// inherits these checks. Unless they are redirected, `runbook status` for staging would send its requests to production.
import { dirname, relative, resolve } from 'node:path'
import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import { loadPlaybook } from '../../playbook/read.ts'
import type { Topology } from '../../playbook/topology.ts'
import { withOwnClients } from '../../procedures/copy/clients.ts'
import { warnOfReplacedClients } from '../../procedures/copy/remainingWays.ts'
import { listRunnablePlaybooksBasedOn, listBasesOfPlaybook } from './environments.ts'
import { listNeighbours } from './inventories.ts'

/**
 * Keeps a playbook that extends another from sending its test requests (`client` checks) to the other playbook's cluster.
 * Returns a function that rewrites the inherited checks, and warnings about the rewritten checks.
 */
export function redirectClientsOfEnvironment(path: string, topology: Topology, set: readonly string[]) {
  const originals = listOriginals(path, topology, set)
  const redirect = (one: Topology) =>
    originals.reduce((copy, original) => withOwnClients(original, copy), one)
  return {
    redirect,
    findings: downgradeAcceptedFindings(topology, warnOfReplacedClients(redirect(topology))),
  }
}

/**
 * Lists the clusters from which this playbook may have inherited settings: those of its base playbooks.
 * For a playbook marked as a `copy`, this includes the other environments with the same base playbook.
 */
function listOriginals(path: string, topology: Topology, set: readonly string[]): readonly Topology[] {
  const bases = listBasesOfPlaybook(path)
  const siblings = topology.copy ? listSiblings(path, bases) : []
  const { copy, inventory } = topology
  const neighbours = copy && inventory !== undefined ? listNeighbours(inventory, path) : []
  const load = (file: string, other?: string) =>
    loadPlaybook(file, undefined, set, false, other).topology ??
    loadPlaybook(file, undefined, [], false, other).topology ??
    []
  const environments = [
    ...siblings.flatMap(file => load(file)),
    ...neighbours.flatMap(other => load(path, other)),
  ]
  const ownAddresses = Object.values(topology.hosts).map(({ address }) => address)
  const isOtherCluster = ({ name, hosts }: Topology): boolean =>
    name !== topology.name && !Object.values(hosts).some(({ address }) => ownAddresses.includes(address))
  return [...bases.flatMap(file => load(file)), ...environments.filter(other => !other.copy)].filter(
    isOtherCluster,
  )
}

function listSiblings(path: string, bases: readonly string[]): readonly string[] {
  const folder = dirname(path)
  return listRunnablePlaybooksBasedOn(relative(folder, bases.at(-1) ?? path), folder)
    .map(file => resolve(folder, file))
    .filter(file => file !== path && !bases.includes(file))
    .filter(file => !listBasesOfPlaybook(file).includes(path))
}
