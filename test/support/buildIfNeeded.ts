import type { TestProject } from 'vitest/node'
import { needsBuild } from '../../scripts/testImports.ts'
import build from './shipped.ts'

/** Runs before any test, and builds dist only if one of the chosen test files uses it. */
export default function buildIfNeeded({ vitest }: TestProject): void {
  if (vitest.state.getPaths().some(needsBuild)) build()
}
