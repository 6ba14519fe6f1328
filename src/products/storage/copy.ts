import { noMasking } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import { quote } from '../../plan/quote.ts'
import type { Command, Json, Value } from '../../plan/step.ts'
import { buildCompareScript, buildCopyScript } from './copyScripts.ts'
import type { DirectStorage } from './target.ts'

/** The storage from which images are copied, and how a script on a registry host finds that storage. */
export interface CopySource {
  readonly product: 'registry' | 'dtr'
  /** Shell code that locates the old storage. oldStorage.sh describes what the code must do. */
  readonly findOld: string
  /** Credentials that the `findOld` code reads as a line from standard input. */
  readonly login?: Value
}

export type Comparison =
  | {
      readonly files: number
      readonly missing: number
      readonly moved: number
      readonly extra: number
      readonly unreadable?: never
    }
  | { readonly unreadable: string }

/**
 * Defines the query that compares the current storage of DTR or the open-source registry with a new storage, which the query gets
 * as its `target` argument.
 */
export function createComparisonFact(
  name: string,
  argumentNames: string,
  getSource: (args: Json | undefined) => CopySource,
): Fact<Comparison> {
  return {
    name,
    subject: (_, host) => `the old and the new storage, seen from ${host}`,
    about: `The registry's storage, compared with the one in args {${argumentNames}}: {files, missing, moved, extra}, or {unreadable: why}. missing: files that the new storage does not have, or has in another size. moved: tags that point to a different image there. extra: tags that only the new storage has.`,
    scope: 'cluster',
    volatile: true,
    timeoutSeconds: 3600,
    probe: args =>
      buildStorageCommand(getSource(args), (args as unknown as { target: DirectStorage }).target),
    parse({ code, stdout, stderr }, _, masked = noMasking) {
      const counts = /^files=(\d+) missing=(\d+) moved=(\d+) extra=(\d+)$/m.exec(stdout)?.slice(1).map(Number)
      const [files = 0, missing = 0, moved = 0, extra = 0] = counts ?? []
      if (code === 0) return counts && { files, missing, moved, extra }
      const why = masked(stderr).trim().split('\n').slice(-2).reverse().join('; ').replace('runbook: ', '')
      return why === '' ? undefined : { unreadable: why.slice(0, 300) }
    },
    reason: answer => describeComparison(answer),
  }
}

export function describeComparison(answer: Comparison | null | undefined): string {
  if (!answer || answer.unreadable !== undefined)
    return `runbook could not tell whether the new storage has the images${answer ? `: ${answer.unreadable}` : ''}`
  const { files, missing, moved } = answer
  const movedTags =
    moved > 0
      ? `, and ${moved === 1 ? 'a tag points' : `${moved} tags point`} to a different image there`
      : ''
  return `the new storage has ${files - missing} of the ${files} files in the old storage${movedTags}`
}

/**
 * Builds the command that copies images from the old storage to `target`, or that compares the two storages.
 * @param extent what to copy. If it is omitted, the command only compares.
 */
export function buildStorageCommand(
  { product, findOld, login }: CopySource,
  target: DirectStorage,
  extent?: 'layers' | 'all',
): Command {
  const script = (extent ? buildCopyScript : buildCompareScript)(findOld)
  const name = `runbook-${product}-${extent ? 'copy' : 'compare'}`
  const call = (text: string, args: readonly string[], keys: readonly Value[] = []): Command => ({
    argv: ['sh', '-c', text, name, ...args, ...(extent ? [extent] : [])],
    stdin: { join: [login ?? '', ...keys] },
  })
  if (target.kind === 'path') return call(script, ['folder', target.path, '', ''])
  if (target.kind === 's3') {
    const { url, region, insecure, accessKey, secretKey } = target
    return call(script, ['s3', url, region, insecure ? 'yes' : 'no'], [accessKey, ':', secretKey])
  }
  const unshared = `exec unshare --mount sh -c ${quote(script)} "$0" "$@"`
  return call(unshared, ['nfs', `${target.server}:${target.export}`, target.options || 'defaults', ''])
}

/** Returns the reason why runbook cannot copy images from the old kind of storage to `target`, or undefined if it can. */
export function explainWhyStorageCannotBeCopied(
  old: 'folder' | 'bucket' | 'other',
  target: DirectStorage | undefined,
): string | undefined {
  if (!target || old === 'other')
    return 'the hosts can read only folders, NFS exports, and S3 buckets with access keys'
  return target.kind === 's3' && old === 'bucket' ? 'both storages are buckets' : undefined
}
