import {
  getNamespace,
  isTagExcludedFromCopy,
  listExactNames,
  listNamedDigests,
  listPatternsToCopyOfNamespace,
  matchesAny,
  pairRepositories,
  type RepositoryPair,
} from '../../products/repositoryNames.ts'
import {
  EmptySelectionError,
  type OpenImageCopy,
  RegistryError,
  type SkippedImage,
} from '../../run/images.ts'
import type { Registry } from './registry.ts'
import { fallBackOnStatus } from './requests.ts'

const MAX_LISTED_PROBLEMS = 5
const MAX_EXAMPLES = 3

/**
 * Finds the repositories that the user has selected for copying.
 * @returns the repositories to copy, and the selected namespaces that the source registry refuses to list
 * @throws EmptySelectionError before a switch of clients to the target registry, if the credentials, the URL's path or any
 * `--only` pattern match no image
 */
export async function selectRepositories(
  source: Registry,
  target: Registry,
  request: OpenImageCopy,
): Promise<{ readonly pairs: readonly RepositoryPair[]; readonly stranded: readonly SkippedImage[] }> {
  const exactNames = listExactNames(request)
  const names = new Set(exactNames)
  const unlisted = new Set<string>()
  if (exactNames === undefined) {
    for await (const name of source.repositories.list(namespace => unlisted.add(namespace))) names.add(name)
    if (request.reverse)
      for (const namespace of await listMigratedNamespacesHiddenFromLogin(source, target, request))
        unlisted.add(namespace)
  }
  const stranded = [...unlisted].flatMap(namespace =>
    listPatternsToCopyOfNamespace(namespace, request).map(image => ({
      image,
      why: `${describeLogin(request)} may not list the repositories of project ${namespace} in ${source.host}; give it the permission 'List Repository', or name them all with --only`,
    })),
  )
  const { pairs, problems } = pairRepositories([...names], request)
  if (problems.length > 0) {
    const help = 'nothing was copied; change --map, or leave repositories out with --except'
    throw new RegistryError(problems.slice(0, MAX_LISTED_PROBLEMS).join('; '), help, { isGeneral: true })
  }
  // With `--except '*'`, an empty selection is intended, for example to switch back from a registry that has lost its images.
  if (request.except.includes('*') || stranded.length > 0) return { pairs, stranded }
  try {
    if (exactNames === undefined) requireListedRepositories([...names], source, request)
    await requireImagesForEachPattern([...names], source, request)
    if (!(await hasAnyImage(pairs, source, request)))
      throw new EmptySelectionError(
        `none of the selected repositories in ${source.host} has an image to copy`,
        `check --except, and what ${describeLogin(request)} may pull`,
      )
    if (request.reverse) await requireKnownPathForCopyBack(pairs, target, request)
  } catch (error) {
    // An empty selection is normally just a warning, because matching images may be pushed later. A missing digest is an error.
    const namesDigest = request.only?.some(pattern => pattern.includes('@')) === true
    if (request.isSwitch || namesDigest || !(error instanceof EmptySelectionError)) throw error
    source.warnings.add(`${error.reason}; ${error.help}`)
  }
  return { pairs, stranded }
}

async function listMigratedNamespacesHiddenFromLogin(
  newRegistry: Registry,
  oldRegistry: Registry,
  newToOldCopy: OpenImageCopy,
): Promise<readonly string[]> {
  const { isNamespaceHiddenFromLogin } = newRegistry.repositories
  if (isNamespaceHiddenFromLogin === undefined) return []
  const { reverse: _isNewToOld, ...oldToNewCopy } = newToOldCopy
  const oldNames: string[] = []
  for await (const name of oldRegistry.repositories.list()) oldNames.push(name)
  const { pairs } = pairRepositories(oldNames, oldToNewCopy)
  const newNamespaces = new Set(pairs.map(({ target }) => getNamespace(target)))
  const hidden: string[] = []
  for (const namespace of newNamespaces)
    if (await isNamespaceHiddenFromLogin(namespace)) hidden.push(namespace)
  return hidden
}

/**
 * Returns the path of a registry's URL (`--from` or `--to`), such as 'team' in 'example.com/team'. The path is stored in the last
 * renaming rule, as 'team/*'.
 */
function findPathOfRegistryUrl({ map }: OpenImageCopy, registry: 'old' | 'new'): string | undefined {
  return /^(.+)\/\*$/.exec(map?.at(-1)?.split('=')[registry === 'old' ? 0 : 1] ?? '')?.[1]
}

function describeLogin({ copy: { login, token, helper } }: OpenImageCopy): string {
  if (login) return `the login '${login.username}'`
  if (helper !== undefined) return `the login of the credential helper '${helper}'`
  return token === undefined ? 'an anonymous client' : 'this token'
}

function requireListedRepositories(names: readonly string[], source: Registry, request: OpenImageCopy): void {
  if (names.length === 0)
    throw new EmptySelectionError(
      `${source.host} lists no repository for ${describeLogin(request)}`,
      `use a login that may list them, or name them: --only team/app,team/web${request.reverse ? "; to go back without any image: --except '*'" : ''}`,
    )
  const path = findPathOfRegistryUrl(request, request.reverse ? 'new' : 'old')
  if (path !== undefined) requireRepositoryBelow(path, names, source)
}

function requireRepositoryBelow(path: string, names: readonly string[], { host }: Registry): void {
  if (names.some(name => name.startsWith(`${path}/`))) return
  throw new EmptySelectionError(
    `${host} lists no repository below '${path}/'${names.length === 0 ? '' : `; it has, for example, ${names.slice(0, MAX_EXAMPLES).join(', ')}`}`,
    "check the URL's path, and what the login may list; to copy a single repository, use --only",
  )
}

async function requireImagesForEachPattern(
  names: readonly string[],
  source: Registry,
  request: OpenImageCopy,
): Promise<void> {
  const unmatched: string[] = []
  for (const pattern of request.only ?? []) {
    const alone = { ...request, only: [pattern], except: [] }
    if (!(await hasAnyImage(pairRepositories(names, alone).pairs, source, alone))) unmatched.push(pattern)
  }
  if (unmatched.length === 0) return
  const path = findPathOfRegistryUrl(request, 'old')
  throw new EmptySelectionError(
    `--only ${unmatched.map(pattern => `'${pattern}'`).join(', ')} ${unmatched.length === 1 ? 'matches' : 'match'} no image in ${source.host}`,
    `give the repositories' full names in the old registry${path === undefined ? '' : `, which begin with '${path}/'`}, and check what ${describeLogin(request)} may pull`,
  )
}

async function hasAnyImage(
  pairs: readonly RepositoryPair[],
  source: Registry,
  request: OpenImageCopy,
): Promise<boolean> {
  for (const names of pairs) {
    if (request.also.some(image => image.startsWith(`${names.source}@`))) return true
    for (const digest of listNamedDigests(names, request))
      if ((await source.getDigest(names.source, digest)) !== null) return true
    for (const tag of await source.tags(names.source))
      if (!isTagExcludedFromCopy(names, tag, request)) return true
  }
  return false
}

/**
 * Before copying images back to the old registry, checks that the path in the `--from` URL exists there. With a mistyped path,
 * all images would end up where no client looks for them.
 */
async function requireKnownPathForCopyBack(
  pairs: readonly RepositoryPair[],
  oldRegistry: Registry,
  request: OpenImageCopy,
): Promise<void> {
  const path = findPathOfRegistryUrl(request, 'old')
  if (path === undefined) return
  const destinations = pairs.map(pair => pair.target).filter(name => matchesAny([`${path}/*`], name))
  if (await hasTagInAnyRepository(oldRegistry, destinations)) return
  // A user who listed the repositories by their full names has typed the path twice, so a typo is unlikely. Skip the check,
  // because it needs permission to list all repositories.
  const hasUserNamedEachRepository = listExactNames(request) !== undefined
  if (hasUserNamedEachRepository) return
  const allRepositories: string[] = []
  for await (const name of oldRegistry.repositories.list()) allRepositories.push(name)
  requireRepositoryBelow(path, allRepositories, oldRegistry)
}

async function hasTagInAnyRepository(registry: Registry, repositories: readonly string[]): Promise<boolean> {
  for (const repository of repositories) {
    const tags = await registry.tags(repository).catch(fallBackOnStatus([401, 403], undefined))
    if (tags !== undefined && tags.size > 0) return true
  }
  return false
}
