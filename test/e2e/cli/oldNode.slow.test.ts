import { spawnSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { shipped } from '../../support/shipped.ts'

function runAs(version: string) {
  const pretend = `data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '${version}' })`
  return spawnSync(process.execPath, ['--import', pretend, shipped, '--version'], { encoding: 'utf8' })
}

it.each(['20.19.0', '24.23.0', '26.9.0'])('refuses Node.js %s, and says what to do', version => {
  const { status, stdout, stderr } = runAs(version)
  expect([status, stdout]).toEqual([64, ''])
  expect(stderr).toContain(`is ${version}. Nothing was changed.\nUpgrade Node.js`)
})

it.each(['26.15.0', '28.0.0'])('starts on Node.js %s', version => {
  expect(runAs(version).status).toBe(0)
})
