import type { OwnStep } from '../../playbook/generated/schema.gen.ts'
import { allOf, negate, usesLoopItem } from './celValue.ts'
import { definePathExistsFact } from './results.ts'
import type { Scope } from './scope.ts'
import { listAllSteps } from './task.ts'
import { fallBackIfUnsupported } from './unsupported.ts'

/**
 * For Ansible, `creates` only skips a command. A step also demands that its command makes the path. So if a later step writes
 * the path, as in "do this before the first configuration", `creates` becomes a condition.
 */
export function replaceCreatesOfLaterFiles(steps: readonly OwnStep[], scope: Scope): void {
  const leaves = listAllSteps(steps).filter(step => step.steps === undefined)
  for (const [i, step] of leaves.entries()) {
    if (typeof step.command !== 'object') continue
    const { creates, ...command } = step.command
    if (creates === undefined || usesLoopItem(creates)) continue
    const paths = scope.listTextsOf(creates)
    const isWrittenLater = leaves.slice(i + 1).some(later => {
      const path = findWrittenPath(later)
      return path !== undefined && scope.listTextsOf(path).some(text => paths.includes(text))
    })
    if (!isWrittenLater) continue
    const context = { name: 'path', scope, when: 'true', after: leaves[i - 1]?.name, remark: () => undefined }
    fallBackIfUnsupported(step, () => {
      const isMissing = negate(definePathExistsFact(context, creates, true))
      return Object.assign(step, { when: allOf([step.when ?? 'true', isMissing]), command })
    })
  }
}

function findWrittenPath({ file, template, permissions }: OwnStep): string | undefined {
  if (typeof template === 'object') return template.path
  if (typeof file === 'object') return (file.content ?? file.source) === undefined ? undefined : file.path
  return typeof permissions === 'object' && permissions.create === true ? permissions.path : undefined
}
