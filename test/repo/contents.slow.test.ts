import { execFile, execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { dirname } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { gunzipSync } from 'node:zlib'
import { expect, it, onTestFinished } from 'vitest'
import { renderSbom } from '../../scripts/contents.mjs'
import { readValidSbom } from '../support/sbom.ts'
import { shipped } from '../support/shipped.ts'

const dist = dirname(shipped)
const SBOM = 'dist/sbom.cdx.json'
const components = readValidSbom(SBOM)

it('lists in the SBOM every package that a source map names', () => {
  const mapped = readdirSync(dist)
    .filter(name => name.endsWith('.map'))
    .flatMap(name => (JSON.parse(readFileSync(`${dist}/${name}`, 'utf8')) as { sources: string[] }).sources)
    .flatMap(path => /^.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1] ?? [])
  expect(new Set(components.map(({ name }) => name))).toEqual(new Set([...mapped, 'ssh2']))
})

it('writes the same SBOM for the same packages in any order', () => {
  expect(renderSbom([...components, ...components].reverse())).toBe(readFileSync(SBOM, 'utf8'))
})

it('audits exactly the packages of the SBOM, and fails on an advisory', async () => {
  let asked: Record<string, string[]> = {}
  const advisory = { id: 1, title: 'made up', severity: 'high', vulnerable_versions: '*', url: 'none' }
  const registry = createServer((request, response) => {
    void buffer(request).then(body => {
      if (request.method !== 'POST') return response.writeHead(404).end()
      asked = JSON.parse(gunzipSync(body).toString()) as typeof asked
      return response.end(JSON.stringify({ ssh2: [advisory] }))
    })
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void registry.close())
  await once(registry, 'listening')
  const url = `http://127.0.0.1:${(registry.address() as AddressInfo).port}`
  const env = { PATH: process.env['PATH'], npm_config_registry: url, npm_config_update_notifier: 'false' }
  await expect(
    promisify(execFile)(process.execPath, ['scripts/audit.mjs', SBOM], { env }),
  ).rejects.toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/^ssh2 [^]*made up/m) as string,
  })
  const audited = Object.entries(asked).flatMap(([name, versions]) => versions.map(one => `${name} ${one}`))
  expect(audited.sort()).toEqual(components.map(({ name, version }) => `${name} ${version}`).sort())
})

it('packs the SBOM, and no private key', () => {
  const report = execFileSync('npm', ['pack', '--dry-run', '--json', '--ignore-scripts'], {
    encoding: 'utf8',
  })
  const packed = (JSON.parse(report) as [{ files: { path: string }[] }])[0].files.map(({ path }) => path)
  expect(packed).toContain(SBOM)
  // The executables hold all of dist, whatever npm packs.
  const built = readdirSync(dist, { recursive: true, withFileTypes: true }).filter(entry => entry.isFile())
  const paths = new Set([...packed, ...built.map(({ parentPath, name }) => `${parentPath}/${name}`)])
  const key = /PRIVATE KEY-----(\s|\\n)+[\w+/]{40}|AGE-SECRET-KEY-1\w{40}/
  expect([...paths].filter(path => key.test(readFileSync(path, 'latin1')))).toEqual([])
})
