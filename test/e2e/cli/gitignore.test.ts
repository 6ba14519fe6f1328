import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { installForTest, succeed } from './operated.ts'

it.each(['backups', '.'])('keeps runs and the store %s out of Git, but not the playbook', async directory => {
  const site = await installForTest(
    'swarm-ha',
    `backup: { to: { directory: ${directory} }, encrypt: { identity: file:backup.agekey } }\n`,
  )
  await succeed(site, 'runbook backup create swarm-ha.yml --yes --backup night')
  const git = (...args: string[]) => execFileSync('git', args, { cwd: site.folder, encoding: 'utf8' })
  git('init', '--quiet')
  git('add', '--all')
  const staged = git('ls-files').split('\n')
  expect(staged).toContain('swarm-ha.yml')
  expect(staged.filter(path => /^\.runbook|night/.test(path))).toEqual([])
})
