import { getProperty, stringOrEmpty } from '../../os/text.ts'
import type { Json } from '../../plan/step.ts'
import { VENDOR_API } from './login.ts'
import { type CheckedRequest, hasStatus, listEntries } from './requests.ts'

/** Lists and creates repositories. Each registry vendor has its own API for this. */
export interface RepositoryApi {
  readonly vendor: 'DTR' | 'Harbor' | 'Gitea' | 'other'
  /**
   * Lists all repository names, such as 'team/app'.
   * @param onUnlisted gets each namespace whose repositories this login may not list
   */
  readonly list: (onUnlisted?: (namespace: string) => void) => AsyncIterable<string>
  /** True if a namespace may exist even though `list` did not return it, because our account is not allowed to see it. */
  readonly isNamespaceHiddenFromLogin?: (namespace: string) => Promise<boolean>
  /**
   * Returns false if the repository is known to be missing. Ask this before reading from a repository: DTR and Harbor answer
   * such a read with a misleading 401 if the repository is missing.
   */
  readonly mayExist: (repository: string) => Promise<boolean>
  /** Creates what the registry requires before the first push, such as a repository or project, with private visibility. */
  readonly prepare: (repository: string) => Promise<void>
  /** Reads a repository's settings. If the repository does not exist yet, returns the settings that it would be created with. */
  readonly readSettings?: (repository: string) => Promise<RepositorySettings>
  /** Lists the accounts and groups that could pull from a new repository. Omits any that our account is not allowed to see. */
  readonly listReaders?: (repository: string) => Promise<readonly string[]>
  /** Warns if our account may not list a repository's images. `runbook migrate back` would need that permission later. */
  readonly warnIfUnlistable?: (repository: string) => Promise<void>
  /** Lists the registry's automatic replication rules. Omits any that our account is not allowed to see. */
  readonly listReplications?: () => Promise<readonly Replication[]>
  /**
   * Lists the digest and push time of a repository's tags in bulk. Some tags may be missing, and must be queried individually.
   */
  readonly listPushes?: (repository: string) => Promise<ReadonlyMap<string, Push>>
  /** Lists the digests of a repository's images, including untagged images. Returns undefined if we lack the permission. */
  readonly listAllDigests?: (repository: string) => Promise<readonly string[] | undefined>
  /** Lists the file names of the Helm charts that are kept outside the registry API. Undefined if the list cannot be read. */
  readonly listCharts?: (repository: string) => Promise<readonly string[] | undefined>
  /** Returns the digest of an image even though a registry policy forbids pulling the image. */
  readonly findBlockedDigest?: (repository: string, reference: string) => Promise<string>
  /** Returns an error message if this repository name is invalid in the registry. */
  readonly findNameProblem?: (repository: string) => string | undefined
}

/** A repository's settings. A field is undefined if the registry's API does not report that setting. */
export interface RepositorySettings {
  readonly isPublic?: boolean
  readonly isProxyCache?: boolean
  /** Number of tags beyond which a push deletes the oldest tag; 0 for no limit. */
  readonly tagLimit?: number
}

export interface Push {
  readonly digest: string
  /** Time of the push; NaN if it is unknown. */
  readonly atMs: number
}

export interface Replication {
  readonly name: string
  readonly direction: 'pull' | 'push'
  /** The URL of the remote registry that this replication rule pulls from or pushes to. */
  readonly url: string
}

export interface VendorClient {
  readonly request: CheckedRequest
  readonly warn: (text: string) => void
}

export const PAGE_SIZE = 500

/** HTTP statuses that mean the registry does not support an endpoint. Status 200 counts if the body is not a JSON list. */
const UNSUPPORTED_API_STATUSES = [200, 400, 404, 405]

/**
 * Reads a list from the management API of DTR or Harbor. If the registry's version lacks the endpoint, reports `warning` and
 * returns an empty list.
 * @returns undefined if our account may not read the list
 */
export async function readOptionalList(
  { request, warn }: VendorClient,
  path: string,
  warning?: string,
): Promise<readonly Json[] | undefined> {
  const entries: Json[] = []
  try {
    for await (const entry of listEntries(request, VENDOR_API, path)) entries.push(entry)
  } catch (error) {
    const isAccessDenied = hasStatus(error, 401, 403)
    if (isAccessDenied) return undefined
    if (!hasStatus(error, ...UNSUPPORTED_API_STATUSES)) throw error
    if (warning !== undefined) warn(`${warning} (status ${String(error.status)})`)
  }
  return entries
}

export const readText = (entry: Json | undefined, name: string): string =>
  stringOrEmpty(getProperty(entry, name))

export function readList(entry: Json | undefined, name: string): readonly Json[] {
  const list = getProperty(entry, name)
  return Array.isArray(list) ? (list as readonly Json[]) : []
}
