import { type CopyResult, type CopyImages, type OpenImageCopy, RegistryError } from '../../run/images.ts'
import { type Clock, monotonicMs } from '../../run/runtime.ts'
import { sleepUnlessAborted } from './connection.ts'
import { copyAllImages } from './copyPass.ts'
import { openLedger } from './ledger.ts'
import { waitForMode } from './readOnlyMode.ts'
import { withForbiddenImagesAsMissing, type Registry, withRegistry } from './registry.ts'

const PARALLEL = 8
/** One connection for each layer that is copied in parallel. */
const CONNECTIONS_PER_IMAGE = 3

/**
 * Creates the function that copies images from one registry to another.
 * @param waitMs maximum total time to wait between the retries of one request, for example if a registry is overloaded
 */
export function createImageCopier(clock: Clock, waitMs?: number): CopyImages {
  return async (request, options = {}) => {
    const { parallel = PARALLEL, signal, extraCaFile } = options
    const maxConnections = parallel * CONNECTIONS_PER_IMAGE
    const connection = { clock, extraCaFile, maxConnections, signal, waitMs }
    const toSource = {
      ...connection,
      storageCa: request.storageCa ?? request.into.ca,
      otherUrl: request.into.url,
    }
    const toTarget = { ...connection, storageCa: request.storageCa, otherUrl: request.copy.url }
    return withRegistry(request.copy, toSource, async source => {
      if (request.last) await waitForMode('read-only', request.copy, source, toSource)
      return withRegistry(request.into, toTarget, async target => {
        requireClientsCanLogIn(target, request)
        // A migration back copies images to the old registry, which was read-only until a moment ago. Wait until it accepts
        // pushes.
        if (request.reverse && !options.look) await waitForMode('writable', request.into, target, toTarget)
        const ledger = openLedger(request, options.ledger)
        const pass = (): Promise<CopyResult> =>
          copyAllImages(
            { source, target: withForbiddenImagesAsMissing(target), request, ledger },
            { ...options, parallel },
          )
        const { quietSeconds } = request
        const passes =
          quietSeconds === undefined ? pass() : copyUntilNoNewImages(pass, quietSeconds, clock, signal)
        const result = await passes.finally(ledger.close)
        const ledgerProblem = ledger.problem()
        return { ...result, ...(ledgerProblem !== undefined && { ledgerProblem }) }
      })
    })
  }
}

/**
 * The target registry tells its clients where to get a login token. If the migration changes the registry's host name, that URL
 * must not point at the old registry: clients would send their passwords there, and could not pull.
 */
function requireClientsCanLogIn(
  { host, foreignRealm, warnings }: Registry,
  { copy, changesName }: OpenImageCopy,
): void {
  if (foreignRealm === undefined) return
  const { hostname } = new URL(foreignRealm)
  const redirection = `${host} sends its clients to the token service ${foreignRealm}`
  if (changesName && hostname === new URL(copy.url).hostname)
    throw new RegistryError(
      `${redirection}, so their passwords would go to the old registry, and they could not pull`,
      `set the external URL of ${host} to its own name, or add --keep-name if it is to take over ${hostname}`,
      { isGeneral: true },
    )
  warnings.add(`${redirection}, so they can log in only while ${hostname} resolves to ${host}`)
}

/** Repeats the copy until the source registry has received no new image for a while, or until an image fails. */
async function copyUntilNoNewImages(
  pass: () => Promise<CopyResult>,
  quietSeconds: number,
  clock: Clock,
  signal?: AbortSignal,
): Promise<CopyResult> {
  const allPasses = { copied: 0, bytes: 0 }
  for (let quietAtMs = monotonicMs(clock) + quietSeconds * 1000; ;) {
    const isQuietTimeOver = monotonicMs(clock) >= quietAtMs
    const result = await pass()
    allPasses.copied += result.copied
    allPasses.bytes += result.bytes
    if (result.failed.length > 0 || (isQuietTimeOver && result.copied === 0))
      return { ...result, ...allPasses }
    if (result.copied > 0) quietAtMs = monotonicMs(clock) + quietSeconds * 1000
    else await sleepUnlessAborted(clock, quietAtMs - monotonicMs(clock), signal)
  }
}
