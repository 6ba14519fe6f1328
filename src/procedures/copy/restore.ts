import { emptyProduct } from '../../compile/idle.ts'
import { type Product, withPlanner } from '../../compile/product.ts'
import { lockableHosts } from '../../compile/usedHosts.ts'
import { scriptOp } from '../../os/scriptCall.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Step } from '../../plan/step.ts'
import { getSubject } from '../../plan/stepId.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { BackupSet } from '../../products/backupSets/backupSet.ts'
import { emptyShareScript } from '../../products/copy/scripts.ts'
import { isFolder } from '../../products/volumes/folders.ts'
import { acceptance } from '../catalog/acceptance.ts'
import { backup } from '../catalog/backup.ts'
import { dtr } from '../catalog/dtr.ts'
import { volumes } from '../catalog/volumes.ts'
import { productsForRestore } from '../restore/products.ts'
import { type RestoreSource, SET_ASIDE } from '../restore/steps.ts'
import { buildCutOffStep } from './cutOff.ts'
import { withStorageOfCopy } from './dtrStorage.ts'
import { checkHostsAreApart, listCopyQueries } from './findings.ts'
import { buildFinishSteps, buildNoteUnfinishedOp, checkNoClusterRuns } from './runningCluster.ts'
import { checkCutOff, checkNoStepsAreShared, warnOfReplacedClients } from './remainingWays.ts'
import { tolerateRisk } from '../../findings/finding.ts'

/**
 * True if the restore isolates the target cluster from the original cluster. A full restore always does.
 * A restore of one volume or service is isolated only if the playbook has a `copy` section.
 */
export const isCutOff = ({ copy }: Topology, { only }: RestoreSource): boolean => !only || copy !== undefined

/**
 * True if the restored registry will have no images: the backup contains none, and the target cluster has no shared storage that
 * could already hold them.
 */
export const lacksImages = ({ storage }: Topology, { images }: BackupSet): boolean =>
  images?.kind !== 'copy' && storage.kind === 'local'

/**
 * Returns the plugins for restoring one cluster's backup onto another cluster. The first plugin runs the safety checks and blocks
 * traffic to the original cluster. The plugins of a normal restore follow.
 */
export function productsForCopy(source: RestoreSource): readonly Product[] {
  const { only } = source
  const cutOff: Product = {
    ...emptyProduct,
    name: 'copy',
    wanted: () => true,
    listPlanningQueries: listCopyQueries,
    findings: (topology, facts) => [
      ...checkHostsAreApart(topology, facts, only?.volumes),
      ...(only ? [] : [...checkNoClusterRuns(topology, facts, source), ...checkNoStepsAreShared(topology)]),
      ...(isCutOff(topology, source) ? checkCutOff(topology, facts) : []),
      ...warnOfReplacedClients(topology),
    ],
    planners: {
      converge(context) {
        if (!isCutOff(context.topology, source)) return []
        const steps = lockableHosts(context.topology).map(host => buildCutOffStep(context, host))
        const note = only ? [] : [buildNoteUnfinishedOp(source.set.set)]
        return steps.map(step => ({ ...step, run: [...step.run, ...note] }))
      },
    },
  }
  const finish: Product = {
    ...emptyProduct,
    name: 'finished copy',
    wanted: () => !only,
    followsCustomSteps: true,
    planners: { converge: buildFinishSteps },
  }
  return [cutOff, ...productsForRestore(source).map(product => adaptToCopy(product, source)), finish]
}

function adaptToCopy(product: Product, source: RestoreSource): Product {
  const { converge } = product.planners
  if (product.name === dtr.name)
    return withPlanner(product, context =>
      converge(context).map(step => withStorageOfCopy(context.topology, step)),
    )
  if (product.name === volumes.name && !source.only)
    return withPlanner(product, context => converge(context).flatMap(withShareChecked))
  // If the images are not restored, the registry has tags without layers and would fail the push and pull test. So skip the test.
  if (product.name === acceptance.name)
    return { ...product, wanted: topology => product.wanted(topology) && !lacksImages(topology, source.set) }
  // Keep only the errors. Warnings about how backups are configured concern the original cluster, not its copy.
  if (product.name === backup.name)
    return {
      ...product,
      rules: topology =>
        product.rules(topology).filter(finding => tolerateRisk(finding).severity === 'error'),
    }
  return product
}

/**
 * Adds a step that checks, just before a folder is restored, that the folder is not a network share with data.
 * The folder was empty at planning time, but a user-defined step may have mounted the original cluster's share there since.
 */
function withShareChecked(step: Step): readonly Step[] {
  const { kind, host, needs, notes = [] } = step
  const folder = getSubject(step)
  if (kind !== 'volume.restore' || !isFolder(folder) || notes.some(note => note.includes(SET_ASIDE)))
    return [step]
  const check: Step = {
    ...stepDefaults,
    id: `restore.checkShare@${host}:${folder}`,
    kind: 'restore.checkShare',
    title: `Check that ${folder} on ${host} is not a non-empty network share`,
    section: step.section,
    host,
    needs,
    run: [scriptOp(emptyShareScript, 'runbook-copy-share', [folder], 120)],
    goal: [],
    withinSeconds: 0,
    takes: { p50Seconds: 1, p90Seconds: 5 },
  }
  return [check, { ...step, needs: [...needs, check.id] }]
}
