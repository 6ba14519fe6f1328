import { execFileSync } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, it } from 'vitest'
import { readTeamSettings } from '../../../../src/team/settings.ts'
import { readApprovalRules } from '../../../../src/workflow/approvals/approvalRules.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

const folder = createTempFolder()
const { io } = captureIo(folder)

/** Commits two files, then deletes their content from git's store, as in a damaged or partial clone. */
beforeAll(() => {
  const identity = ['-c', 'user.name=x', '-c', 'user.email=x@example.com', '-c', 'commit.gpgsign=false']
  const git = (...args: string[]) =>
    execFileSync('git', [...identity, ...args], { cwd: folder, encoding: 'utf8' })
  for (const name of ['approvals.yml', 'team.yml']) writeFileSync(join(folder, name), 'team: 1\n')
  git('init', '-q', '-b', 'main')
  git('add', '.')
  git('commit', '-q', '-m', 'rules')
  const blob = git('rev-parse', 'main:team.yml').trim()
  rmSync(join(folder, '.git/objects', blob.slice(0, 2), blob.slice(2)))
  mkdirSync(join(folder, 'other'))
})

it('tells approval rules that git cannot read from rules that the branch does not have', () => {
  expect(() => readApprovalRules('main', 'site.yml', io)).toThrow(/^git show main:.\/approvals.yml failed/)
  expect(readApprovalRules('main', 'other/site.yml', io)).toBeUndefined()
})

it('does not fall back to the local team.yml when git cannot read the committed one', () => {
  expect(() => readTeamSettings('main', io)).toThrow(/^git show \w+:.\/team.yml failed/)
})
