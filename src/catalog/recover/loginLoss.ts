import type { HostName } from '../../plan/step.ts'
import { createDtrContext } from '../dtr/plays/converge.ts'
import { buildMoveLoginsStep } from '../dtr/plays/login.ts'
import { asDtrTopology } from '../dtr/questions.ts'
import { buildRegistryRepairPart } from './majorityLoss.ts'
import { reuseApplySteps } from './applySteps.ts'
import { withoutLostHosts } from './narrow.ts'
import type { Recipe } from './recipe.ts'
import { type RecipePart, buildRecoveryProducts } from './products.ts'
import {
  isEngineDown,
  managersHealthState,
  formatHostList,
  reportRecipeMismatch,
  assessRegistry,
} from './verdicts.ts'

/** Moves DTR's logins to a healthy manager if they fail; plans nothing otherwise. */
export function buildLoginRecoveryPart(lostHosts: readonly HostName[]): RecipePart {
  const { asks } = buildRegistryRepairPart(lostHosts)
  return {
    of: 'dtr',
    ...(asks && { asks }),
    play: ({ topology, facts, after }) => {
      const dtrTopology = asDtrTopology(withoutLostHosts(topology, lostHosts))
      const context = dtrTopology && createDtrContext(dtrTopology, facts)
      return context?.changes.membership.database === 'no-login' ? [buildMoveLoginsStep(context, after)] : []
    },
  }
}

const name = 'dtr-login-loss'

/** Recovers DTR's logins when the UCP manager that verifies them is down. */
export const loginLoss: Recipe = {
  name,
  title: 'The registry is running, but the UCP manager that checks its logins is down',
  when: 'Replicas report a working database and answer every login with a server error, so pushes and private pulls fail.',
  ladder: [
    'bring the manager back: logins work again at once, and nothing else is needed',
    'it stays away for now (`--without HOST`): `reconfigure` points the registry at a healthy manager; the absent one stays a manager and may return',
    'if the manager is permanently lost: the recipe ucp-manager-loss moves the logins and removes the manager',
  ],
  source: 'docker/docs reference/dtr/2.7/cli/reconfigure.md',
  beyondApply: true,
  applies: context => {
    const membership = assessRegistry(context)?.census
    if (membership?.database !== 'no-login')
      return [reportRecipeMismatch(name, 'no replica has a working database and failing logins', ['dtr'])]
    if (!['healthy', 'degraded'].includes(managersHealthState(context)))
      return [
        reportRecipeMismatch(name, 'the managers have no leader and must be recovered first', [
          'ucp',
          'managers',
        ]),
      ]
    const { failingManagers } = membership
    const startable = failingManagers.filter(host => isEngineDown(context, host) === true)
    return startable.length > 0 && startable.length === failingManagers.length
      ? [
          reportRecipeMismatch(
            name,
            `the engine of ${formatHostList(startable)} is off, and apply starts it`,
            ['ucp', 'managers'],
          ),
        ]
      : []
  },
  products: lostHosts =>
    buildRecoveryProducts(
      [
        ...reuseApplySteps({ os: [], docker: [], ucp: [] }, lostHosts),
        { ...buildRegistryRepairPart(lostHosts), ...buildLoginRecoveryPart(lostHosts) },
      ],
      loginLoss.applies,
      lostHosts,
    ),
}
