import { migrating } from '../../catalog/migrate/products.ts'
import { dtrImages, openImages } from '../../catalog/migrate/registries.ts'
import { donorOf, wantedOf } from '../../catalog/dtr/questions.ts'
import { askUsed } from '../../catalog/dtr/used.ts'
import { answerTo, factKey } from '../../plan/fact.ts'
import type { Json } from '../../plan/step.ts'
import { Unbound } from '../../run/bind.ts'
import { openedRegistry } from '../../run/copyOp.ts'
import { type Copied, type CopyState, type OpenImageCopy, RegistryError } from '../../run/images.ts'
import type { World } from '../../run/world.ts'
import type { BothPlaybooks } from '../bothPlaybooks.ts'
import { readHosts, requireAllowed, requireReachable } from '../reach/readHosts.ts'
import { Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import { type LeftBehind, leftBehind } from './leftBehind.ts'

const ASK_AT_ONCE = 8

/** Operations on the source and target registry of a migration. */
export interface Opened {
  readonly what: OpenImageCopy
  /** Images that swarm services refer to by digest. Undefined if the manager could not list them. */
  readonly used: readonly string[] | undefined
  readonly behind: () => Promise<LeftBehind>
  readonly copy: (options: {
    readonly look?: boolean
    readonly signal?: AbortSignal
    readonly onState?: (state: CopyState) => void
  }) => Promise<Copied>
}

/**
 * Gathers the addresses, certificates and in-use images needed for a migration, without changing any host. Throws if
 * clients already push to the new registry, because copying would overwrite newer images.
 */
export async function openBoth(
  { old, young, spec }: BothPlaybooks,
  { except, parallel }: { readonly except: readonly string[]; readonly parallel: number },
  io: Io,
): Promise<Opened> {
  const wanted = wantedOf(old.topology)
  if (!wanted) throw new Quit('usage', `${old.file} has no replica of DTR`)
  const products = migrating({ way: 'copy', young, spec, also: [], except })
  const into = openImages(young, spec)
  const logins = [into.login, wanted.ucp.adminPassword]
  const { world, sessions, seen } = await readHosts(old, products, 'look', io, undefined, logins)
  try {
    // Unreachable replicas are acceptable, since any running replica can serve the images.
    requireReachable(
      seen,
      wanted.dtr.replicas.map(({ host }) => host),
    )
    requireAllowed(seen)
    const donor = donorOf(wanted, seen.facts)
    const late = (ref: Parameters<typeof factKey>[0]): Promise<Json | undefined> =>
      Promise.resolve(seen.facts.get(factKey(ref)))
    const used = answerTo(askUsed(wanted), seen.facts) ?? undefined
    const what: OpenImageCopy = {
      copy: await orQuit(openedRegistry(dtrImages(wanted, donor), world, late)),
      into: await openedRegistry(into, world, late),
      also: used ?? [],
      except,
    }
    return {
      what,
      used,
      behind: () => orQuit(leftBehind(what.copy, { clock: io.clock, most: ASK_AT_ONCE })),
      copy: options => orQuit(copierOf(world)(what, { ...options, parallel })),
    }
  } finally {
    await sessions.closeAll()
  }
}

function copierOf({ copyImages }: World): NonNullable<World['copyImages']> {
  if (copyImages === undefined) throw new Error('this world copies no images')
  return copyImages
}

async function orQuit<T>(operation: Promise<T>): Promise<T> {
  try {
    return await operation
  } catch (error) {
    if (error instanceof RegistryError) throw new Quit('unreachable', error.message, error.help)
    if (error instanceof Unbound)
      throw new Quit('unreachable', error.message, 'a replica of DTR has to be up: `runbook status FILE`')
    throw error
  }
}
