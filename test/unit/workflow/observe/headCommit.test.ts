import { execFileSync } from 'node:child_process'
import { expect, it, onTestFinished } from 'vitest'
import { isCheckoutOlder, readHeadCommit } from '../../../../src/workflow/observe/headCommit.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

it('tells by the history which of two commits of one second is older', () => {
  const cwd = createTempFolder(onTestFinished)
  const env = { PATH: process.env['PATH'], GIT_COMMITTER_DATE: '2026-01-01T00:00:00Z' }
  const git = (line: string) =>
    execFileSync('git', `-c user.name=a -c user.email=a@example.com ${line}`.split(' '), {
      cwd,
      env,
      stdio: 'ignore',
    })
  git('init')
  const [first, second] = ['first', 'second'].map(name => {
    git(`commit --allow-empty -m ${name}`)
    return readHeadCommit(cwd)
  })
  expect(isCheckoutOlder(cwd, first)).toBe(false)
  git('checkout HEAD~1')
  expect([isCheckoutOlder(cwd, first), isCheckoutOlder(cwd, second)]).toEqual([false, true])
})
