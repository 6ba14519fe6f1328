import type { ShowSpec } from '../../playbook/steps.ts'
import { readMessage } from '../language/reader.ts'
import { QUICK_STEP_TIMING, type StepKind } from './stepKind.ts'

/**
 * The `show` step. It prints its text by running `cat` on the host, so that the text is masked and logged like any command's
 * output.
 */
export const showKind: StepKind<ShowSpec> = {
  title: 'Print a message',
  does: 'Prints a message for each host, in every run. It may contain values read from the host (`facts`) and the output of earlier steps (`register`), but no secret.',
  care: 'Changes nothing.',
  draft: ({ message }, { read }, keyPath) => ({
    goal: [],
    run: [{ exec: { argv: ['cat'], stdin: readMessage(read, message, keyPath) }, timeoutSeconds: 30 }],
    opaque: true,
    ...QUICK_STEP_TIMING,
  }),
  touches: () => ({}),
}
