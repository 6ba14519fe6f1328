import { emptyProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import {
  listBackupRecordQueries,
  listBackupQueriesBeforePrune,
  listRepositoryHealthQueries,
} from '../../diagnosis/backupFreshness.ts'
import { backupFacts } from '../../products/backupSets/facts.ts'
import { resticDiskFact, resticFolderFact, resticProgramFact } from '../../products/restic/facts.ts'
import { resticHealthFact } from '../../products/restic/health.ts'
import { objectRequestFact } from '../../products/swarmObjects/saved.ts'
import { absentObjectsFact, swarmObjectsFact } from '../../products/swarmObjects/listing.ts'
import { checkDataIsWhole } from '../status/doubtfulData.ts'
import { checkObjectsAreBack, listMissingObjectQueries } from '../status/missingObjects.ts'
import { listBackupQueries } from '../backup/backupRequired.ts'
import { backupStepKinds } from '../backup/kinds.ts'
import { checkBackupSpec } from '../backup/rules.ts'
import { checkUndeclaredVolumes, listCoverageQueries } from '../backup/undeclaredVolumes.ts'
import { checkRepositoryDisk, listRepositoryDiskQueries } from '../backup/repositoryDisk.ts'

/** The backup plugin: host queries, checks and help texts. Its steps are planned in procedures/backup and procedures/restore. */
export const backup: Product = {
  ...emptyProduct,
  name: 'backup',
  wanted: topology => topology.backup !== undefined,
  facts: [
    ...backupFacts,
    resticDiskFact,
    resticFolderFact,
    resticHealthFact,
    resticProgramFact,
    swarmObjectsFact,
    absentObjectsFact,
    objectRequestFact,
  ],
  listPlanningQueries: (topology, facts = new Map()) => [
    ...listMissingObjectQueries(topology, facts),
    ...listBackupRecordQueries(topology),
    ...listBackupQueriesBeforePrune(topology),
    ...listRepositoryHealthQueries(topology),
  ],
  // `--only` can leave this plugin out of a plan. An irreversible step must still know whether there is a recent backup.
  listQueriesAboutSteps: (steps, _facts, topology) =>
    topology.only?.products && steps.some(step => step.risk === 'irreversible' && !step.inferredRisk)
      ? listBackupQueries(topology)
      : [],
  rules: checkBackupSpec,
  listFindingQueries: (topology, facts) => [
    ...listCoverageQueries(topology, facts),
    ...listRepositoryDiskQueries(topology),
  ],
  findings: (topology, facts) => [
    ...checkObjectsAreBack(topology, facts),
    ...checkDataIsWhole(topology, facts),
    ...checkUndeclaredVolumes(topology, facts),
    ...checkRepositoryDisk(topology, facts),
  ],
  kinds: backupStepKinds,
}
