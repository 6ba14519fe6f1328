import { emptyProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { allServicesFact } from '../../products/stacks/allServices.ts'
import { stackRequestsFact } from '../../products/stacks/changes.ts'
import { absentFact } from '../../products/stacks/external.ts'
import { imagesFact } from '../../products/stacks/images.ts'
import { retainedReleaseFact } from '../../products/stacks/retainedRelease.ts'
import { stackStepKinds } from '../../products/stacks/kinds.ts'
import { nodesFact } from '../../products/stacks/nodes.ts'
import { overwrittenVariablesFact, releasesFact, aheadOfDataFact } from '../../products/stacks/releases.ts'
import { checkStacks } from '../../products/stacks/rules.ts'
import { formerStacksFact, servicesFact } from '../../products/stacks/liveStack.ts'
import { tasksFact, readyFact, releaseFact, buildReadyCheck } from '../../products/stacks/tasks.ts'
import { convergeStacks, awaitStackClients } from '../apply/stacks/converge.ts'
import { listStackFindings, warnOfUnselectedSteps } from '../apply/stacks/findings.ts'
import { listStackQueries } from '../apply/stacks/queries.ts'
import { observeStacks } from '../apply/stacks/observation.ts'
import { withVolumeNodePinsBeforeDeploy, withRecordOfVolumes } from '../apply/volumes/converge.ts'
import { withDatabaseEffects } from '../apply/volumes/databaseRelease.ts'
import { withPins } from '../apply/volumes/pins.ts'
import { listStackEndpoints } from '../status/stacks.ts'
import { requestFact } from '../../products/stacks/request.ts'

/** The plugin that deploys swarm stacks from the user's Compose files, using the Docker CLI. */
export const stacks: Product = {
  ...emptyProduct,
  name: 'stacks',
  wanted: topology => topology.stacks !== undefined,
  facts: [
    servicesFact,
    tasksFact,
    readyFact,
    releaseFact,
    imagesFact,
    formerStacksFact,
    nodesFact,
    absentFact,
    allServicesFact,
    releasesFact,
    requestFact,
    aheadOfDataFact,
    overwrittenVariablesFact,
    retainedReleaseFact,
    stackRequestsFact,
  ],
  listPlanningQueries: listStackQueries,
  planners: {
    converge: withVolumeNodePinsBeforeDeploy(withRecordOfVolumes(withDatabaseEffects(convergeStacks))),
  },
  serves: listStackEndpoints,
  healthy: topology =>
    observeStacks(topology, new Map()).map(({ queries }) => buildReadyCheck(queries.tasks)),
  rules: topology => [...checkStacks(topology), ...warnOfUnselectedSteps(topology)],
  findings: (topology, facts) => listStackFindings(withPins(topology, facts), facts),
  kinds: stackStepKinds,
}

/**
 * The plugin that waits until each stack passes its `client` check (a test request).
 * It runs last, because the request may depend on another stack, or on a port that a user-defined step opens.
 */
export const stackClients: Product = {
  ...emptyProduct,
  name: 'stack clients',
  wanted: topology => topology.stacks?.some(({ request }) => request !== undefined) === true,
  followsCustomSteps: true,
  planners: { converge: awaitStackClients },
}
