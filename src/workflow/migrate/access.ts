import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { Product } from '../../compile/product.ts'
import { lookUpAnswer, factKey, type Facts } from '../../plan/fact.ts'
import type { FactRef, ImageRegistry } from '../../plan/step.ts'
import { buildDtrEndpoint } from '../../procedures/migrate/registries.ts'
import { chooseContactReplica, asDtrTopology, type DtrTopology } from '../../products/dtr/queries.ts'
import { queryImagesUsedBySwarmServices } from '../../products/dtr/serviceImages.ts'
import { UnboundValueError } from '../../run/bind.ts'
import { resolveRegistryCredentials } from '../../run/copyOp.ts'
import { EmptySelectionError, type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { openHostSessions } from '../observe/hostSessions.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { readHosts, requireNoErrorFindings, requireReachable } from '../observe/readHosts.ts'

export function requireDtr({ file, topology }: ValidPlaybook): DtrTopology {
  const dtrTopology = asDtrTopology(topology)
  if (dtrTopology) return dtrTopology
  throw new CommandError(
    'usage',
    `${file} has no 'dtr' section`,
    'give the playbook that declares DTR; `runbook init` generates one from a running cluster',
  )
}

/**
 * Queries the hosts for the connection details of Docker Trusted Registry (DTR). Changes nothing.
 * @returns those details, and the images that swarm services reference by digest (if a manager could list them)
 * @throws CommandError if a safety rule fails, for example because clients already push to the new registry
 */
export async function loadDtrAccess(
  playbook: ValidPlaybook,
  products: readonly Product[],
  io: Io,
): Promise<{ readonly dtr: OpenImageRegistry; readonly used: readonly string[] | undefined }> {
  const dtrTopology = requireDtr(playbook)
  const { runtime, sessions, observation } = await readHosts(playbook, products, 'look', io, {
    alsoNeeded: dtrTopology.ucp.adminPassword,
  })
  await sessions.closeAll()
  // Unreachable replicas are acceptable, since any running replica can serve the images.
  const replicaHosts = dtrTopology.dtr.replicas.map(({ host }) => host)
  requireReachable(observation, replicaHosts)
  requireNoErrorFindings(observation)
  const endpoint = buildDtrEndpoint(dtrTopology, chooseContactReplica(dtrTopology, observation.facts))
  const readFact = createFactReader(observation.facts)
  const dtr = await failOnRegistryError(resolveRegistryCredentials(endpoint, runtime, readFact))
  const used = lookUpAnswer(queryImagesUsedBySwarmServices(dtrTopology), observation.facts) ?? undefined
  return { dtr, used }
}

const createFactReader = (facts: Facts) => (ref: FactRef) => Promise.resolve(facts.get(factKey(ref)))

/** Resolves the credentials and files of a registry without contacting any host. */
export async function loadRegistryCredentials(
  registry: ImageRegistry,
  { topology, folder }: ValidPlaybook,
  io: Io,
): Promise<OpenImageRegistry> {
  const noHosts = { hosts: {}, ssh: topology.ssh }
  const { runtime: secretsAndFiles } = await openHostSessions(noHosts, folder, io, registry, 'look')
  return resolveRegistryCredentials(registry, secretsAndFiles, createFactReader(new Map()))
}

export async function failOnRegistryError<T>(operation: Promise<T>): Promise<T> {
  try {
    return await operation
  } catch (error) {
    if (error instanceof RegistryError)
      throw new CommandError(
        error instanceof EmptySelectionError ? 'usage' : 'unreachable',
        sanitizeOutput(error.message),
        error.help,
      )
    if (error instanceof UnboundValueError)
      throw new CommandError(
        'unreachable',
        error.message,
        'at least one DTR replica must be running; check with `runbook status FILE`',
      )
    throw error
  }
}
