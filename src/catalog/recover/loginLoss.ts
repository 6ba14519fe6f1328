import type { HostName } from '../../plan/step.ts'
import { makings } from '../dtr/plays/converge.ts'
import { moveLogins } from '../dtr/plays/login.ts'
import { wantedOf } from '../dtr/questions.ts'
import { registryPart } from './majorityLoss.ts'
import { asApplyDoes } from './named.ts'
import { remaining } from './narrow.ts'
import type { Recipe } from './recipe.ts'
import { type Part, under } from './under.ts'
import { engineIsDown, managers, names, notThis, registry } from './verdicts.ts'

/** Moves DTR's logins to a healthy manager if they fail; plans nothing otherwise. */
export function loginPart(lost: readonly HostName[]): Part {
  const { asks } = registryPart(lost)
  return {
    of: 'dtr',
    ...(asks && { asks }),
    play: ({ topology, facts, after }) => {
      const wanted = wantedOf(remaining(topology, lost))
      const context = wanted && makings(wanted, facts)
      return context?.intent.census.database === 'no-login' ? [moveLogins(context, after)] : []
    },
  }
}

const name = 'dtr-login-loss'

/** Recovers DTR's logins when the UCP manager that verifies them is down. */
export const loginLoss: Recipe = {
  name,
  title: 'The registry works, but the manager that checks its logins is away',
  when: 'Replicas report a working database and answer every login with a server error, so pushes and private pulls fail.',
  ladder: [
    'bring the manager back: logins work again at once, and nothing else is needed',
    'it stays away for now (`--without HOST`): `reconfigure` points the registry at a healthy manager; the absent one stays a manager and may return',
    'if the manager is permanently lost: the recipe ucp-manager-loss moves the logins and removes the manager',
  ],
  source: 'docker/docs reference/dtr/2.7/cli/reconfigure.md',
  beyondApply: true,
  applies: context => {
    const membership = registry(context)?.census
    if (membership?.database !== 'no-login')
      return [notThis(name, 'no replica has a working database and failing logins', ['dtr'])]
    if (!['healthy', 'degraded'].includes(managers(context)))
      return [notThis(name, 'the managers have no leader and must be recovered first', ['ucp', 'managers'])]
    const { failingManagers } = membership
    const startable = failingManagers.filter(host => engineIsDown(context, host) === true)
    return startable.length > 0 && startable.length === failingManagers.length
      ? [notThis(name, `the engine of ${names(startable)} is off, and apply starts it`, ['ucp', 'managers'])]
      : []
  },
  products: lost =>
    under(
      [...asApplyDoes({ os: [], docker: [], ucp: [] }, lost), { ...registryPart(lost), ...loginPart(lost) }],
      loginLoss.applies,
      lost,
    ),
}
