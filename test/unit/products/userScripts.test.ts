import { spawnSync } from 'node:child_process'
import { describe, expect, it } from 'vitest'
import { showCommand } from '../../../src/plan/show.ts'
import { readPlaybook } from '../../../src/playbook/read.ts'
import { RUN_USER_COMMAND } from '../../../src/products/backupSets/dataScripts.ts'
import { listCustomServices } from '../../../src/products/customServices/declared.ts'
import { buildHandOverOps, readHandOverCommand } from '../../../src/products/customServices/handOver.ts'
import { buildPreReleaseOps } from '../../../src/products/stacks/commandOps.ts'
import { readDeclaredStack } from '../../../src/products/stacks/declared.ts'
import { findDumpCommands } from '../../../src/products/volumes/databases.ts'
import { loadWithAllRules } from '../../../src/workflow/observe/load.ts'
import { findProgram, whyMissing } from '../../support/programs.ts'
import { testBench } from '../procedures/testBench.ts'

const COMPOSE = 'services: { web: { image: "web:1" } }\n'
const SWARM = { docker: { version: '28.5' }, swarm: { managers: ['h'] } }

function load(sections: object) {
  const text = JSON.stringify({
    runbook: 1,
    name: 'x',
    hosts: { h: '192.0.2.1', i: '192.0.2.2' },
    ...sections,
  })
  return loadWithAllRules(rules => readPlaybook(text, 'x.yml', () => Buffer.from(COMPOSE), rules))
}

async function resolve(sections: object) {
  const { topology, diagnostics } = await load(sections)
  return topology ?? expect.unreachable(JSON.stringify(diagnostics))
}

const withService = (script: string) => ({
  services: {
    db: {
      ...{
        needs: 'one',
        healthy: script,
        leader: script,
        handOver: script,
        bootstrap: script,
        position: script,
      },
      members: { list: script, add: script, remove: script },
      client: { read: script, write: script },
      data: {
        folder: '/srv/db',
        live: true,
        dump: script,
        load: script,
        reset: script,
        trial: script,
        count: script,
      },
    },
  },
})
const withStack = (script: string) => ({
  ...SWARM,
  stacks: { shop: { files: ['compose.yml'], beforeRelease: { web: script } } },
})

const goesOn = (script: string): boolean => spawnSync('sh', ['-c', script]).status === 0

describe.each(['false; echo on', 'false | cat\necho on'])('after the error in %j', script => {
  it('only the read-only commands of a service go on', async () => {
    const [service = expect.unreachable()] = listCustomServices(await resolve(withService(script)))
    const [member = expect.unreachable()] = service.members
    const lenient = Object.entries(member.commands).filter(([, text]) => goesOn(text))
    expect(lenient.map(([key]) => key).join(' ')).toBe(
      'healthy leader client.read position members.list data.count',
    )
    const shown = buildHandOverOps(service, member).flatMap(op => readHandOverCommand(op) ?? [])
    expect(shown.map(showCommand)).toEqual([`sh -c '${script}'`])
  })

  it('the command before a release stops', async () => {
    const topology = await resolve(withStack(script))
    const [spec = expect.unreachable()] = topology.stacks ?? []
    const declared = readDeclaredStack(topology, { ...spec, selected: ['web'] })
    const [service = expect.unreachable()] = declared.services
    const deployment = { pins: [], isPruning: false, unused: [], adoptedConfigs: {} }
    const ops = buildPreReleaseOps('x', spec, declared, deployment, {
      service,
      command: script,
      text: '',
      index: 0,
    })
    const texts: string[] = []
    JSON.stringify(ops, (_, value: unknown) => (typeof value === 'string' && texts.push(value), value))
    const [, entrypoint = ''] = /"entrypoint": (\[[^]*?\n\s*\])/.exec(texts.join('')) ?? []
    const [shell, flag, escaped = ''] = JSON.parse(entrypoint) as string[]
    expect([shell, flag, goesOn(escaped.replaceAll('$$', '$'))]).toEqual(['sh', '-c', false])
  })

  it.skipIf(whyMissing('dash'))("a volume's dump and load stop, in a shell without pipefail", async () => {
    await resolve(withStack(script))
    const { dir } = testBench({ sh: `[ "$1" != -o ] || exit 2\nexec ${findProgram('dash')} "$@"`, cat: ':' })
    const { dump, load: loadScript } =
      findDumpCommands({ dump: script, load: script }) ?? expect.unreachable()
    for (const text of [dump, loadScript])
      expect(
        spawnSync('/bin/sh', ['-c', RUN_USER_COMMAND, 'sh', text], {
          env: { PATH: `${dir}/bin` },
          encoding: 'utf8',
        }),
      ).toMatchObject({ status: 1, stdout: '', stderr: '' })
  })
})

it.each([
  [withService, 9],
  [withStack, 1],
])('a script whose pipes cannot be found is refused: %#', async (declare, count) => {
  const { diagnostics } = await load(declare('echo "a | cat; echo b'))
  expect(diagnostics.filter(({ code }) => code === 'RB0966')).toHaveLength(count)
})
