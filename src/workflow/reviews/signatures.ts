import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import type { Io } from '../../adapters/terminal/io.ts'
import { type SavedPlan, serializeSavedPlan } from '../../plan/saved.ts'
import { approvalsPath } from '../approvals/approvals.ts'
import { savePlanOrSnapshot } from '../plans/planFile.ts'
import { ignoreOwnFolder } from '../../adapters/terminal/gitignore.ts'

/** Saves a CI job's plan to a file, for signing. Signatures from `RUNBOOK_SIGNATURES` are saved next to the plan. */
export function savePlanWithSignatures(file: string, saved: SavedPlan, io: Io): void {
  const path = resolve(io.cwd, file)
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
  ignoreOwnFolder(path)
  savePlanOrSnapshot(file, serializeSavedPlan(saved), io)
  const signatures = io.env['RUNBOOK_SIGNATURES']
  if (signatures) writeFileSync(approvalsPath(path), `${signatures}\n`)
}
