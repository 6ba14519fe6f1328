import { isObject } from '../../../plan/check.ts'
import { mapChecks } from '../../../plan/refs.ts'
import type { Step } from '../../../plan/step.ts'

const HAS_PLAYBOOK_VERSION = 'asWanted'

/** Removes the Docker Engine version checks from a step. A recovery never upgrades Docker, so they might never pass. */
export function tolerateAnyDockerVersion(step: Step): Step {
  const installsPlaybookVersion = step.kind === 'docker.install'
  if (installsPlaybookVersion) return step
  return mapChecks(step, check => {
    if (!isObject(check.is)) return check
    const { [HAS_PLAYBOOK_VERSION]: _, ...otherExpectations } = check.is
    return { ...check, is: otherExpectations }
  })
}
