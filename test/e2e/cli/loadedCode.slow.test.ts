// What a command loads is most of what a short command costs. These counts are the same on every machine.
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, it } from 'vitest'
import { shipped } from '../../support/shipped.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

const folder = createTempFolder()

/** Runs the built program, and returns the chunks and the modules of Node that it has loaded. */
function listLoaded(...args: readonly string[]) {
  const [spy, report] = [join(folder, 'spy.cjs'), join(folder, 'report.json')]
  writeFileSync(
    spy,
    `const fs = require('node:fs'), { readFileSync } = fs, chunks = []
    fs.readFileSync = (path, ...rest) => (String(path).endsWith('.cjs') && !String(path).endsWith('main.cjs') && chunks.push(path), readFileSync(path, ...rest))
    process.on('exit', () => fs.writeFileSync(${JSON.stringify(report)}, JSON.stringify({ chunks, modules: process.moduleLoadList })))`,
  )
  const env = { ...process.env, XDG_CACHE_HOME: folder }
  const { status } = spawnSync(process.execPath, ['--require', spy, shipped, ...args], { cwd: folder, env })
  const { chunks, modules } = JSON.parse(readFileSync(report, 'utf8')) as Record<
    'chunks' | 'modules',
    string[]
  >
  const kilobytes = chunks.reduce((sum, chunk) => sum + statSync(chunk).size, 0) / 1000
  return { status, chunks, kilobytes, modules: modules.map(name => name.replace('NativeModule ', '')) }
}

it('validate loads at most 1.7 MB of runbook, and nothing that starts programs or asks questions', () => {
  const { status, kilobytes, modules } = listLoaded(
    'validate',
    join(dirname(shipped), 'playbooks/dtr-ha.yml'),
  )
  expect(status).toBe(0)
  expect(kilobytes).toBeGreaterThan(500)
  expect(kilobytes).toBeLessThan(1700)
  expect(modules).toContain('crypto')
  expect(modules).not.toContain('child_process')
  expect(modules).not.toContain('readline/promises')
})

it('apply loads at most 4.6 MB up to its login, links it without getters, and needs no HTTP for that', () => {
  const steps = [{ name: 'Look', command: { argv: ['true'] } }]
  // Nothing listens on port 1.
  const hosts = { a: { address: '127.0.0.1', port: 1 } }
  writeFileSync(join(folder, 'site.yml'), JSON.stringify({ runbook: 1, name: 'site', hosts, steps }))
  const { status, chunks, kilobytes, modules } = listLoaded('apply', 'site.yml', '--yes')
  expect(status).toBe(11)
  expect(chunks.some(chunk => readFileSync(chunk, 'utf8').includes('SSH-2.0-'))).toBe(true)
  expect(kilobytes).toBeLessThan(4600)
  expect(chunks.filter(chunk => /import_chunk\w+\./.test(readFileSync(chunk, 'utf8')))).toEqual([])
  expect(modules).not.toContain('https')
})

it('keeps the compiled code of a command that ends with an error, but not of a mistyped one', () => {
  expect([listLoaded('plan', 'missing.yml').status, listLoaded('plna').status]).toEqual([10, 64])
  expect(['plan', 'plna'].map(name => existsSync(join(folder, `runbook/${name}.code`)))).toEqual([
    true,
    false,
  ])
})
