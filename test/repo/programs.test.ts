import { afterEach, expect, it, vi } from 'vitest'
import { whyMissing } from '../support/programs.ts'

afterEach(() => {
  vi.unstubAllEnvs()
  vi.restoreAllMocks()
})

it('gives and prints a reason to skip when a program is missing', () => {
  vi.stubEnv('CI', '')
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  expect(whyMissing('sh', 'no-such-program')).toBe('not installed: no-such-program')
  expect(write.mock.calls).toEqual([['tests are skipped, not installed: no-such-program\n']])
})

it('fails with CI=true when a program is missing, and only then', () => {
  vi.stubEnv('CI', 'true')
  expect(() => whyMissing('sh', 'no-such-program')).toThrow('not installed: no-such-program')
  expect(whyMissing('sh', '/bin/sh')).toBeUndefined()
})
