import type { Facts } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import { compareVersions } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { findPullFailure, findPushFailure } from '../acceptance/front.ts'
import type { ProductHealth } from '../product.ts'
import { membersOf } from './members.ts'
import { clocksApart } from './clockFindings.ts'
import { askReports, askWebCertificate, donorOf, wantedOf } from './questions.ts'
import { allowed, diagnose, type Diagnosis, recipes, type Verdict } from './verdict.ts'
import { withoutStorage } from './withoutStorage.ts'

/** Words of `status` for the verdicts. */
const words: { readonly [verdict in Verdict]: string } = {
  none: 'not installed',
  healthy: 'healthy',
  degraded: 'degraded',
  unwell: 'unwell',
  'no-login': 'logins fail',
  lost: 'lost majority',
  ghost: 'ghost',
  unknown: 'could not tell',
}

/** The registry as a whole: the verdict, and what may be done under it. */
export function health(topology: Topology, facts: Facts): ProductHealth {
  const wanted = wantedOf(topology)
  if (!wanted) throw new Error('the playbook wants no registry')
  const census = membersOf(wanted, facts)
  const diagnosis = diagnose(census)
  const { verdict, even, strays } = diagnosis
  const versions = [...new Set(census.members.map(one => one.version).filter(version => version !== ''))]
  const seen = versions.length > 0 ? versions : census.version === undefined ? [] : [census.version]
  const common = { product: 'DTR', versions: seen.sort(compareVersions), wanted: wanted.dtr.version }
  const [apart] = clocksApart(wanted, census, facts)
  if (apart) return { ...common, state: 'unknown', verdict: [words.unknown], recipe: apart.message }
  if (verdict === 'none' && census.untold.length > 0)
    return {
      ...common,
      state: 'unknown',
      verdict: [words.unknown],
      recipe: `${census.untold.join(', ')} did not tell what is there of the registry: see that ${census.untold.length === 1 ? 'the host answers and its engine runs' : 'these hosts answer and their engines run'}`,
    }
  const pullFailure = findPullFailure(topology, facts)
  const failure = pullFailure ?? findPushFailure(topology, facts)
  if (verdict === 'healthy' && failure !== undefined)
    return {
      ...common,
      state: 'degraded',
      verdict: [words.degraded],
      allows: allowed[verdict],
      recipe: `every replica is healthy, but a ${pullFailure === undefined ? 'push to' : 'pull from'} ${wanted.dtr.externalUrl} fails: ${failure}`,
    }
  const cutOff = withoutStorage(topology, facts).map(({ host }) => host)
  const suspects = verdict === 'no-login' ? census.failingManagers : []
  const recipe =
    cutOff.length > 0 && (verdict === 'degraded' || verdict === 'unwell')
      ? `the storage of the images does not answer ${cutOff.join(', ')}: mend that, and no replica is to be taken out for it; \`runbook recover storage-loss\` proves it and restarts who does not get well`
      : suspects.length > 0
        ? `UCP is not healthy on ${suspects.join(', ')}; ${recipes['no-login']}`
        : recipeOf(diagnosis)
  return {
    ...common,
    state: stateOf(diagnosis),
    verdict: [words[verdict], ...(strays.length > 0 ? ['stray'] : []), ...(even ? ['even'] : [])],
    allows: allowed[verdict],
    ...(recipe !== undefined && { recipe }),
  }
}

function stateOf({ verdict, even, strays }: Diagnosis): ProductHealth['state'] {
  if (verdict === 'none') return 'absent'
  if (verdict === 'lost' || verdict === 'unknown') return verdict
  return verdict === 'healthy' && !even && strays.length === 0 ? 'healthy' : 'degraded'
}

function recipeOf({ verdict, even, strays, ghosts, failed, stopped, half }: Diagnosis): string | undefined {
  const who = (ids: readonly string[]): string => (ids.length === 0 ? '' : ` (${ids.join(', ')})`)
  if (half.length > 0 && verdict === 'degraded')
    return `a join broke off and left half a member: apply takes it out and joins it anew${who(half)}`
  if (verdict === 'ghost') return `${recipes.ghost}${who(ghosts)}`
  if (verdict === 'degraded') return `${recipes.degraded}${who([...failed, ...stopped])}`
  if (verdict === 'unwell' && stopped.length > 0)
    return `containers of replicas have not started: \`runbook apply FILE\` starts them${who(stopped)}`
  if (verdict !== 'healthy') return recipes[verdict]
  if (strays.length > 0)
    return `parts of an id that the database does not know: apply with --prune clears them${who(strays)}`
  return even ? 'an even number of members tolerates no more than one fewer: add or take out one' : undefined
}

/** Ages of self-reports, and when the certificate of each replica ends. */
export function reports(topology: Topology, facts: Facts): readonly FactRef[] {
  const wanted = wantedOf(topology)
  if (!wanted) return []
  return [askReports(wanted, donorOf(wanted, facts)), ...wanted.dtr.replicas.map(askWebCertificate)]
}
