import { disableProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { exit } from '../../os/exit.ts'
import type { KindDoc } from '../../plan/kind.ts'
import { MIGRATED_POOL } from '../../products/balancer/pools.ts'
import type { Simulator } from '../../simulator/simulation.ts'
import {
  balancerClientsFact,
  kubernetesFact,
  registryClientsFact,
  servicesFact,
} from '../migrate/clientFacts.ts'
import { answeredByFact, CUTOVER_MARKER_PATH, cutoverMarkerFact } from '../migrate/facts.ts'

const migrationKinds: readonly KindDoc[] = [
  {
    kind: 'migrate.note',
    title: "Record on DTR's hosts that clients have switched to the new registry",
    when: '`runbook migrate FILE --to URL` with `--cutover` or `--back`, before clients change sides.',
    does: `Records in the file ${CUTOVER_MARKER_PATH} that clients have switched to the new registry. While this file exists, runbook refuses to copy images from DTR to that registry (RB1250).`,
    care: 'A rollback stops here, because clients may push to the other registry from now on.',
  },
  {
    kind: 'migrate.arrive',
    title: "Wait until DTR's host name points to the target registry",
    when: "In a cutover or on the way back, if clients keep DTR's name.",
    does: "Waits until DTR's host name leads to the expected registry, as seen from every Docker host. If runbook does not manage your load balancer, you must change DNS or the load balancer yourself during this step.",
    care: 'Waits for an hour, and `runbook resume` for another. Clients that still reach DTR after a cutover can pull, but not push.',
  },
  {
    kind: 'migrate.clear',
    title: 'Delete the record that clients were switched away from DTR',
    when: 'At the end of `runbook migrate FILE --to URL --back`.',
    does: `Deletes the file ${CUTOVER_MARKER_PATH}, which records that clients were switched away from DTR. Images can then be migrated from DTR again.`,
    care: 'Interrupts nobody.',
  },
]

/** Simulates the scripts of a registry migration. Tests set `shared.dtrNameMoved` to simulate pointing DTR's DNS name at the new registry. */
const migrationSimulator: Simulator = ({ argv }, host, simulation) => {
  switch (argv[3]) {
    case 'runbook-migrate-note':
      return exit(0, simulation.hosts[host]?.files[CUTOVER_MARKER_PATH]?.content ?? '')
    case 'runbook-migrate-answered-by': {
      const files = Object.values(simulation.hosts).flatMap(({ files: byPath }) => Object.entries(byPath))
      const isMoved =
        simulation.shared['dtrNameMoved'] === true ||
        files.some(([path, { content }]) => /\.(cfg|conf)$/.test(path) && content.includes(MIGRATED_POOL))
      return exit(0, isMoved ? 'another registry\n' : 'DTR\n')
    }
    case 'runbook-migrate-kubernetes':
      return exit(0, 'none\n')
    case 'runbook-migrate-registry-log':
    case 'runbook-migrate-balancer-log':
    case 'runbook-migrate-services':
      return exit(0, 'end\n')
    default:
      return undefined
  }
}

/** Registers the host queries, help texts and simulation of `runbook migrate`. Ordinary plans get no steps from it. */
export const migration: Product = disableProduct({
  name: 'migration',
  facts: [
    cutoverMarkerFact,
    answeredByFact,
    registryClientsFact,
    balancerClientsFact,
    servicesFact,
    kubernetesFact,
  ],
  kinds: migrationKinds,
  simulator: migrationSimulator,
})
