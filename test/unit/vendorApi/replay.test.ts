import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import type { Fact } from '../../../src/plan/fact.ts'
import type { Json } from '../../../src/plan/step.ts'
import { products } from '../../../src/procedures/catalog/products.ts'
import { explainUnexpectedAnswer, QUESTIONS } from '../../../src/workflow/inspect/questions.ts'
import { unpackReleases } from '../../e2e/released/versions.ts'

interface SavedAnswer {
  readonly fact: string
  readonly understood: boolean
  readonly replays: boolean
  readonly args: Json
  readonly code?: number
  readonly stdout: readonly string[]
  readonly stderr: readonly string[]
}

const FOLDER = 'test/support/fixtures/vendorAnswers'
const facts = new Map(products.flatMap(product => product.facts).map(fact => [fact.name, fact]))

const readAnswers = (path: string) =>
  (JSON.parse(readFileSync(path, 'utf8')) as { answers: SavedAnswer[] }).answers
const files = [
  ...readdirSync(FOLDER).map(name => [name, readAnswers(join(FOLDER, name))] as const),
  ...unpackReleases().flatMap(([version, released]) => {
    const path = join(released, 'notes/answers.json')
    if (!existsSync(path)) return []
    return [[`what ${version} understood`, readAnswers(path).filter(({ understood }) => understood)] as const]
  }),
]

describe.each(files)('%s', (_, answers) => {
  it.for(answers)(
    '$fact of host $host is understood',
    ({ fact, replays, args, code, stdout, stderr }, { skip }) => {
      skip(!replays, 'the parser needs a text that was replaced')
      const exit = { code, stdout: stdout.join('\n'), stderr: stderr.join('\n') }
      expect(explainUnexpectedAnswer(facts.get(fact) as Fact, args, exit)).toBeUndefined()
    },
  )
})

it('asks every command that reads UCP or DTR', () => {
  // These read runbook's own files, the swarm's services, a new storage and the balancer.
  const notOfVendor = /^dtr\.(mark|used|copied|moved|route|routeca)$/
  const secret = { secret: 'env:A' }
  const args = { port: 1, id: 'a', section: 'a', registry: 'a', username: 'a', password: secret, key: secret }
  const getCommand = (name: string) => JSON.stringify(facts.get(name)?.probe(args).argv)
  const names = [...facts.keys()].filter(name => /^(ucp|dtr)\./.test(name) && !notOfVendor.test(name))
  const asked = names.filter(name => name in QUESTIONS).map(getCommand)
  expect(names.filter(name => !asked.includes(getCommand(name)))).toEqual([])
})
