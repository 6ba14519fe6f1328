import { getUcpAnswerToAdminLogin } from '../../diagnosis/dtrMembers.ts'
import { isEngineStopped } from '../../diagnosis/hosts.ts'
import { getSwarmHealth, assessDtr } from '../../diagnosis/lostMembers.ts'
import { withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import type { HostName } from '../../plan/step.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'
import { buildAdminSchedulingCheck } from '../../products/ucp/cluster.ts'
import { createDtrContext } from '../apply/dtr/context.ts'
import { planLoginRepair } from '../apply/dtr/login.ts'
import { reuseApplySteps } from './applySteps.ts'
import { type ProductRecovery, defineRecoveryRecipe } from './defineRecipe.ts'
import { buildDtrRecovery } from './majorityLoss.ts'
import type { Recipe } from './recipe.ts'
import { formatHostList, refuseRecovery } from './refusals.ts'

/** If DTR logins fail because the UCP manager that verifies them is down, plans giving DTR a working address of UCP. */
export function buildDtrLoginRecovery(lostHosts: readonly HostName[]): ProductRecovery {
  const { listQueries } = buildDtrRecovery(lostHosts)
  return {
    productName: 'dtr',
    listQueries: topology => {
      const ucp = asDtrTopology(withoutLostHosts(topology, lostHosts))?.ucp
      // The step that repairs the logins needs this UCP setting.
      // Query it up front, so that it can share one UCP login with the query for DTR's registration.
      const settings = ucp?.managers.slice(0, 1).map(manager => buildAdminSchedulingCheck(ucp, manager))
      return [...(listQueries?.(topology) ?? []), ...(settings ?? [])]
    },
    planner: ({ topology, facts, after }) => {
      const dtrTopology = asDtrTopology(withoutLostHosts(topology, lostHosts))
      const dtrContext = dtrTopology && createDtrContext(dtrTopology, facts)
      if (!dtrContext) return []
      // DTR's installer needs Docker running on every replica's host. If Docker is stopped on any of them, plan nothing now: a
      // later plan of the repair starts Docker and then fixes the logins.
      if (dtrContext.installer.dtr.replicas.some(({ host }) => isEngineStopped(facts, host))) return []
      const { database } = dtrContext.changes.membership
      // Diagnose DTR again, this time including the lost hosts. That reveals logins that hang because a manager is gone.
      const ofWholeCluster = assessDtr({ topology, facts, lost: lostHosts })?.membership.database
      // A refused login may just mean a wrong password. Plan the step for now, which makes runbook test the password against UCP.
      // The next planning pass keeps or drops the step, depending on that test.
      const isUndecided = database === 'refused' && getUcpAnswerToAdminLogin(dtrContext, facts) === undefined
      return [database, ofWholeCluster].includes('no-login') || isUndecided
        ? planLoginRepair({ topology, facts, after }, dtrContext)
        : []
    },
  }
}

const name = 'dtr-login-loss'
const managersPath = ['ucp', 'managers']

export const loginLoss: Recipe = defineRecoveryRecipe({
  name,
  title: 'DTR is running, but logins fail because it cannot verify them with UCP',
  when: 'Replicas report a working database and answer every login with a server error, or refuse a login that UCP accepts. So pushes and private pulls fail.',
  outline: [
    'bring back the manager or load balancer that DTR uses for logins: logins then work again at once',
    "if the load balancer's host is reachable: start the load balancer, and install it first if needed",
    "if the host stays down for now (`--without HOST`): `reconfigure` points DTR at the name of UCP's load balancer if that works, otherwise at a healthy manager; the host may return later",
    "if DTR does not trust UCP's current CA, as after a restore: the same `reconfigure` gives DTR that CA",
    'if the manager is permanently lost: ucp-manager-loss moves the logins and removes the manager',
  ],
  source: 'docker/docs reference/dtr/2.7/cli/reconfigure.md',
  applies: context => {
    const membership = assessDtr(context)?.membership
    if (membership?.database !== 'no-login')
      return refuseRecovery(name, 'no replica has a working database and failing logins', ['dtr'])
    if (!['healthy', 'degraded'].includes(getSwarmHealth(context)))
      return refuseRecovery(name, 'the managers have no leader and must be recovered first', managersPath)
    const { failingManagers } = membership
    const startable = failingManagers.filter(host => isEngineStopped(context.facts, host))
    if (startable.length === 0 || startable.length < failingManagers.length) return []
    const reason = `Docker Engine on ${formatHostList(startable)} is stopped, and apply starts it`
    return refuseRecovery(name, reason, managersPath)
  },
  recoveryPerProduct: lostHosts => [
    ...reuseApplySteps({ os: [], docker: [], ucp: [] }, lostHosts),
    { ...buildDtrRecovery(lostHosts), ...buildDtrLoginRecovery(lostHosts) },
  ],
})
