import { spawnSync } from 'node:child_process'
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { shipped } from '../../support/shipped.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

const cwd = createTempFolder()
const runbook = (...words: string[]) =>
  spawnSync(process.execPath, [shipped, ...words], { cwd, encoding: 'utf8' })

it('writes the examples with the schema that they name, and their private key closed to others', () => {
  const next = "next: runbook plan 'my site/playbooks/dtr-ha.yml' --offline\n"
  expect(runbook('examples', 'my site')).toMatchObject({ status: 0, stderr: next })
  const playbooks = join(cwd, 'my site/playbooks')
  const schema = /\$schema=(.*)/.exec(readFileSync(join(playbooks, 'dtr-ha.yml'), 'utf8'))?.[1] ?? 'none'
  expect(existsSync(join(playbooks, schema))).toBe(true)
  expect(readFileSync(join(playbooks, 'README.md'), 'utf8')).toContain(
    '[minimal.yml](minimal.yml): The smallest',
  )
  expect(statSync(join(playbooks, 'everyday/keys/w1.key')).mode & 0o777).toBe(0o600)
})

it('makes new private keys each time, which match the certificates of the examples', () => {
  const read = (folder: string, name: string) => readFileSync(join(cwd, folder, 'playbooks', name), 'utf8')
  for (const folder of ['one', 'two']) runbook('examples', folder)
  for (const name of [
    'files/ucp-key.pem',
    'files/dtr-key.pem',
    'files/registry-key.pem',
    'everyday/keys/w1.key',
  ])
    expect(read('one', name)).not.toBe(read('two', name))
  const { status, stderr } = runbook(
    'validate',
    'one/playbooks/dtr-5-s3.yml',
    'one/playbooks/registry-ha.yml',
  )
  expect(status, stderr).toBe(0)
  const certificate = new X509Certificate(read('one', 'everyday/keys/w1.crt'))
  expect(certificate.checkHost('w1.example.com')).toBeDefined()
  expect(certificate.checkPrivateKey(createPrivateKey(read('one', 'everyday/keys/w1.key')))).toBe(true)
})

it('writes nothing where one of the files exists', () => {
  mkdirSync(join(cwd, 'playbooks'))
  writeFileSync(join(cwd, 'playbooks/swarm-ha.yml'), 'mine')
  expect(runbook('examples').status).toBe(64)
  expect(readFileSync(join(cwd, 'playbooks/swarm-ha.yml'), 'utf8')).toBe('mine')
  expect(existsSync(join(cwd, 'playbooks/dtr-ha.yml'))).toBe(false)
})
