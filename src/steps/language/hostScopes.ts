import type { Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { DataMap } from './data.ts'
import { type HostView, readMachineFacts, type Scope, toHostView } from './scope.ts'
import { type HostValues, evaluateHostVars } from './variables.ts'
import { mapValues } from '../../plan/collections.ts'

export type FactValues = Pick<Scope, 'facts' | 'failedFacts'>

/** Builds and caches the variables that each host's expressions and templates can use. */
export class HostScopes {
  readonly #topology: Topology
  readonly #facts: Facts
  readonly #scopes = new Map<HostName, Scope>()
  readonly #values = new Map<HostName, HostValues>()
  readonly #hosts: readonly HostView[]
  readonly #playbookFactsOf: (host: HostName) => FactValues

  constructor(
    topology: Topology,
    facts: Facts,
    playbookFactsOf: (host: HostName) => FactValues = () => ({}),
  ) {
    this.#topology = topology
    this.#facts = facts
    this.#playbookFactsOf = playbookFactsOf
    const plain = listSortedHostsForExpressions(topology.hosts)
    const { vars = {}, hostVars } = topology
    const hasValues = Object.keys(vars).length > 0 || hostVars !== undefined
    this.#hosts = hasValues ? plain.map(view => this.#withLazyVars(view)) : plain
  }

  of(host: HostName): Scope {
    return this.#scopes.getOrInsertComputed(host, () => {
      const baseScope = this.#baseScope(host)
      return { ...baseScope, ...this.#variablesOf(host), hosts: this.#hosts }
    })
  }

  #variablesOf(host: HostName): HostValues {
    const { vars = {}, hostVars, inputs } = this.#topology
    // Values that the operator supplies as inputs must not be run as shell code. So mark them as untrusted, like output from a
    // host.
    const texts = inputs && {
      hostTextsOfVars: mapValues(inputs, value => [{ text: String(value), isQuoted: false }]),
    }
    return this.#values.getOrInsertComputed(host, () =>
      evaluateHostVars(vars, hostVars?.[host], { ...this.#baseScope(host), ...texts }),
    )
  }

  #baseScope(host: HostName): Omit<Scope, 'vars'> {
    const { hosts, roles } = this.#topology
    const definition = hosts[host]
    if (definition === undefined) throw new Error(`no host is called ${host}`)
    const machine = readMachineFacts(host, this.#facts)
    return {
      host: toHostView(definition),
      machine,
      ...this.#playbookFactsOf(host),
      hosts: listSortedHostsForExpressions(hosts),
      roles,
    }
  }

  /** Adds a lazy `vars` property. The property is not enumerable, so a template that prints a whole host omits it. */
  #withLazyVars(view: HostView): HostView {
    const get = (): DataMap => this.#variablesOf(view.name).vars
    const hostTextsOfVars = { get: () => this.#variablesOf(view.name).hostTextsOfVars, enumerable: false }
    return Object.defineProperties({ ...view }, { vars: { get, enumerable: false }, hostTextsOfVars })
  }
}

const hostViewCache = new WeakMap<Topology['hosts'], readonly HostView[]>()

function listSortedHostsForExpressions(hosts: Topology['hosts']): readonly HostView[] {
  return hostViewCache.getOrInsertComputed(hosts, () =>
    Object.keys(hosts)
      .sort()
      .flatMap(name => hosts[name] ?? [])
      .map(toHostView),
  )
}
