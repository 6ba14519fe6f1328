import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { registryPaths } from '../../../src/products/registry/paths.ts'
import { editPlaybook, operate, type Operated, succeed } from './operated.ts'
import { replaceAnswers } from './wrapSessions.ts'

let site: Operated
let isDryRunTooSlow = false
const injectFaults = replaceAnswers(argv =>
  isDryRunTooSlow && argv.includes('runbook-registry-garbage')
    ? { code: 1, stdout: '', stderr: '' }
    : undefined,
)

beforeAll(async () => {
  site = await operate('registry-ha', '', injectFaults)
  expect(await site.type('runbook apply registry-ha.yml --yes')).toMatchObject({ code: 0 })
})
afterAll(() => site.close())

it('says in a dry run what goes, and that it does not come back', async () => {
  const { code, text } = await site.type('runbook collect registry-ha.yml --dry-run')
  expect(code).toBe(0)
  expect(text).not.toMatch(/nothing is irreversible|RB1058/)
  expect(text).toMatch(/cannot be undone:? Delete the unused layers/)
  expect(text).toContain('0 of 9 blobs belong to no image and would be deleted')
})

it('warns of what clients notice if its restarts carry out an edit', async () => {
  const path = join(site.folder, 'registry-ha.yml')
  const playbook = readFileSync(path, 'utf8')
  onTestFinished(() => writeFileSync(path, playbook))
  for (const { files } of Object.values(site.simulation.hosts))
    for (const file of Object.keys(files).filter(name => name.includes('record')))
      Reflect.deleteProperty(files, file)
  writeFileSync(path, playbook.replace('env:REGISTRY_SECRET', 'env:CI_PASSWORD'))
  expect((await site.type('runbook collect registry-ha.yml --dry-run')).text).toContain('RB1058')
})

it('runs with --yes although the dry run could not tell, and says what went', async () => {
  isDryRunTooSlow = true
  const { code, text } = await site.type('runbook collect registry-ha.yml --yes')
  expect(code).toBe(0)
  expect(text).toContain('RB1064')
  expect(text).toContain('deleted 0 of 9 blobs')
})

it('is not refused for a serving registry that another playbook has set up', async () => {
  for (const { files } of Object.values(site.simulation.hosts)) {
    const unit = files[registryPaths.unit]
    if (unit)
      files[registryPaths.unit] = { ...unit, content: unit.content.replace('for registry-ha.', 'for old.') }
  }
  const { code, text } = await site.type('runbook collect registry-ha.yml --dry-run')
  expect(code, text).toBe(0)
})

it('refuses --untagged for registry 2, whose collector would break multi-platform images', async () => {
  const { code, text } = await site.type('runbook collect registry-ha.yml --untagged --yes')
  expect([code, text]).toEqual([12, expect.stringContaining('RB1066')])
})

it('counts untagged manifests on registry 3, and deletes them only with --untagged', async () => {
  const stdout = 'would delete 3 of 9 blobs\nwould delete 1 manifests without a tag\n'
  const current = await operate(
    'registry-ha',
    '',
    replaceAnswers(argv =>
      argv.includes('--delete-untagged') ? { code: 0, stdout, stderr: '' } : undefined,
    ),
  )
  onTestFinished(() => current.close())
  editPlaybook(current, "'2.8'", "'3'")
  await succeed(current, 'runbook apply registry-ha.yml --yes')
  const plan = async (flags: string): Promise<string> =>
    (await current.type(`runbook collect registry-ha.yml --dry-run --commands${flags}`)).text
  const usual = await plan('')
  expect(usual).toContain('1 untagged manifests and their 3 blobs are kept')
  expect(usual).not.toContain('--delete-untagged')
  expect(await plan(' --untagged')).toMatch(/^(?=[^]*RB1067)(?=[^]*--delete-untagged)/)
})
