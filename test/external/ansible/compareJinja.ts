import { execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { importPlays } from '../../../src/import/ansible/convert/plays.ts'
import type { PlaybookFiles } from '../../../src/import/ansible/task.ts'
import { showValue } from '../../../src/plan/show.ts'
import type { Json } from '../../../src/plan/step.ts'
import { readPlaybook } from '../../../src/playbook/read.ts'
import { expandSteps } from '../../../src/procedures/customSteps/expand.ts'
import { createExampleHosts } from '../../support/exampleHosts.ts'
import { reportMissing } from '../../support/programs.ts'
import { Draw } from './draw.ts'
import { drawJinja, drawVariables, type JinjaKind } from './jinjaCases.ts'

/** Debian's own Python, for which its package ansible-core is installed. */
const PYTHON = '/usr/bin/python3'
const CASES_PER_PLAYBOOK = 20

type Variables = { readonly [name: string]: Json }

export function whyNoAnsible(): string | undefined {
  const isInstalled = spawnSync(PYTHON, ['-c', 'import ansible']).status === 0
  return isInstalled ? undefined : reportMissing("Debian's ansible-core")
}

export interface JinjaTally {
  same: number
  /** The import refused the task, or the plan refuses the step. */
  refused: number
  ansibleFails: number
  readonly silent: object[]
}

/** Compares the texts and conditions of an imported playbook with Ansible's. Every other playbook gets new values after the import. */
export function compareJinja(kind: JinjaKind, count: number, seed: string): JinjaTally {
  const cases = Array.from({ length: Math.ceil(count / CASES_PER_PLAYBOOK) }, (_, i) => {
    const draw = new Draw(`${seed}/${kind}/${i}`)
    const sources = Array.from({ length: CASES_PER_PLAYBOOK }, () => drawJinja(draw, kind))
    const atImport = drawVariables(draw)
    const vars = i % 2 === 0 ? atImport : { ...atImport, ...drawVariables(draw) }
    const ours = evaluateImported(kind, sources, atImport, vars)
    return sources.map((source, at) => ({ kind, source, vars, ours: ours[at] }))
  }).flat()
  const theirs = evaluateInAnsible(cases)
  const tally: JinjaTally = { same: 0, refused: 0, ansibleFails: 0, silent: [] }
  for (const [i, one] of cases.entries())
    if (theirs[i] === null) tally.ansibleFails += 1
    else if (one.ours === undefined) tally.refused += 1
    else if (one.ours === theirs[i]) tally.same += 1
    else tally.silent.push({ ...one, theirs: theirs[i] })
  return tally
}

/** Evaluates given texts or conditions with both tools. */
export function compareSources(kind: JinjaKind, sources: readonly string[], vars: Variables) {
  const theirs = evaluateInAnsible(sources.map(source => ({ kind, source, vars })))
  return { ours: evaluateImported(kind, sources, vars, vars), theirs }
}

/** Returns null where Ansible fails. */
function evaluateInAnsible(cases: readonly object[]): readonly (string | null)[] {
  const output = execFileSync(PYTHON, [join(import.meta.dirname, 'jinja.py')], {
    input: JSON.stringify(cases),
    encoding: 'utf8',
    maxBuffer: 1e8,
    stdio: ['pipe', 'pipe', 'ignore'],
  })
  return JSON.parse(output) as readonly (string | null)[]
}

/** Returns the text of each file, or whether its step is planned. Undefined where runbook refuses. */
function evaluateImported(
  kind: JinjaKind,
  sources: readonly string[],
  atImport: Variables,
  vars: Variables,
): readonly (string | undefined)[] {
  const tasks = sources.map((source, i) => ({
    name: `case ${i}`,
    ...(kind === 'template' ? { template: { src: String(i), dest: `/out/${i}`, mode: '0644' } } : {}),
    ...(kind === 'string' ? { copy: { content: source, dest: `/out/${i}`, mode: '0644' } } : {}),
    ...(kind === 'when' ? { copy: { content: 'True', dest: `/out/${i}`, mode: '0644' }, when: source } : {}),
  }))
  const beside: PlaybookFiles = {
    find: path => ({ path, isFolder: false, mode: '0644' }),
    part: () => undefined,
    read: path => sources[Number(path)],
  }
  const imported = importPlays(JSON.stringify([{ hosts: 'all', become: true, vars: atImport, tasks }]), {
    name: 'cases',
    head: [],
    beside,
    hosts: createExampleHosts(),
  })
  if ('message' in imported) throw new Error(imported.message)
  const { playbook } = imported.draft
  const { steps = [] } = playbook
  const text = stringify(
    { ...playbook, hosts: { h: { address: 'h.invalid' } }, vars: { ...playbook.vars, ...vars } },
    { aliasDuplicateObjects: false },
  )
  const read = (path: string): Buffer =>
    Buffer.from(imported.templates.get(path) ?? sources[Number(path)] ?? '')
  const { topology, diagnostics } = readPlaybook(text, 'cases.yml', read)
  if (topology === undefined) throw new Error(JSON.stringify(diagnostics.map(({ message }) => message)))
  const { selectedEntries: made, findings } = expandSteps(topology, new Map())
  return sources.map((source, i) => {
    const at = steps.findIndex(({ name }) => name === `case ${i}`)
    const isLeft = imported.reportEntries.some(entry => entry.at === `case ${i}` && entry.became === 'left')
    if (isLeft || findings.some(({ path }) => path[1] === at)) return undefined
    const [write] = made
      .filter(({ name }) => name === `case ${i}`)
      .flatMap(entry => entry.steps.flatMap(({ run }) => run))
    if (write === undefined || !('write' in write)) return 'False'
    return typeof write.content === 'object' && 'file' in write.content ? source : showValue(write.content)
  })
}
