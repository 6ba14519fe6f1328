import { expect, it } from 'vitest'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { checkPlaybookRules } from '../../../../src/procedures/catalog/rules.ts'
import { readPlaybook } from '../../../../src/playbook/read.ts'
import { addPlaybookFindings } from '../../../../src/workflow/observe/playbookFindings.ts'
import { compilePlanOffline } from '../../../../src/workflow/observe/observation.ts'
import { acceptOpenRegistry } from '../../../support/openRegistry.ts'

const PLAYBOOK = `runbook: 1
name: test
hosts:
  r1: { address: 198.51.100.21 }
  r2: { address: 198.51.100.22 }
  spare: { address: 198.51.100.23 }
registry: { hosts: [r1, r2], version: '2.8', secret: 'env:SECRET' }
storage: { kind: s3, bucket: images, region: eu-south-2 }
${acceptOpenRegistry({ code: 'RB1008', reason: 'left over from an earlier version' })}
`

it('gives a plan every finding of validate, once', () => {
  const { topology, digest, findings, diagnostics } = readPlaybook(
    PLAYBOOK,
    'site.yml',
    () => 'missing',
    checkPlaybookRules,
  )
  if (!topology || !digest || !findings) throw new Error(JSON.stringify(diagnostics))
  const observed = addPlaybookFindings(compilePlanOffline(topology, digest, products), {
    topology,
    findings,
    folder: '.',
  })
  const codes = observed.findings.map(({ code }) => code).sort()
  expect(codes).toEqual(diagnostics.map(({ code }) => code).sort())
  expect(codes).toEqual(expect.arrayContaining(['RB0210', 'RB0611', 'RB1017']))
})
