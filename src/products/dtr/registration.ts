import { requireStringArg } from '../../os/text.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { ucpConfigFact } from '../ucp/facts.ts'
import type { DtrTopology } from './queries.ts'
import { normalizeHostName } from './settings.ts'

/**
 * UCP's TOML configuration has one `[[registries]]` block for each DTR.
 * This value has a single pair of brackets, because the script that reads the configuration adds the outer pair.
 */
export const REGISTRIES_SECTION = '[registries]'

/**
 * Whether DTR is listed as a registry in UCP's configuration.
 * The key with DTR's address is `host_address`, but UCP's API description spells it `hostAddress`, so both are accepted.
 * Source: docker/docs ee/ucp/admin/configure/ucp-configuration-file.md, "registries array".
 */
export const registrationFact: Fact<{ readonly registered: boolean }> = {
  name: 'dtr.registration',
  subject: () => "DTR's registration with UCP",
  about:
    "Whether UCP's configuration lists a registry, read on a manager, args {port, username, password, section, name}: null if no UCP listens there, or {registered}.",
  scope: 'cluster',
  costly: true,
  warningIfUnmet:
    'warning[RB1153] UCP does not list the registry, so each apply restarts DTR to register it. If every node can pull, add to `accept`: { code: RB1153, query: dtr.registration, reason: WHY }',
  probe: args => ucpConfigFact.probe(args),
  parse(exit, args) {
    const config = ucpConfigFact.parse(exit, args)
    if (config === null) return null
    if (config?.login !== 'ok') return undefined
    const addresses = [...exit.stdout.matchAll(/^\s*host(?:_a|A)ddress\s*=\s*["'](?:https:\/\/)?([^"'/]*)/gm)]
    const name = requireStringArg(args, 'name')
    return { registered: addresses.some(([, address = '']) => normalizeHostName(address) === name) }
  },
}

export function registrationQuery({ ucp, dtr }: DtrTopology, manager: HostName) {
  return factQuery(registrationFact, manager, {
    port: ucp.controllerPort,
    username: ucp.adminUsername,
    password: { ...ucp.adminPassword },
    section: REGISTRIES_SECTION,
    name: normalizeHostName(new URL(dtr.externalUrl).host),
  })
}

/** Queries just the first manager, because each query logs in to UCP, and UCP limits the number of sessions per user. */
export function listRegistrationQueries(dtrTopology: DtrTopology) {
  return dtrTopology.ucp.managers.slice(0, 1).map(manager => registrationQuery(dtrTopology, manager))
}
