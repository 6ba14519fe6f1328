import { execFile } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { describe, expect, it } from 'vitest'
import { products } from '../../../src/procedures/catalog/products.ts'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { renderPlan, buildSavedPlan } from '../../../src/workflow/plans/planFile.ts'
import { serializeSnapshot } from '../../../src/workflow/plans/snapshot.ts'
import { compilePlanOffline } from '../../../src/workflow/observe/observation.ts'
import { canonicalJson } from '../../../src/plan/canonical.ts'
import { serializeSavedPlan, type SavedPlan } from '../../../src/plan/saved.ts'
import { diagnosticsToJson } from '../../../src/playbook/diagnostic.ts'
import { loadPlaybook } from '../../../src/playbook/read.ts'
import { checkPlaybookRules } from '../../../src/procedures/catalog/rules.ts'
import { plainStyle } from '../../../src/views/layout.ts'
import { shipped } from '../../support/shipped.ts'
import { events } from '../../unit/views/sample.ts'
import { findMissingParts } from '../../unit/views/complete.ts'

const root = findPackageRoot()
const examples = readdirSync(join(root, 'playbooks')).filter(name => name.endsWith('.yml'))
const ajv = new Ajv2020({ strict: true, strictRequired: false, strictTypes: false, allErrors: true })
const problems = (schema: string, document: unknown): unknown => {
  const path = join(root, 'schemas', `${schema}.schema.json`)
  const known = ajv.getSchema(`https://runbook.invalid/schemas/${schema}.schema.json`)
  const validate = known ?? ajv.compile(JSON.parse(readFileSync(path, 'utf8')) as object)
  return validate(document) === true ? [] : validate.errors
}
const io = { cwd: process.cwd(), env: {}, err: () => undefined } as unknown as Io

async function saved(path: string): Promise<SavedPlan> {
  const playbook = await loadValidPlaybook(path, io)
  return buildSavedPlan(playbook, compilePlanOffline(playbook.topology, playbook.digest, products), 'offline')
}

describe.each(examples)('playbooks/%s', name => {
  it.each([
    ['text', 'txt'],
    ['json', 'json'],
  ] as const)('as %s is what the golden file says', async (format, ending) => {
    const text = await renderPlan(await saved(join('playbooks', name)), format, plainStyle)
    await expect(text).toMatchFileSnapshot(
      `../../support/golden/plans/${name.replace(/\.yml$/, '')}.${ending}`,
    )
  })

  it('shows every command and file in each of its complete forms', async () => {
    expect(await findMissingParts(await saved(join('playbooks', name)))).toEqual([])
  })

  it('makes a plan, facts and findings as their schemas say', async () => {
    const playbook = await loadValidPlaybook(join('playbooks', name), io)
    const observed = compilePlanOffline(playbook.topology, playbook.digest, products)
    const plan = JSON.parse(serializeSavedPlan(buildSavedPlan(playbook, observed, 'offline'))) as SavedPlan
    expect(problems('plan', plan)).toEqual([])
    expect(problems('facts', JSON.parse(serializeSnapshot(observed, '2026-01-01T00:00:00.000Z')))).toEqual([])
    const { diagnostics } = loadPlaybook(join('playbooks', name), checkPlaybookRules)
    expect(problems('findings', JSON.parse(JSON.stringify(diagnosticsToJson(diagnostics))))).toEqual([])
    expect(problems('plan', { ...plan, digest: 7 })).not.toEqual([])
  })
})

describe('events', () => {
  it.each(events.map(event => [event.kind, event] as const))('%s is as its schema says', (_, event) => {
    expect(problems('events', JSON.parse(canonicalJson(event)))).toEqual([])
    expect(problems('events', { kind: event.kind })).not.toEqual([])
  })
})

describe('the same plan', () => {
  it('comes of hosts in another order in the file', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'runbook-order-'))
    const text = readFileSync(join(root, 'playbooks/minimal.yml'), 'utf8')
    const hosts = /^hosts:\n((?: {2}.*\n)+)/m.exec(text)?.[1] ?? ''
    const turned = `${hosts.trimEnd().split('\n').reverse().join('\n')}\n`
    expect(turned).not.toBe(hosts)
    writeFileSync(join(folder, 'minimal.yml'), text.replace(hosts, turned))
    const [a, b] = [await saved(join('playbooks', 'minimal.yml')), await saved(join(folder, 'minimal.yml'))]
    rmSync(folder, { recursive: true })
    const bytes = ({ plan }: SavedPlan): string =>
      canonicalJson({ ...plan, from: { ...plan.from, playbook: '' } })
    expect(bytes(b)).toBe(bytes(a))
  })

  it('comes in every locale and time zone', async () => {
    const made = async (env: NodeJS.ProcessEnv): Promise<string> => {
      const argv = [shipped, 'plan', 'playbooks/minimal.yml', '--offline', '--format', 'json']
      const { stdout } = await promisify(execFile)(process.execPath, argv, {
        cwd: root,
        env: { PATH: process.env['PATH'] ?? '', ...env },
        maxBuffer: 16_000_000,
      })
      return stdout
    }
    const [a, b] = await Promise.all([
      made({ LC_ALL: 'C', TZ: 'UTC' }),
      made({ LC_ALL: 'tr_TR.UTF-8', LANG: 'tr_TR.UTF-8', TZ: 'Asia/Kathmandu' }),
    ])
    expect(a.length).toBeGreaterThan(1000)
    expect(b).toBe(a)
  })
})
