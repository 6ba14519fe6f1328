import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, it } from 'vitest'
import { plan } from '../../../../src/cli/commands/plan.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { addCertificateFindings } from '../../../../src/workflow/observe/certificateFindings.ts'
import { checkPlaybook, loadValidPlaybook } from '../../../../src/workflow/observe/load.ts'
import { compilePlanOffline } from '../../../../src/workflow/observe/observation.ts'
import { findPackageRoot } from '../../../../src/adapters/terminal/package.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

const folder = createTempFolder()
const file = join(folder, 'dtr-5-s3.yml')
const right = readFileSync(join(findPackageRoot(), 'playbooks/dtr-5-s3.yml'), 'utf8')

beforeAll(() => {
  cpSync(join(findPackageRoot(), 'playbooks/files'), join(folder, 'files'), { recursive: true })
})

it('refuses the key of another certificate in validate, and in a plan that would install it', async () => {
  writeFileSync(file, right)
  expect((await checkPlaybook(file)).diagnostics.filter(({ severity }) => severity === 'error')).toEqual([])
  writeFileSync(file, right.replace('file:files/dtr-key.pem', 'file:files/ucp-key.pem'))
  expect((await checkPlaybook(file)).diagnostics).toContainEqual(
    expect.objectContaining({ code: 'RB0218', severity: 'error', line: 48 }),
  )
  const playbook = await loadValidPlaybook(file, captureIo(folder).io)
  const bare = compilePlanOffline(playbook.topology, playbook.digest, products)
  expect(addCertificateFindings(bare, playbook).findings).toContainEqual(
    expect.objectContaining({ code: 'RB0218', severity: 'error' }),
  )
  // A cluster that stands with it can still be repaired.
  const standing = { ...bare, plan: { ...bare.plan, steps: [] } }
  expect(addCertificateFindings(standing, playbook).findings).toContainEqual(
    expect.objectContaining({ code: 'RB0218', severity: 'warning' }),
  )
})

it('compares a key that is no file once it has been read', async () => {
  writeFileSync(file, right.replace('file:files/dtr-key.pem', 'env:DTR_KEY'))
  const playbook = await loadValidPlaybook(file, captureIo(folder).io)
  const bare = compilePlanOffline(playbook.topology, playbook.digest, products)
  const codes = (name: string): readonly string[] =>
    addCertificateFindings(bare, playbook, () => readFileSync(join(folder, 'files', name), 'utf8'))
      .findings.map(({ code }) => code)
      .filter(code => code === 'RB0218')
  expect(codes('ca.pem')).toEqual(['RB0218', 'RB0218'])
  expect(addCertificateFindings(bare, playbook).findings.map(({ code }) => code)).not.toContain('RB0218')
})

it('looks at them too where the plan is from one playbook to the next', async () => {
  const before = join(folder, 'before.yml')
  writeFileSync(before, right.replace(/^  certificates:\n( {4}.*\n)+/gm, ''))
  writeFileSync(file, right.replace('file:files/dtr-key.pem', 'file:files/ucp-key.pem'))
  const args = { file, offline: true, after: before, format: 'text', detailedExitcode: false } as const
  await expect(plan(args, captureIo(folder).io)).rejects.toThrow('RB0218')
})
