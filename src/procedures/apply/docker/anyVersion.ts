import { isObject } from '../../../plan/check.ts'
import { mapChecks } from '../../../plan/refs.ts'
import type { Step } from '../../../plan/step.ts'

/** Removes the Docker Engine version checks from a step. A recovery never upgrades Docker, so they might never pass. */
export function tolerateAnyDockerVersion(step: Step): Step {
  const installsPlaybookVersion = step.kind === 'docker.install'
  if (installsPlaybookVersion) return step
  return mapChecks(step, check => {
    const { is: expectedState } = check
    if (!isObject(expectedState)) return check
    const { asWanted: _hasPlaybookDockerVersion, ...otherExpectations } = expectedState
    return { ...check, is: otherExpectations }
  })
}
