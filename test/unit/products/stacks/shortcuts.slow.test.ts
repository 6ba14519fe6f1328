// Runs the scripts and their shortcuts with a real shell and curl, against an engine that answers from a list.
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { CommandLine } from '../../../../src/hosts/commandLine.ts'
import { runProbes } from '../../../../src/hosts/protocol/probes.ts'
import type { Session } from '../../../../src/hosts/session.ts'
import { factKey, factQuery } from '../../../../src/plan/fact.ts'
import type { FactRef } from '../../../../src/plan/step.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { STACK_LABEL, type Texts } from '../../../../src/products/stacks/compose/spec.ts'
import { imagesFact } from '../../../../src/products/stacks/images.ts'
import { servicesFact } from '../../../../src/products/stacks/liveStack.ts'
import { releasesQuery } from '../../../../src/products/stacks/releases.ts'
import { tasksQuery } from '../../../../src/products/stacks/tasks.ts'
import { anonymousFact, copiesFact, volumeUsageFact } from '../../../../src/products/volumes/facts.ts'
import { readFactsFromHosts } from '../../../../src/run/observe.ts'
import { createRedact } from '../../../../src/run/redact.ts'
import type { Runtime } from '../../../../src/run/runtime.ts'
import { nameUndoRecord } from '../../../../src/steps/kinds/undoRecord.ts'
import { indexFactDefinitions } from '../../../../src/workflow/observe/connect.ts'
import { findProgram, whyMissing } from '../../../support/programs.ts'
import { localLink, prefersOwnPrograms, SHELLS } from '../../hosts/localShell.ts'
import { bench } from '../../procedures/sh.ts'

const COUNTED = ['sed', 'cut', 'cat', 'grep', 'tr', 'printenv', 'sha256sum', 'base64']
const count = (name: string, call = `${findProgram(name)} "$@"`): string =>
  `echo ${name} >>$BENCH/started; exec ${call}`
const host = bench({
  ...Object.fromEntries(COUNTED.map(name => [name, count(name)])),
  curl: `shift 5; ${count('curl', `${findProgram('curl')} -q --noproxy localhost --unix-socket $BENCH/engine "$@"`)}`,
  date: 'echo 1800000000.5',
  docker: 'exit 1',
})

const sign = (salt: string, text: string): string =>
  `${salt}:${createHash('sha256').update(`${salt}${text}\n`).digest('hex')}`
/** The signatures of secrets whose wanted content is `pä$s\r\n`. */
const CHECKS = {
  exact: sign('1', 'pä$s\r\n'),
  trimmed: sign('2', 'pä$s'),
  file: sign('x3', 'pä$s'),
  changed: sign('4', 'old'),
}

function listObjects(stack: string): { readonly [kind: string]: readonly object[] } {
  const create = (name: string, labels: Texts, more = {}) => ({
    ...{
      ID: `${stack}${name}`,
      Version: { Index: 1 },
      CreatedAt: '2026-01-01T00:00:00Z',
      UpdatedAt: '2026-01-01T00:00:00Z',
    },
    Spec: { Name: `${stack}_${name}`, Labels: { [STACK_LABEL]: stack, ...labels }, ...more },
  })
  const Mode = stack === 's1' ? { Global: {} } : { Replicated: { Replicas: 1 } }
  const secrets = Object.entries(CHECKS).map(([id, check]) =>
    create(id, { 'runbook.check': check, 'runbook.id': id }),
  )
  return {
    services: [create('web', {}, { TaskTemplate: { ContainerSpec: { Image: 'web:1' } }, Mode })],
    secrets: [...secrets, create('foreign', {})],
    configs: [create('site', { 'runbook.playbook': 'p' }), create('foreign', {})],
  }
}

let isManager = true
const engine = createServer(({ url = '' }, response) => {
  const { pathname, searchParams } = new URL(url, 'http://localhost')
  const send = (status: number, body: unknown) => response.writeHead(status).end(`${JSON.stringify(body)}\n`)
  const [, kind = '', name] = pathname.split('/')
  if (kind === 'distribution') return send(200, { Descriptor: { digest: 'sha256:0a' } })
  if (kind === 'volumes' && name?.startsWith('here'))
    return send(200, {
      Driver: 'local',
      Labels: { Mountpoint: '/' },
      Mountpoint: join(host.dir, name, '_data'),
    })
  if (kind === 'volumes') return send(404, { message: `get ${name}: no such volume` })
  if (kind === 'containers') return send(200, [])
  if (!isManager) return send(503, { message: 'This node is not a swarm manager.' })
  const { label: [first = '', ...labels] = [] } = JSON.parse(searchParams.get('filters') ?? '{}') as {
    label?: string[]
  }
  const objects = first.startsWith(STACK_LABEL) ? (listObjects(first.split('=')[1] ?? '')[kind] ?? []) : []
  return send(
    200,
    objects.filter(object => labels.every(label => JSON.stringify(object).includes(label))),
  )
})

beforeAll(() => new Promise<void>(resolve => engine.listen(join(host.dir, 'engine'), resolve)))
afterAll(() => {
  engine.close()
  host.done()
})

function listQueries(stackCount: number): readonly FactRef[] {
  const stacks = Array.from({ length: stackCount }, (_, i) => `s${i}`)
  const secrets = Object.keys(CHECKS).map(id => ({ id, name: id, content: 'pä$s\r\n' }))
  const wanted = {
    services: ['web'],
    secrets,
    configs: [],
    marks: '',
    variables: { KEY: 'a\nb' },
    templates: [],
  }
  return [
    ...stacks.flatMap(stack => [
      factQuery(servicesFact, 'm', { stack, ...wanted }),
      tasksQuery(stack, 'm'),
      releasesQuery(stack, 'm'),
      factQuery(imagesFact, 'm', { images: [`${stack}/web:1`], logins: {} }),
    ]),
    factQuery(volumeUsageFact, 'm', { volumes: {}, stacks }),
    factQuery(copiesFact, 'm', stacks),
    factQuery(anonymousFact, 'm', stacks),
  ]
}

/** Returns the answers, the lines that each command has printed, and the programs that were started. */
async function ask(shell: readonly string[], queries: readonly FactRef[], withShortcuts = true) {
  writeFileSync(join(host.dir, 'started'), '')
  const link = localLink(shell, { env: { PATH: `${host.dir}/bin:${process.env['PATH'] ?? ''}` } })
  const outputs: string[][] = []
  // The scripts read the host's state in the test's folder.
  const move = (words: readonly string[]) => words.map(word => word.replaceAll('/var/lib/runbook', host.dir))
  const relocate = ({ shortcut, ...line }: CommandLine): CommandLine => {
    const convertResponsesToExit: NonNullable<typeof shortcut>['convertResponsesToExit'] = (
      responses,
      { env, preface },
    ) =>
      shortcut?.convertResponsesToExit(responses, {
        env,
        preface: preface.replaceAll(host.dir, '/var/lib/runbook'),
      })
    const moved = withShortcuts &&
      shortcut && { shortcut: { ...shortcut, curl: move(shortcut.curl), convertResponsesToExit } }
    return { ...line, argv: move(line.argv), ...moved }
  }
  const probe: Session['probe'] = async (lines, options) => {
    const exits = await runProbes(link, lines.map(relocate), options)
    outputs.push(...exits.map(({ stdout }) => stdout.trim().split('\n').filter(Boolean).sort()))
    return exits
  }
  const runtime = { facts: indexFactDefinitions(products), redact: createRedact(), clock: { now: () => 0 } }
  const sessions = { to: () => Promise.resolve({ probe } as Session), closeAll: () => Promise.resolve() }
  const { facts } = await readFactsFromHosts(queries, runtime as unknown as Runtime, sessions)
  await link.close()
  return { facts, outputs, started: readFileSync(join(host.dir, 'started'), 'utf8').split('\n').sort() }
}

describe.skipIf(whyMissing('curl'))('the queries about many stacks', () => {
  it.each(SHELLS.filter(([, shell]) => !prefersOwnPrograms(shell)))(
    'get from one curl what their scripts print in %s',
    async (_, shell) => {
      const note = join(host.dir, 'undo', nameUndoRecord('stack', 's2', null), 'unfinished')
      for (const file of [note, join(host.dir, 'stacks/s0/deployed')]) {
        mkdirSync(dirname(file), { recursive: true })
        writeFileSync(file, '1700000000\n')
      }
      const queries = listQueries(3)
      const [shared, alone] = [await ask(shell, queries), await ask(shell, queries, false)]
      rmSync(join(host.dir, 'undo'), { recursive: true })
      expect(shared.outputs).toEqual(alone.outputs)
      expect(shared.facts).toEqual(alone.facts)
      expect(shared.facts.size).toBe(queries.length)
      expect(shared.started.length).toBeLessThan(alone.started.length)
      expect(shared.facts.get(factKey(tasksQuery('s2', 'm')))).toMatchObject({ isUnfinished: true })
      expect(shared.facts.values().next().value).toMatchObject({ missing: ['secret file', 'secret changed'] })
    },
  )

  it.each(SHELLS)('find each copy of a volume by one request in %s', async (_, shell) => {
    for (const folder of ['here1/_data', 'here2/_data/rows'])
      mkdirSync(join(host.dir, folder), { recursive: true })
    const query = factQuery(copiesFact, 'm', ['gone', 'here1', join(host.dir, 'here2'), 'away', 'here2'])
    const { facts, started } = await ask(shell, [query])
    expect(facts.get(factKey(query))).toMatchObject([
      { name: 'here1', isFilled: false },
      { name: join(host.dir, 'here2'), isFilled: true },
      { name: 'here2', isFilled: true },
    ])
    expect(started.filter(name => name === 'curl')).toHaveLength(1)
  })

  it('start as many programs for 32 stacks as for 8, also on a host that is no manager', async () => {
    for (isManager of [false, true]) {
      const [few, many] = [await ask(['/bin/sh'], listQueries(8)), await ask(['/bin/sh'], listQueries(32))]
      expect(many.started).toEqual(few.started)
      expect(many.facts.size).toBe(listQueries(32).length)
      expect(many.facts.get(factKey(tasksQuery('s0', 'm'))) === null).toBe(!isManager)
    }
  })
})

it('stacks share a lookup only with the same registries and logins, and while it fits its time limit', () => {
  const query = (images: readonly string[], logins = {}) => ({ images, logins })
  const many = Array.from({ length: 39 }, (_, i) => `app${i}`)
  const login = { 'docker.io': { username: 'u', password: 'p' } }
  const apart = [query(['a', 'slow.example/b']), query(['a'], login)]
  expect(imagesFact.combineQueryArgs?.([query(['a']), ...apart, query(['b']), query(many)])).toEqual([
    query(['a', 'b']),
    ...apart,
    query(['a', 'b']),
    query(many),
  ])
})
