import type { Product } from '../product.ts'
import { backupFacts } from './facts.ts'
import { listBackupRecordQueries } from './freshness.ts'
import { backupStepKinds } from './kinds.ts'
import { backupModel } from './model.ts'
import { restorePages } from './pages.ts'
import { pages, checkBackupSpec } from './rules.ts'
import { buildBackupStatusRows } from './status.ts'

/** The backup plugin: host queries, help pages and simulator. Backup and restore steps are planned in `creating.ts` and `restoring.ts`. */
export const backup: Product = {
  name: 'backup',
  wanted: topology => topology.backup !== undefined,
  facts: backupFacts,
  listPlanningQueries: listBackupRecordQueries,
  plays: { converge: () => [] },
  quorums: () => [],
  healthy: () => [],
  status: buildBackupStatusRows,
  rules: checkBackupSpec,
  findings: () => [],
  pages: [...pages, ...restorePages],
  kinds: backupStepKinds,
  model: backupModel,
}
