import type { RecipeName } from '../compile/repair.ts'

export type { RecipeName }

/**
 * The recovery procedures in which images can be lost, through either the failure or the repair itself.
 * After such a recovery, runbook compares the registry's contents with the saved list of image tags.
 */
export const RECIPES_THAT_MAY_LOSE_IMAGES: readonly string[] = [
  'dtr-majority-loss',
  'dc-loss',
  'storage-loss',
  'registry-storage-loss',
] satisfies RecipeName[]
