import { canonicalJson } from '../../plan/canonical.ts'
import { isObject } from '../../plan/check.ts'
import { joinFirstNames } from '../../plan/collections.ts'
import { SOPS_REFERENCE } from '../../plan/sopsFile.ts'
import type { HostName, Json } from '../../plan/step.ts'
import type { ValidPlaybook } from '../observe/load.ts'

const MEMBER_NOUNS = {
  manager: 'manager',
  dtr: 'replica',
  registry: 'registry host',
  loadBalancer: 'balancer',
  worker: 'worker',
}
const MEMBER_LIST = /^\w+\.(?:managers|workers|replicas|hosts)$/
/** The keys whose values are shown. For any other key only the name is shown, since the value may be long or hold a password. */
const SHOWN_KEY = /^(?!vars\.|.*\.vars\.).*\.(?:version|address|port|kind|site)$/
const MOST_PARTS = 5

interface Difference {
  readonly key: string
  readonly was: Json | undefined
  readonly is: Json | undefined
}

function listDifferences(was: Json | undefined, is: Json | undefined, key = ''): readonly Difference[] {
  if (isObject(was) && isObject(is))
    return Object.keys({ ...was, ...is }).flatMap(name =>
      listDifferences(was[name], is[name], key ? `${key}.${name}` : name),
    )
  return canonicalJson(was ?? null) === canonicalJson(is ?? null) ? [] : [{ key, was, is }]
}

const compare = (was: unknown, is: unknown) => listDifferences(was as Json, is as Json)

/** Finds the secrets whose reference (such as `env:NAME`) was edited in the playbook. Maps each new reference to the old. */
export function mapMovedSecrets(
  earlier: ValidPlaybook,
  playbook: ValidPlaybook,
): ReadonlyMap<string, string> {
  const moved = new Map<string, string>()
  const earlierText = JSON.stringify(earlier.topology)
  for (const { key, was, is } of compare(earlier.topology, playbook.topology))
    if (
      key.endsWith('.secret') &&
      typeof was === 'string' &&
      typeof is === 'string' &&
      !isSameEncryptedVariable(was, is) &&
      !earlierText.includes(JSON.stringify({ secret: is }))
    )
      moved.set(is, was)
  return moved
}

/** True if two secret references name the same SOPS-encrypted variable, even if its value has changed. */
function isSameEncryptedVariable(was: string, is: string): boolean {
  const getName = (reference: string) => SOPS_REFERENCE.exec(reference)?.[2]
  return getName(is) !== undefined && getName(is) === getName(was)
}

function listMembers({ topology: { roles } }: ValidPlaybook, role: string): readonly HostName[] {
  return (roles[role] ?? []).filter(host => role !== 'worker' || !roles['dtr']?.includes(host))
}

/** Summarizes in one sentence how two playbooks differ. Also lists the assumptions that an offline plan makes about the edit. */
export function summarizeEdit(earlier: ValidPlaybook, playbook: ValidPlaybook): string | undefined {
  const namedHosts: HostName[] = []
  const ofMembers = Object.entries(MEMBER_NOUNS).flatMap(([role, noun]) => {
    const [was, is] = [listMembers(earlier, role), listMembers(playbook, role)]
    const [gone, added] = [was.filter(host => !is.includes(host)), is.filter(host => !was.includes(host))]
    const name = (hosts: readonly HostName[]) =>
      `${noun}${hosts.length > 1 ? 's' : ''} ${joinFirstNames(hosts, MOST_PARTS)}`
    namedHosts.push(...gone, ...added)
    if (gone.length === 0) return added.length > 0 ? `adds ${name(added)}` : []
    return added.length > 0
      ? `replaces ${name(gone)} by ${joinFirstNames(added, MOST_PARTS)}`
      : `no longer lists ${name(gone)}`
  })
  const differences = compare(earlier.cluster?.written, playbook.cluster?.written)
  const ofKeys = differences.flatMap(({ key, was, is }) => {
    if (namedHosts.some(host => key === `hosts.${host}` || MEMBER_LIST.test(key))) return []
    if (was === undefined || is === undefined) return `${was === undefined ? 'adds' : 'deletes'} ${key}`
    const isShown = SHOWN_KEY.test(key) && typeof was !== 'object' && typeof is !== 'object'
    return isShown ? `changes ${key} from ${was} to ${is}` : `changes ${key}`
  })
  if (ofMembers.length + ofKeys.length === 0) return undefined
  const hasNewAddress = differences.some(({ key }) => /^hosts\..*\.address$/.test(key))
  return [
    `This edit ${joinFirstNames([...ofMembers, ...ofKeys], MOST_PARTS)}.`,
    ...[...mapMovedSecrets(earlier, playbook)].map(
      ([is, was]) => `The plan assumes that ${is} has the value of ${was}.`,
    ),
    ...(hasNewAddress
      ? [
          'The plan assumes that a new IP address belongs to an empty machine, and that the old machine is off. If the old machine still runs, apply may refuse.',
        ]
      : []),
  ].join(' ')
}
