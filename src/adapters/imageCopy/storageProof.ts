/**
 * Checks that the target registry really stores the images itself. Matching digests are not enough: the target could be a
 * pull-through cache, a mirror or another DNS name of the source registry, and would then lose the images when the source is
 * shut down.
 */
import { getNamespace, type RepositoryPair } from '../../products/repositoryNames.ts'
import { RegistryError } from '../../run/images.ts'
import { isManagedByRunbook, type CopyPass } from './lastPush.ts'
import type { ListedRepository } from './listRepository.ts'
import { withProbeBlob } from './probeBlob.ts'
import { hasStatus } from './requests.ts'

/**
 * Creates a function that returns an error message if a target repository is just a cache, mirror or alias of the source. The
 * test push that this may require is made once per namespace.
 */
export function createStorageCheck(
  pass: CopyPass,
): (repository: ListedRepository) => Promise<string | undefined> {
  const { request, source, target, ledger } = pass
  const probes = new Map<string, Promise<string | undefined>>()
  return async ({ names, tags, inTarget }) => {
    const namespace = getNamespace(names.target)
    const { isProxyCache } = (await target.repositories.readSettings?.(names.target)) ?? {}
    if (isProxyCache === true)
      return `project ${namespace} of ${target.host} is a proxy cache, which shows the images of another registry and accepts no pushes; choose another project with --to or --map`
    // We can skip the test push if we already know that the target stores the images itself. DTR does, because we connect
    // directly to its replicas. So does Harbor if its API lists images, provided that the source is not the same Harbor.
    const isOwnStore =
      target.repositories.vendor === 'DTR' ||
      (isProxyCache === false && (inTarget?.pushes.size ?? 0) > 0 && source.repositories.vendor !== 'Harbor')
    const needsProof = request.isSwitch
      ? inTarget !== undefined && inTarget.tags.size > 0
      : tags.some(tag => inTarget?.tags.has(tag) === true && !ledger.hasPushed(names, tag))
    if (isOwnStore || !needsProof || !pass.maySendTestPush) return undefined
    return probes.getOrInsertComputed(namespace, () => probeStorage(names, pass))
  }
}

/** Pushes a test blob to the target registry. If the blob then appears in the source registry, both share the same storage. */
async function probeStorage(
  names: RepositoryPair,
  { request, source, target }: CopyPass,
): Promise<string | undefined> {
  const isInSource = (digest: string): Promise<boolean> => source.hasBlob(names.source, digest)
  try {
    if (!(await withProbeBlob(target, names.target, isInSource))) return undefined
    return `a test push to ${target.host} appeared at once in ${source.host}, so both names use the same storage; check the URL, DNS and the storage of both`
  } catch (error) {
    if (!(error instanceof RegistryError) || error.status === undefined) throw error
    // These are the errors with which a CNCF Distribution mirror ("UNSUPPORTED") and a Harbor proxy cache reject a push.
    if (hasStatus(error, 403, 405) && /: UNSUPPORTED|proxy project/.test(error.message))
      return `${target.host} lists these images but accepts no pushes, like a mirror, a proxy cache or another name of ${source.host} (${error.message}); choose a registry that stores images`
    const doubt = `runbook cannot tell whether ${target.host} stores its images or only mirrors them, because a test push failed (${error.message})`
    if (request.isSwitch) return doubt
    target.warnings.add(doubt)
    return undefined
  }
}

/**
 * Verifies that the target registry really stores an image that we did not push. A virtual repository can list images that it
 * merely fetches from the source. As a test we push the image's manifest, which is rejected if the layers are missing. Harbor,
 * Gitea and the registries that runbook manages need no test.
 */
export async function requireStoredImage(
  names: RepositoryPair,
  reference: string,
  digest: string,
  { request, source, target, ledger, isDryRun }: CopyPass,
): Promise<void> {
  const mayFetchFromSource = target.repositories.vendor === 'other' && !isManagedByRunbook(request.into)
  const isCutover = request.isSwitch && !request.reverse
  if (!isCutover || isDryRun || !mayFetchFromSource || ledger.hasPushed(names, reference, digest)) return
  const manifest = await source.manifest(names.source, digest)
  if (manifest === null) return
  await target.put(names.target, digest, manifest).catch((error: unknown) => {
    // Status 409 or 412 means that the registry refuses to overwrite the image, so it does store the image.
    if (hasStatus(error, 409, 412)) return
    if (!hasStatus(error, 400, 404)) throw error
    throw new RegistryError(
      `${target.host} shows this image but does not store it, like a cache of ${source.host} (${error.message}); turn that cache off`,
      error.help,
      { status: 409 },
    )
  })
  ledger.confirmPush(names, reference, digest)
}
