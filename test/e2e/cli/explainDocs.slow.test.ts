import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { codeDocs, factDocs, kindDocs } from '../../../src/cli/commands/explainDocs.ts'
import { captureIo } from './captureIo.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { compilePlanOffline } from '../../../src/workflow/observe/observation.ts'
import { explain } from '../../../src/cli/commands/explain.ts'
import { products } from '../../../src/procedures/catalog/products.ts'
import { checkPlaybookRules } from '../../../src/procedures/catalog/rules.ts'
import { loadPlaybook } from '../../../src/playbook/read.ts'
import { playbookSchema } from '../../../src/playbook/schemaAt.ts'

/** The text of every source below a folder. */
function sources(folder: string): readonly string[] {
  const root = fileURLToPath(new URL(`../../../src/${folder}`, import.meta.url))
  return readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter(name => name.endsWith('.ts') && !name.includes('.gen.'))
    .map(name => readFileSync(join(root, name), 'utf8'))
}

/** Kinds as the plays write them into steps; a page writes its kind first on a line of its own too, so pages are left out. */
const written = new Set(
  ['os', 'steps', 'products', 'procedures']
    .flatMap(sources)
    .filter(text => !text.includes('KindDoc'))
    .flatMap(text => [
      ...[...text.matchAll(/\bkind: (?:\w+ \? '([\w.]+)' : )?'([a-zA-Z]+\.[a-zA-Z]+)'/g)].flatMap(
        ([, ...kinds]) => kinds.filter(Boolean),
      ),
      // A swarm with UCP and one without have the same steps, under names of their own.
      ...[...text.matchAll(/`\$\{(?:section|product)\}\.([a-zA-Z]+)`/g)].flatMap(([, what = '']) => [
        `ucp.${what}`,
        `swarm.${what}`,
      ]),
    ]),
)

function readPage(what: string): string {
  let text = ''
  const { io } = captureIo('/', { out: more => void (text += more) })
  explain({ what }, io)
  return text
}

it('has a page for every kind of step that a play of the catalog writes', () => {
  const paged: readonly string[] = kindDocs.map(doc => doc.kind)
  expect(written.size).toBeGreaterThan(30)
  expect([...written].filter(kind => !paged.includes(kind))).toEqual([])
})

it('has a page for every action that a playbook may name in its custom steps', () => {
  const step = playbookSchema.$defs['step']
  const places = (
    'name hosts before after when risk on onChange retries retryDelaySeconds tags ' +
    'forEach steps rescue always atOnce mayFail drain uses with lockstep register last drainSeconds once ' +
    'confirm inherit outputs maxItems continueAfterRescue'
  ).split(' ')
  const actions = Object.keys(step?.properties ?? {}).filter(key => !places.includes(key))
  expect(actions.length).toBeGreaterThan(8)
  expect(actions.map(action => `step.${action}`).sort()).toEqual(
    kindDocs
      .map(page => page.kind)
      .filter(kind => kind.startsWith('step.'))
      .sort(),
  )
})

it('has no page for a kind that nothing makes, and none twice', () => {
  const paged = kindDocs.map(doc => doc.kind)
  expect(new Set(paged).size).toBe(paged.length)
  expect(paged.filter(kind => !kind.startsWith('step.') && !written.has(kind))).toEqual([])
})

it('has a page for every kind that the shipped playbooks plan', () => {
  const folder = join(findPackageRoot(), 'playbooks')
  const names = readdirSync(folder).filter(name => name.endsWith('.yml') && name !== 'steps.yml')
  const kinds = names.flatMap(name => {
    const { topology, digest } = loadPlaybook(join(folder, name))
    return topology === undefined || digest === undefined
      ? []
      : compilePlanOffline(topology, digest, products).plan.steps.map(step => step.kind)
  })
  expect(kinds.length).toBeGreaterThan(100)
  expect(kinds.filter(kind => !kindDocs.some(doc => doc.kind === kind))).toEqual([])
})

it('has a page for every code that stands anywhere in the sources', () => {
  const codes = new Set(
    sources('').flatMap(text => [...text.matchAll(/'(RB0\d\d\d)'/g)].map(([, code = '']) => code)),
  )
  expect(codes.size).toBeGreaterThan(120)
  expect([...codes].filter(code => !codeDocs.some(doc => doc.code === code))).toEqual([])
})

it('gives no code two pages, neither in `explain` nor in the sources', () => {
  const findRepeated = (codes: readonly string[]) => codes.filter((code, i) => codes.indexOf(code) !== i)
  expect(findRepeated(codeDocs.map(({ code }) => code))).toEqual([])
  const page = /^  (RB\d{4}): \{$/gm
  const written = sources('').flatMap(text => [...text.matchAll(page)].map(([, code = '']) => code))
  expect(written.length).toBeGreaterThan(250)
  expect(findRepeated(written)).toEqual([])
})

it('prints every page whole: codes, kinds and facts', () => {
  for (const { code, title } of codeDocs) expect(readPage(code)).toContain(title.split(' ')[0])
  for (const { kind } of kindDocs)
    expect(readPage(kind)).toMatch(new RegExp(`^${kind}: [\\s\\S]*When: [\\s\\S]*Care: `))
  for (const { name } of factDocs) expect(readPage(name)).toContain(`${name}: a question`)
})

it('says of every code whether it can be accepted, as validate then holds it', () => {
  const { topology } = loadPlaybook(join(findPackageRoot(), 'playbooks', 'dtr-ha.yml'))
  if (topology === undefined) throw new Error('the shipped playbook has errors')
  const refused = (code: string): boolean =>
    checkPlaybookRules({ ...topology, accepts: [{ code, reason: 'known' }] }).some(
      one => one.code === 'RB0209',
    )
  for (const { code } of codeDocs)
    expect(readPage(code).includes(`\naccept:\n  - code: ${code}\n    reason: `), code).toBe(!refused(code))
  expect(readPage('RB0209')).toContain('\n\nThis finding cannot be waived with `accept`.\n')
})

it('shows a step of the shipped example where there is one', () => {
  expect(readPage('dtr.join')).toContain('docker run')
  expect(readPage('dtr.remove')).not.toContain('uses this step')
})

it('names public sources, each address on a line of its own', () => {
  const docs = [...codeDocs, ...kindDocs].filter(({ sources = [] }) => sources.length > 0)
  expect(docs.length).toBeGreaterThan(140)
  for (const { sources = [] } of docs)
    for (const source of sources) expect(source).toMatch(/^https:\/\/[\w./-]+$|^(?!.*http).{10,80}$/)
  expect(readPage('RB0405')).toContain(
    '\nSources\n  https://docs.mirantis.com/msr/3.0/cli-ref.html\n  https://',
  )
  expect(readPage('dtr.restart')).toMatch(/\n\nSources\n {2}Docker's knowledge base: .+\n$/)
})

it('writes every page in whole sentences', () => {
  for (const { kind, title, when, does, care } of kindDocs) {
    expect(title, kind).toMatch(/^\S.{3,80}[^.]$/)
    for (const text of [when, does, care]) expect(text, kind).toMatch(/[.\])]$/)
  }
})
