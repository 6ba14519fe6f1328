import { productsForMigration } from '../../catalog/migrate/products.ts'
import { describeDtrEndpoint, describeRegistryEndpoint } from '../../catalog/migrate/registries.ts'
import { chooseDonorReplica, asDtrTopology } from '../../catalog/dtr/questions.ts'
import { askServiceImages } from '../../catalog/dtr/serviceImages.ts'
import { lookUpAnswer, factKey } from '../../plan/fact.ts'
import type { Json } from '../../plan/step.ts'
import { UnboundValueError } from '../../run/bind.ts'
import { resolveRegistryAccess } from '../../run/copyOp.ts'
import { type CopyResult, type CopyProgress, type OpenImageCopy, RegistryError } from '../../run/images.ts'
import type { World } from '../../run/world.ts'
import type { MigrationPlaybooks } from '../migrationPlaybooks.ts'
import { readHosts, requireNoErrorFindings, requireReachable } from '../reach/readHosts.ts'
import { Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import { type UnmigratedData, listUnmigratedData } from './leftBehind.ts'

const ASK_AT_ONCE = 8

/** Operations on the source and target registry of a migration. */
export interface OpenMigration {
  readonly what: OpenImageCopy
  /** Images that swarm services refer to by digest. Undefined if the manager could not list them. */
  readonly used: readonly string[] | undefined
  readonly behind: () => Promise<UnmigratedData>
  readonly copy: (options: {
    readonly look?: boolean
    readonly signal?: AbortSignal
    readonly onState?: (state: CopyProgress) => void
  }) => Promise<CopyResult>
}

/**
 * Gathers the addresses, certificates and in-use images needed for a migration, without changing any host. Throws if
 * clients already push to the new registry, because copying would overwrite newer images.
 */
export async function openMigration(
  { old, young, spec }: MigrationPlaybooks,
  { except, parallel }: { readonly except: readonly string[]; readonly parallel: number },
  io: Io,
): Promise<OpenMigration> {
  const wanted = asDtrTopology(old.topology)
  if (!wanted) throw new Quit('usage', `${old.file} has no replica of DTR`)
  const products = productsForMigration({ way: 'copy', young, spec, also: [], except })
  const into = describeRegistryEndpoint(young, spec)
  const logins = [into.login, wanted.ucp.adminPassword]
  const { world, sessions, seen } = await readHosts(old, products, 'look', io, undefined, logins)
  try {
    // Unreachable replicas are acceptable, since any running replica can serve the images.
    requireReachable(
      seen,
      wanted.dtr.replicas.map(({ host }) => host),
    )
    requireNoErrorFindings(seen)
    const donor = chooseDonorReplica(wanted, seen.facts)
    const late = (ref: Parameters<typeof factKey>[0]): Promise<Json | undefined> =>
      Promise.resolve(seen.facts.get(factKey(ref)))
    const used = lookUpAnswer(askServiceImages(wanted), seen.facts) ?? undefined
    const what: OpenImageCopy = {
      copy: await quitOnRegistryError(resolveRegistryAccess(describeDtrEndpoint(wanted, donor), world, late)),
      into: await resolveRegistryAccess(into, world, late),
      also: used ?? [],
      except,
    }
    return {
      what,
      used,
      behind: () =>
        quitOnRegistryError(listUnmigratedData(what.copy, { clock: io.clock, most: ASK_AT_ONCE })),
      copy: options => quitOnRegistryError(requireImageCopier(world)(what, { ...options, parallel })),
    }
  } finally {
    await sessions.closeAll()
  }
}

function requireImageCopier({ copyImages }: World): NonNullable<World['copyImages']> {
  if (copyImages === undefined) throw new Error('this world copies no images')
  return copyImages
}

async function quitOnRegistryError<T>(operation: Promise<T>): Promise<T> {
  try {
    return await operation
  } catch (error) {
    if (error instanceof RegistryError) throw new Quit('unreachable', error.message, error.help)
    if (error instanceof UnboundValueError)
      throw new Quit('unreachable', error.message, 'a replica of DTR has to be up: `runbook status FILE`')
    throw error
  }
}
