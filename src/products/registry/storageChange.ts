import { noMasking } from '../../os/text.ts'
import { factQuery, lookUpAnswer, type Fact, type Facts } from '../../plan/fact.ts'
import { quote } from '../../plan/quote.ts'
import type { Check, Command, HostName } from '../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { type DirectStorage, toDirectlyAccessibleStorage } from '../storage/target.ts'
import { registryPaths } from './paths.ts'
import type { MemberState } from './rollout.ts'
import { runningQuery } from './running.ts'
import { compareStorageScript } from './storageScripts.ts'

type Comparison =
  | {
      readonly files: number
      readonly missing: number
      readonly moved: number
      readonly extra: number
      readonly unreadable?: never
    }
  | { readonly unreadable: string }

export const comparisonFact: Fact<Comparison> = {
  name: 'registry.copied',
  subject: (_, host) => `the old and the new storage, seen from ${host}`,
  about:
    "The registry's storage, compared with the one in args {target}: {files, missing, moved, extra}, or {unreadable: why}. missing: files that the new one lacks or has in another size. moved: tags that name another image there. extra: tags that only the new one has.",
  scope: 'cluster',
  volatile: true,
  timeoutSeconds: 3600,
  probe: args =>
    buildStorageCommand(
      compareStorageScript,
      'compare',
      (args as unknown as { target: DirectStorage }).target,
    ),
  parse({ code, stdout, stderr }, _, masked = noMasking) {
    const counts = /^files=(\d+) missing=(\d+) moved=(\d+) extra=(\d+)$/m.exec(stdout)?.slice(1).map(Number)
    const [files = 0, missing = 0, moved = 0, extra = 0] = counts ?? []
    if (code === 0) return counts && { files, missing, moved, extra }
    const why = masked(stderr).trim().split('\n').slice(-2).reverse().join('; ').replace('runbook: ', '')
    return why === '' ? undefined : { unreadable: why.slice(0, 300) }
  },
  reason: answer => describeComparison(answer),
}

export function describeComparison(answer: Comparison | null | undefined): string {
  if (!answer || answer.unreadable !== undefined)
    return `runbook could not tell whether the new storage has the images${answer ? `: ${answer.unreadable}` : ''}`
  const { files, missing, moved } = answer
  const movedTags =
    moved > 0 ? `, and ${moved === 1 ? 'a tag names' : `${moved} tags name`} another image there` : ''
  return `the new storage has ${files - missing} of the ${files} files of the old one${movedTags}`
}

/** Builds the command for a script that works on the running registry's storage and on `target`. */
export function buildStorageCommand(
  script: string,
  name: string,
  target: DirectStorage,
  more: readonly string[] = [],
): Command {
  const call = (text: string, ...args: string[]) => [
    'sh',
    '-c',
    text,
    `runbook-registry-${name}`,
    ...args,
    ...more,
  ]
  if (target.kind === 'path') return { argv: call(script, 'folder', target.path, '', ''), stdin: '' }
  if (target.kind === 's3')
    return {
      argv: call(script, 's3', target.url, target.region, target.insecure ? 'yes' : 'no'),
      stdin: { join: [target.accessKey, ':', target.secretKey] },
    }
  const unshared = `exec unshare --mount sh -c ${quote(script)} "$0" "$@"`
  const source = `${target.server}:${target.export}`
  return { argv: call(unshared, 'nfs', source, target.options || 'defaults', ''), stdin: '' }
}

/** Returns the playbook's storage as a member reaches it without the registry. Undefined if it cannot. */
export function getNewStorage({ storage }: Topology): DirectStorage | undefined {
  if (storage.kind === 'local') return { kind: 'path', path: registryPaths.data }
  return toDirectlyAccessibleStorage(storage)
}

export function comparisonQuery(target: DirectStorage, host: HostName) {
  return factQuery(comparisonFact, host, { target: { ...target } })
}

export interface StorageChange {
  /** One member for each storage that the playbook no longer names. */
  readonly sources: readonly MemberState[]
  /** True if a member runs on the new storage already, so that clients may have moved tags there. */
  readonly hasSwitched: boolean
}

export function readStorageChange(
  spec: RegistrySpec,
  facts: Facts,
  order: readonly MemberState[],
): StorageChange {
  const running = order.filter(({ host }) => lookUpAnswer(runningQuery(spec, host), facts))
  // A new member may have mounted another export and never started. The running members know where the images are.
  const leaving = (running.length > 0 ? running : order).filter(({ oldStorage }) => oldStorage !== undefined)
  return {
    sources: leaving.filter(one => one === leaving.find(({ oldStorage }) => oldStorage === one.oldStorage)),
    hasSwitched: running.some(({ oldStorage }) => oldStorage === undefined),
  }
}

/** Builds the check that the new storage has all that `host` has in the old one. */
export function buildCopiedCheck(target: DirectStorage, host: HostName, hasSwitched: boolean): Check {
  return { ...comparisonQuery(target, host), is: { missing: 0, ...(!hasSwitched && { moved: 0 }) } }
}
