import { disableProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import type { KindDoc } from '../../plan/kind.ts'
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
    when: '`runbook migrate cutover FILE --to URL`, or `migrate back`, before clients are switched.',
    does: `Records in the file ${CUTOVER_MARKER_PATH} that clients have switched to the new registry. While this file exists, runbook refuses to copy images from DTR to that registry (RB1250).`,
    care: 'A rollback cannot go back past this step, because clients may push to the other registry from now on.',
  },
  {
    kind: 'migrate.arrive',
    title: "Wait until DTR's host name points to the target registry",
    when: "In `migrate cutover` or `migrate back`, if clients keep using DTR's host name.",
    does: "Waits until every Docker host reaches the target registry under DTR's host name. If runbook does not manage your load balancer, you must change DNS or the load balancer yourself during this step.",
    care: 'Waits up to an hour; `runbook resume` waits another hour. Clients that still reach DTR after a cutover can pull, but not push.',
  },
  {
    kind: 'migrate.clear',
    title: 'Delete the record that clients were switched away from DTR',
    when: 'At the end of `runbook migrate back FILE --to URL`.',
    does: `Deletes the file ${CUTOVER_MARKER_PATH}, which records that clients were switched away from DTR. Images can then be migrated from DTR again.`,
    care: 'Interrupts nobody.',
  },
]

/** Registers the host queries and help texts of `runbook migrate`. Ordinary plans get no steps from it. */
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
})
