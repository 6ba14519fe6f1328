import { expect, it } from 'vitest'
import type { StackSpec } from '../../../../src/playbook/stacks.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { buildPreReleaseOps } from '../../../../src/products/stacks/commandOps.ts'
import { readStack } from '../../../../src/products/stacks/compose/readStack.ts'
import { readDeclaredStack } from '../../../../src/products/stacks/declared.ts'

const FILES = [
  `web:
    image: web:1
    entrypoint: [start]
    command: [serve]
    environment: { A: b }
    ports: ['80:80']
    labels: { route: x }
    networks: { back: { aliases: [www] } }
    healthcheck: { test: [CMD, check] }
    deploy: { mode: global, labels: { route: x }, placement: { constraints: [node.role == worker] } }
  db: { image: db:1 }`,
  `web: { command: [again], environment: { C: d }, ports: ['81:81'], deploy: { restart_policy: { condition: any } } }`,
].map((services, i) => ({
  path: `${i}.yml`,
  text: `version: '3.8'\nnetworks: { back: {} }\nservices:\n  ${services}\n`,
}))

/** Returns the specs that a client of this version makes of the files that the ops write. */
function deployCopy(command: string | readonly string[], client: string) {
  const empty = { namedFiles: {}, envFiles: [], variables: {}, secretVariables: {}, secrets: {}, logins: {} }
  const spec: StackSpec = {
    ...empty,
    name: 'shop',
    files: FILES,
    timeoutSeconds: 9,
    selected: ['web'],
    client,
  }
  const declared = readDeclaredStack({ docker: {} } as Topology, spec)
  const deployment = { pins: [], isPruning: false, unused: [] }
  const files = declared.services
    .flatMap(service =>
      buildPreReleaseOps('site', spec, declared, deployment, { service, command, text: '', index: 0 }),
    )
    .flatMap(op => ('write' in op ? { path: op.write, text: op.content as string } : []))
  const reading = readStack({
    name: 'shop',
    files,
    client,
    variables: {},
    directory: '/',
    readFile: () => '',
  })
  if ('problems' in reading) throw new Error(JSON.stringify(reading.problems))
  return reading.stack.services.map(service => service.spec)
}

it.each(['20.10.24', '28.0.0'])(
  'the copy of a service runs once, and no client reaches it: Docker %s',
  client => {
    const [copy, ...others] = deployCopy('migrate "$A"', client)
    expect(others).toEqual([])
    expect(copy?.Mode).toEqual({ Replicated: { Replicas: 1 } })
    expect(copy?.TaskTemplate).toMatchObject({
      ContainerSpec: {
        Command: ['sh', '-c', 'migrate "$A"'],
        Env: ['A=b', 'C=d'],
        Healthcheck: { Test: ['NONE'] },
      },
      RestartPolicy: { Condition: 'none' },
      Placement: { Constraints: ['node.role == worker'] },
      Networks: [{ Target: 'shop_back', Aliases: ['runbook-command'] }],
    })
    expect(JSON.stringify(copy)).not.toMatch(/route|Ports|serve|again/)
    const [withEntrypoint] = deployCopy(['migrate', 'up'], client)
    expect(withEntrypoint?.TaskTemplate.ContainerSpec).toMatchObject({
      Command: ['start'],
      Args: ['migrate', 'up'],
    })
  },
)
