import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'

const source = join(import.meta.dirname, '../../src')
/** Adoption has no playbook to diagnose hosts against. The others define the queries, or simulate their answers. */
const mayReadRawAnswers =
  /^(diagnosis|simulated|(procedures|workflow)\/adopt)\/|^products\/docker\/(facts|engineState)\.ts$/

/** `getSwarmField` is not among these: its type admits only ids, addresses and settings. */
const rawReadings = [
  /lookUpAnswer\(\s*(swarmQuery|stoppedEngineQuery)\(/,
  /\b(get|has)\(\s*factKey\((swarmQuery|stoppedEngineQuery)\(/,
  /engineQuery\([^()]*\),\s*[\w.]+,?\s*\)\??\.running/,
  /\b\w*[eE]ngine(State)?\??\.running/,
]

it('leaves it to the diagnosis to say whether an engine runs and what a host is to its swarm', () => {
  const files = readdirSync(source, { recursive: true, encoding: 'utf8' }).filter(path =>
    path.endsWith('.ts'),
  )
  const readers = files.filter(path => {
    const text = readFileSync(join(source, path), 'utf8')
    return rawReadings.some(pattern => pattern.test(text))
  })
  expect(readers).toContain('diagnosis/hosts.ts')
  expect(readers.filter(path => !mayReadRawAnswers.test(path))).toEqual([])
})
