import { gzipSync } from 'node:zlib'
import { expect, it } from 'vitest'
import { isPreReleaseCommandDue } from '../../../../src/procedures/apply/stacks/beforeRelease.ts'
import type { StackObservation } from '../../../../src/procedures/apply/stacks/observation.ts'
import { retainedReleaseFact } from '../../../../src/products/stacks/retainedRelease.ts'
import {
  findPresentRelease,
  findPreviousRelease,
  overwrittenVariablesFact,
  releasesFact,
} from '../../../../src/products/stacks/releases.ts'

const config = (Name: string, text: string) => ({
  CreatedAt: '',
  Spec: { Name, Data: gzipSync(text).toString('base64') },
})
const print = (...lines: unknown[]) => ({
  code: 0,
  stdout: lines.map(line => (typeof line === 'string' ? line : JSON.stringify(line))).join('\n'),
  stderr: '',
})

/** @param history the end records of the releases from number 8 on; `-` for none */
function printReleases(history: string) {
  const configs = history.split(' ').flatMap((ends, i) => {
    const name = `shop_release_${i + 8}`
    const endRecords = (ends.match(/\w+/g) ?? []).map(end => config(`${name}_${end}`, ''))
    const content = { images: {}, variables: { TAG: `v${i + 8}` }, given: {}, fingerprint: '' }
    return [config(name, `ann\n${JSON.stringify(content)}`), ...endRecords]
  })
  return print(configs)
}

it.each([
  ['done done done', 10, 9],
  ['done done failed', 9, 9],
  ['done done -', 10, 9],
  ['done failed done', 10, 8],
  ['done - done', 10, 8],
  ['done done done+undone', 9, 8],
  ['done done failed+undone', 9, 8],
  ['done done+undone done', 10, 8],
  ['done failed+done', 9, 8],
])('after `%s`, release %i counts, and a rollback goes to %i', (history, present, previous) => {
  const releases = releasesFact.parse(printReleases(history), {}) ?? []
  expect(findPresentRelease(releases)?.number).toBe(present)
  expect(findPreviousRelease(releases)?.number).toBe(previous)
})

it.each([
  ['done done', 0, ['TAG']],
  ['done failed', 0, []],
  ['done', 1, undefined],
])('after `%s`, read with exit code %i, the changed variables are %j', (history, code, names) => {
  const values = { TAG: 'v8', NEW: 'x' }
  expect(overwrittenVariablesFact.parse({ ...printReleases(history), code }, { values })).toEqual(names)
})

function service(Replicas: number, password: string, more = {}) {
  const ContainerSpec = { Image: 'web:1', Env: [`PASSWORD=${password}`], ...more }
  return { Name: 'shop_web', Mode: { Replicated: { Replicas } }, TaskTemplate: { ContainerSpec } }
}

function compare(kept: object, live: object, scaled: string[] = [], objectIds = '') {
  const exit = print([{ Spec: live }], [], [], [], config('', JSON.stringify(kept)), objectIds)
  return retainedReleaseFact.parse(exit, { stack: 'shop', release: 1, scaled })
}

it.each([
  ['another password', false, service(2, 'hunter3'), []],
  ['more replicas', false, service(3, 'hunter2'), ['db']],
  ['more replicas, which the playbook keeps', true, service(3, 'hunter2'), ['web']],
])('a service with %s runs the kept release: %s', (_, isDeployed, live, scaled) => {
  const answer = compare(service(2, 'hunter2'), live, scaled)
  expect(answer).toMatchObject({ isDeployed })
  expect(JSON.stringify(answer)).not.toContain('hunter')
})

it.each([
  ['s1 c1', []],
  ['s1 c2', ['config site']],
  ['s2 c1', ['secret key']],
])('with the objects %s, a kept release lacks %j', (ids, gone) => {
  const Secrets = [{ SecretID: 's1', SecretName: 'key', File: { Name: 'key' } }]
  const Configs = [{ ConfigID: 'c1', ConfigName: 'site', File: { Name: 'site' } }]
  expect(compare(service(1, '', { Secrets, Configs }), service(1, ''), [], ids)).toMatchObject({ gone })
})

it.each([
  ['web:1@sha256:ab', false],
  ['web:10', true],
])('after a release of %s, a removed service with web:1 still awaits its command: %s', (web, isAwaited) => {
  const stack = {
    spec: { beforeRelease: { web: 'migrate' } },
    services: [{ name: 'web', image: 'web:1' }],
    releases: [{ outcome: 'done', images: { web } }],
  }
  expect(isPreReleaseCommandDue(stack as unknown as StackObservation)).toBe(isAwaited)
})
