import type { Io } from '../../../src/adapters/terminal/io.ts'
import { plainStyle } from '../../../src/views/layout.ts'

/** A non-interactive `Io`, and the text written to it. */
export interface CapturedIo {
  readonly io: Io
  out: string
  err: string
  /** Empties `out` and `err`. */
  clear(): void
}

/** @param more overrides, such as the environment, the answers to questions, or the clock */
export function captureIo(cwd: string, more: Partial<Io> = {}): CapturedIo {
  const self: CapturedIo = {
    out: '',
    err: '',
    clear() {
      self.out = self.err = ''
    },
    io: {
      out: text => void (self.out += text),
      err: text => void (self.err += text),
      outStyle: plainStyle,
      errStyle: plainStyle,
      coloured: { out: false, err: false },
      terminal: undefined,
      interactive: false,
      env: { UCP_ADMIN_PASSWORD: 'Pa55-phrase' },
      cwd,
      clock: { now: () => 0, sleep: () => Promise.resolve() },
      question: () => Promise.reject(new Error('nobody is there')),
      ...more,
    },
  }
  return self
}

/** The lines with which `validate` and `plan` mention the end of support of the examples' versions. */
export const SUPPORT_ENDS = `support of Docker Engine 19.03 ended on 2022-05-27 (RB0818)
support of UCP 3.2 ended on 2021-07-21 (RB0818)
support of DTR 2.7 ended on 2021-07-21 (RB0818)
`
