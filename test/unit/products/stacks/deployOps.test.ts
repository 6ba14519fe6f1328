import { expect, it } from 'vitest'
import { readPlaybook } from '../../../../src/playbook/read.ts'
import { readDeclaredStack } from '../../../../src/products/stacks/declared.ts'
import { buildDeployOps } from '../../../../src/products/stacks/deployOps.ts'
import { commandOf } from '../../hostScripts/failingPrograms.ts'

const PLAYBOOK = `runbook: 1
name: a
hosts: { m1: 192.0.2.1 }
docker: { version: '20.10' }
swarm: { managers: [m1] }
stacks: { shop: { files: [compose.yml] } }
`
const renderCompose = (anchored: string, alias: string, block: string): string => `version: '3.8'
x-base: &base { image: &app ${anchored} }
services:
  a: { <<: *base }
  b: { image: *app, environment: { IMAGE: ${alias} } }
  c:
    image: ${block}
    init: true
`

it('pins images through anchors and merge keys, and changes nothing else', () => {
  const compose = renderCompose('app:1', '*app', '>-\n      app:1')
  const { topology } = readPlaybook(PLAYBOOK, 'a.yml', () => Buffer.from(compose))
  const spec = topology?.stacks?.[0]
  if (!topology || !spec) throw new Error('the playbook is not valid')
  const declared = readDeclaredStack(topology, spec)
  const pins = declared.services.map(({ imageAt }) => ({ ...imageAt, image: 'app:1@d' }))
  expect(buildDeployOps('a', spec, declared, { pins, isPruning: false, unused: [] })[0]).toMatchObject({
    content: renderCompose('"app:1@d"', '"app:1"', '"app:1@d"'),
  })
})

function deploy(keys: string) {
  const compose = "version: '3.8'\nservices: { a: { image: a, environment: { A: $KEY } } }"
  const { topology } = readPlaybook(PLAYBOOK.replace('.yml]', `.yml], ${keys}`), 'a.yml', () =>
    Buffer.from(compose),
  )
  const spec = topology?.stacks?.[0]
  if (!topology || !spec) throw new Error('the playbook is not valid')
  const ops = buildDeployOps('a', spec, readDeclaredStack(topology, spec), {
    pins: [],
    isPruning: false,
    unused: [],
  })
  return { file: ops[0], argv: commandOf(ops[1]).argv }
}

it("a secret variable reaches Docker's client by no argument of env", () => {
  const { argv } = deploy('secretVariables: { KEY: env:KEY }')
  expect(argv).toContain('set -- "$env" "$@"; export KEY="$RUNBOOK_VAR_KEY"; exec "$@"')
})

it('only its owner can read a Compose file on the manager', () => {
  expect(deploy('variables: { KEY: a }').file).toMatchObject({ mode: '0600' })
})
