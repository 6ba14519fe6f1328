/** Checks that copying an image does not make it visible to more people than it is in the source registry. */
import { joinFirstNames } from '../../plan/collections.ts'
import { getRepositoryNameUsedInFlags, getNamespace, matchesAny } from '../../products/repositoryNames.ts'
import type { OpenImageRegistry } from '../../run/images.ts'
import type { CopyPass } from './lastPush.ts'
import type { ListedRepository } from './listRepository.ts'
import { formatPullScope } from './login.ts'
import { withProbeBlob } from './probeBlob.ts'
import type { Registry } from './registry.ts'
import { discardBody, fallBackOnStatus } from './requests.ts'

const MAX_LISTED_MEMBERS = 10
/** HTTP statuses that mean anonymous access was denied, by the registry or by its token service. */
const LOGIN_REFUSALS = [400, 401, 403, 404]

const hasLogin = ({ login, token, helper }: OpenImageRegistry): boolean =>
  (login ?? token ?? helper) !== undefined

/**
 * Returns an error message if a repository is private in the source registry but public in the target registry. If the copy
 * would merely expose the images to the other members of a project, adds a warning instead.
 */
export async function checkVisibility(
  repository: ListedRepository,
  pass: CopyPass,
): Promise<string | undefined> {
  const { names, inTarget } = repository
  const { request, source, target } = pass
  const oldName = getRepositoryNameUsedInFlags(names, request)
  if (!hasLogin(request.copy) || matchesAny(request.allowPublic ?? [], oldName)) return undefined
  if ((await isPublic(source, names.source)) === true) return undefined
  const isNew = inTarget === undefined || inTarget.tags.size === 0
  const isExposed =
    !hasLogin(request.into) ||
    ((await isPublic(target, names.target)) ??
      (isNew && (await probeIfRepositoryIsPublic(names.target, pass))))
  if (!isExposed) {
    if (isNew) await warnOfMembers(names.target, pass)
    return undefined
  }
  const exposure = `${names.source} is private in ${source.host}, but ${names.target} is public in ${target.host}`
  if (!isNew) target.warnings.add(`${exposure}, and already has images there`)
  if (!hasLogin(request.into))
    return `${exposure}, which needs no login; add users to that registry, or add --allow-public ${oldName}, or --allow-public '*' for all`
  return `${exposure}; make it private there, ${request.reverse ? '' : 'give it another name with --map, '}or add --allow-public ${oldName}`
}

/** True if anonymous clients can read the repository. Undefined if they get 404, which means either missing or hidden. */
async function isPublic(registry: Registry, repository: string): Promise<boolean | undefined> {
  const settings = await registry.repositories.readSettings?.(repository)
  return settings?.isPublic ?? canAnybodyRead(registry, repository, 'tags/list')
}

function canAnybodyRead(registry: Registry, repository: string, path: string): Promise<boolean | undefined> {
  const call = { method: 'GET', at: `/v2/${repository}/${path}` } as const
  return discardBody(registry.requestAnonymously(formatPullScope(repository), call, [200, 404]))
    .then(({ status }) => (status === 200 ? true : undefined))
    .catch(fallBackOnStatus(LOGIN_REFUSALS, false))
}

/** Tests whether a client without a login could pull from a repository that has no image yet. */
async function probeIfRepositoryIsPublic(
  repository: string,
  { target, isDryRun }: CopyPass,
): Promise<boolean> {
  // The test pushes a blob, which would create the repository. A dry run must not do that.
  if (isDryRun) return false
  await target.repositories.prepare(repository)
  const isBlobPublic = (digest: string) => canAnybodyRead(target, repository, `blobs/${digest}`)
  // Ignore a refused test push. Pushing the real images will fail too, and those errors are reported for each image.
  const ifPushIsRefused = fallBackOnStatus([403, 404, 405], false)
  return (await withProbeBlob(target, repository, isBlobPublic).catch(ifPushIsRefused)) === true
}

async function warnOfMembers(repository: string, { request, target }: CopyPass): Promise<void> {
  const members = (await target.repositories.listReaders?.(repository)) ?? []
  const others = members.filter(name => name !== request.into.login?.username)
  if (others.length === 0) return
  target.warnings.add(
    `project ${getNamespace(repository)} exists in ${target.host}, and its members can pull the private images that are copied there: ${joinFirstNames(others, MAX_LISTED_MEMBERS)}`,
  )
}

/** Warns if the target registry has replication rules that push images to another registry, or pull from the source registry. */
export async function warnOfReplications({ source, target }: CopyPass): Promise<void> {
  for (const { name, direction, url } of (await target.repositories.listReplications?.()) ?? []) {
    const host = URL.canParse(url) ? new URL(url).host : url
    const rule = `the replication rule '${name}' of ${target.host}`
    if (direction === 'push') target.warnings.add(`${rule} forwards matching images to ${host}`)
    else if (host === source.host)
      target.warnings.add(
        `${rule} fetches from ${host}, and may overwrite images that clients push after the cutover; disable it`,
      )
  }
}
