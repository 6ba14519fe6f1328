import { type Finding, createFinding } from '../../findings/finding.ts'
import { getProperty } from '../../os/text.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import { type FirewallState, firewallFact } from '../../steps/kinds/firewall.ts'
import type { ExpandedEntry } from './expand.ts'

/** Reports `firewall` steps on hosts whose firewall is off, unless a step enables it. */
export function findInactiveFirewalls(expanded: readonly ExpandedEntry[], facts: Facts): readonly Finding[] {
  const checks = expanded.flatMap(({ path, steps }) =>
    steps.flatMap(({ goal }) =>
      goal.filter(({ fact }) => fact === firewallFact.name).map(check => ({ path, check })),
    ),
  )
  const handledHosts = new Set(
    checks.filter(({ check }) => getProperty(check.is, 'active')).map(({ check }) => check.host),
  )
  return checks.flatMap(({ path, check }) => {
    const { host } = check
    if (handledHosts.has(host) || lookUpAnswer<FirewallState>(check, facts)?.active !== false) return []
    handledHosts.add(host)
    const message = `no firewall is active on ${host}, so all its ports are reachable`
    const help = "install ufw or firewalld, and write 'enable: true'"
    return [{ ...createFinding('RB0923', path, message, help), host }]
  })
}
