import { expect, test } from 'vitest'
import { type AuthAttempt, createAuthSequence } from '../../../../src/hosts/login/auth.ts'

const attempt = (method: AuthAttempt['method']): AuthAttempt => ({
  method,
  shown: method,
  auth: method as never,
})
const all = (['publickey', 'password', 'keyboard-interactive'] as const).map(attempt)

/** What is offered to a server that asks again with these methods after each: `partial` where it took what came before. */
function offeredTo(
  answers: readonly (readonly [methods: readonly string[], partial: boolean])[],
  refused?: Parameters<typeof createAuthSequence>[1],
): readonly unknown[] {
  const { handler } = createAuthSequence(all, refused)
  const given: unknown[] = []
  const next = (auth: unknown): void => void given.push(auth)
  handler(null, null, next)
  for (const [methods, partial] of answers)
    if (handler([...methods] as never, partial, next) === false) given.push('gives up')
  return given
}

test('a password that was refused is not given again by another way, nor in the next login of a host', () => {
  const both = ['password', 'keyboard-interactive']
  const refused = new Set<AuthAttempt['method']>()
  expect(
    offeredTo(
      [
        [both, false],
        [both, false],
      ],
      refused,
    ),
  ).toEqual(['publickey', 'password', 'gives up'])
  expect(offeredTo([[both, false]], refused)).toEqual(['publickey', 'gives up'])
})

test('a server may want the password first and the key after it', () => {
  const answers = [
    [['password'], false],
    [['publickey'], true],
    [['publickey'], false],
  ] as const
  expect(offeredTo(answers)).toEqual(['publickey', 'password', 'publickey', 'gives up'])
})

test('a server that takes the key and wants a code says so', () => {
  const { handler, wantsMore } = createAuthSequence([attempt('publickey')])
  handler(null, false, () => undefined)
  expect(wantsMore()).toBe(false)
  expect(handler(['keyboard-interactive'] as never, true, () => undefined)).toBe(false)
  expect(wantsMore()).toBe(true)
})
