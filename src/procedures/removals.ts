import type { KindName } from '../plan/names.gen.ts'
import type { Step } from '../plan/step.ts'

/** The kinds of built-in steps whose purpose is to remove something, which their goals need not show. */
const REMOVING_KINDS: readonly KindName[] = [
  'swarm.forget',
  'swarm.strike',
  'swarm.strikeLeft',
  'ucp.forget',
  'ucp.strike',
  'ucp.strikeLeft',
  'ucp.sweep',
  'ucp.uninstall',
  'dtr.clear',
  'dtr.remove',
  'dtr.sweep',
  'registry.collect',
  'stack.prune',
  'stack.remove',
  'migrate.clear',
]

export function isRemoval({ kind }: Step): boolean {
  return REMOVING_KINDS.includes(kind)
}
