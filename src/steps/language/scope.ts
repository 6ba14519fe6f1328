import { machineQuery } from '../../os/facts.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Host, HostName, Json, Step } from '../../plan/step.ts'
import type { KeyPath } from '../errors.ts'
import type { Data, DataMap } from './data.ts'

/**
 * An untrusted string that came from a host's output. `isQuoted` is true if an expression has shell-escaped it with `quote()`.
 */
export interface HostText {
  readonly text: string
  readonly isQuoted: boolean
  /** True for a number or a hash that was computed from a host's output. It cannot inject characters, so `text` is empty. */
  readonly isTextless?: true
}

export type HostTextsByName = { readonly [name: string]: readonly HostText[] }

export interface Scope {
  readonly host: HostView
  /** The host's distribution, CPUs and memory. Undefined until the host has been queried. */
  readonly machine: { readonly [name: string]: Json } | undefined
  readonly vars: DataMap
  /** For each variable, the untrusted strings from hosts that its value may contain. */
  readonly hostTextsOfVars?: HostTextsByName
  /** Variables that failed to evaluate on this host. The error is reported when a step uses the variable. */
  readonly failed?: ReadonlyMap<string, Error>
  /** The values of the playbook's `facts:`. Absent where facts cannot be used. */
  readonly facts?: DataMap
  /** Facts without a value on this host. The error is reported when a step uses the fact. */
  readonly failedFacts?: ReadonlyMap<string, Error>
  readonly hosts: readonly HostView[]
  readonly roles: { readonly [role: string]: readonly HostName[] }
  readonly item?: Data
  readonly hostTextsOfItem?: readonly HostText[]
  /** The source text of a `forEach` expression whose items are unknown until the host has been queried. */
  readonly itemsOf?: string
  /** Returns where in the playbook a variable is defined. Only set inside an included (`uses`) file. */
  readonly pathOf?: (name: string) => KeyPath
  /** The scope of the including file. Set only inside a file that is included with `inherit`. */
  readonly inheritsFrom?: Scope
  /** The parameters of the included file that have no value on this host. */
  readonly unsetVars?: readonly string[]
  /** `when` conditions around this included file that cannot be evaluated until the host has been queried. */
  readonly open?: readonly string[]
  /** `when` conditions around this included file that cannot be evaluated until run time. */
  readonly later?: readonly DeferredCondition[]
  /** The enclosing `forEach` loop, if its items are unknown until run time. It also applies inside included files. */
  readonly loop?: NonNullable<Step['loop']>
  /** The `when` condition that filters the items of that loop. */
  readonly loopFilter?: string
  /** The playbook path of the current `forEach` item. */
  readonly itemAt?: KeyPath
}

/** A host as expressions see it, without credentials. */
export interface HostView {
  readonly name: HostName
  readonly address: string
  readonly port: number
  readonly user: string
  readonly roles: readonly string[]
  readonly site?: string
  /** The host's variables. Omitted when a template prints the whole host. */
  readonly vars?: DataMap
  readonly hostTextsOfVars?: HostTextsByName | undefined
}

export const HOST_TYPES = {
  name: 'string',
  address: 'string',
  port: 'int',
  user: 'string',
  roles: 'list<string>',
  site: 'string',
} as const

/** The CEL types of the fields of `machine`, the variable through which expressions read a host's system details. */
export const MACHINE_TYPES = {
  hostname: 'string',
  distribution: 'string',
  family: 'string',
  release: 'string',
  cpus: 'int',
  memoryMb: 'int',
  curl: 'bool',
  root: 'bool',
} as const

export function readMachineFacts(host: HostName, facts: Facts): Scope['machine'] {
  const machine = lookUpAnswer(machineQuery(host), facts)
  if (!machine) return undefined
  const [family = 'other'] =
    Object.entries(FAMILIES).find(([, distributionPattern]) =>
      distributionPattern.test(machine.distribution),
    ) ?? []
  return { ...machine, family }
}

/** Maps each family of Linux distributions to a pattern for the `ID` field of the os-release file. */
const FAMILIES = {
  debian: /^(debian|ubuntu|raspbian|linuxmint|pop|kali|devuan)$/,
  redhat: /^(rhel|centos|rocky|almalinux|ol|fedora|amzn)$/,
  suse: /^(sles|sled|opensuse)/,
}

export function toHostView({ name, address, port, user, roles, site }: Host): HostView {
  return { name, address, port, user, roles, ...(site !== undefined && { site }) }
}

/** A step's `when` condition that can be evaluated only during the run. `seen` holds the variables that it reads. */
export type DeferredCondition = { readonly when: string; readonly seen: { readonly [name: string]: Json } }
