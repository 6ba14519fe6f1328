import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { fetchAndMaskSecrets } from '../../../src/adapters/secrets/secrets.ts'
import { forgetKnownSecrets, maskKnownSecrets } from '../../../src/run/redact.ts'
import { addRows } from '../../../src/workflow/sandbox/dataClient.ts'
import type { SimulationOptions } from '../../support/simulatedCluster.ts'
import { editPlaybook, operate, type Operated, operateInstalled } from './operated.ts'

const PRINTED = 'connecting with shop-Pa55-db\n'

const printPasswordInDumpAndLoad: SimulationOptions['spoil'] = connect => async host => {
  const session = await connect(host)
  return {
    ...session,
    async stream(...args) {
      const exit = (await session.stream?.(...args)) ?? expect.fail('cannot stream')
      return { ...exit, stderr: PRINTED + exit.stderr }
    },
    exec(line, options) {
      if (line.argv[3] === 'runbook-volume-load') options.onLine('err', PRINTED.trim())
      return session.exec(line, options)
    },
  }
}

let site: Operated | undefined
afterEach(() => site?.close())

function readJournals(folder: string): string {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' })
  const journals = paths.filter(path => path.endsWith('journal.jsonl'))
  return journals.map(path => readFileSync(join(folder, path), 'utf8')).join('')
}

it('masks a secret because it was read', async () => {
  await fetchAndMaskSecrets(['env:HOOK'], { env: { HOOK: 'only-read-once' }, folder: '.' })
  expect(maskKnownSecrets('cannot reach only-read-once')).toBe('cannot reach ‹masked›')
})

it("masks a stack's secret that a dump or a load prints", async () => {
  site = await operateInstalled('volumes', '', printPasswordInDumpAndLoad)
  addRows(site.simulation, 'shop_orders', ['tea'])
  for (const command of ['backup create volumes.yml', 'restore volumes.yml --volume orders']) {
    forgetKnownSecrets()
    const { code, text } = await site.type(`runbook ${command} --verbose`)
    expect(code, text).toBe(0)
    expect(text).toContain('connecting with ‹masked›')
    expect(text + readJournals(site.folder)).not.toContain('shop-Pa55-db')
  }
})

it("masks a stack's secret in the trial of a dump alone", async () => {
  site = await operateInstalled('volumes', '', printPasswordInDumpAndLoad)
  await site.type('runbook backup create volumes.yml --yes')
  forgetKnownSecrets()
  const { code, text } = await site.type('runbook backup trial volumes.yml --volume orders --verbose')
  expect(code, text).toBe(0)
  expect(text + readJournals(site.folder)).not.toContain('shop-Pa55-db')
  expect(text).toContain('connecting with ‹masked›')
})

it('says that an unencrypted backup has the values of secretVariables', async () => {
  site = await operate('volumes', '    secretVariables: { TOKEN: env:SHOP_API_TOKEN }\n')
  editPlaybook(site, /^ {2}encrypt:.*\n/m, '')
  const { text } = await site.type('runbook validate volumes.yml')
  expect(text).toMatch(/RB0523.*the values of the stacks' secretVariables/)
})

it('backs up without a secret that cannot be read, and withholds what the dump prints', async () => {
  site = await operateInstalled('volumes', '', printPasswordInDumpAndLoad)
  const path = join(site.folder, 'volumes.yml')
  writeFileSync(path, readFileSync(path, 'utf8').replace('env:SHOP_DB_PASSWORD', 'env:UNSET'))
  const { code, text } = await site.type('runbook backup create volumes.yml --yes')
  expect(code, text).toBe(0)
  expect(text).toContain('env:UNSET cannot be read')
  expect(text + readJournals(site.folder)).not.toContain('shop-Pa55-db')
})
