import { expect } from 'vitest'
import type { Screen } from './operated.ts'
import { wrapSessions } from './wrapSessions.ts'

const DELETING_ADVICE = /uninstall|Install (UCP|DTR)|\bdestroy\b|volume rm|swarm leave|runbook reset|--prune/i

/** Fails the test if a screen suggests deleting a member's data, or installing over it. */
export function expectNoDeletingAdvice({ text }: Screen): void {
  expect(text).not.toMatch(DELETING_ADVICE)
}

export interface SentCommand {
  readonly step: string
  /** The step's id and the op's number. */
  readonly place: string
  readonly argv: readonly string[]
  readonly timeoutMs: number
}

/**
 * Lets the first chosen command fail, with its retries in the same run.
 * @param hasEffect true if the command does its work before it fails
 */
export function failInOneRun(isChosen: (command: SentCommand) => boolean, hasEffect = false) {
  let failing: string | undefined
  const inject = wrapSessions(session => ({
    async exec(line, options) {
      const [, run, step, op] = /^([^.]+)\.(.+@.+)\.\d+\.(\d+)(?:-\d+)?$/.exec(options.job) ?? []
      const place = `${step} ${op}`
      if (step !== undefined && isChosen({ step, place, argv: line.argv, timeoutMs: options.timeoutMs }))
        failing ??= `${run} ${place}`
      if (failing !== `${run} ${place}`) return session.exec(line, options)
      if (hasEffect) await session.exec(line, options)
      return { code: 1, stdout: '', stderr: 'Input/output error\n' }
    },
  }))
  return { inject, hasFailed: () => failing !== undefined }
}
