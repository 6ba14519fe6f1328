import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { embedScript } from '../../../src/embed/script.ts'
import { sweepScript } from '../../../src/products/dtr/scripts.ts'
import { CLEANUP_SCRIPT } from '../../../src/products/ucp/scripts.ts'
import { testBench } from './testBench.ts'

const DTR_NAME = 'dtr-rethink-0123456789ab'

/** Runs a script against a docker with one container and one volume. `override` is a `case` branch that comes first. */
async function runWithDocker(script: string, name: string, override = '') {
  const host = testBench({
    docker: `case "$1 $2" in
${override}
"info "*) echo inactive ;;
"inspect "*) exit 1 ;;
"ps "*) [ -e $BENCH/gone ] || echo ${name} ;;
"volume ls") echo ${name} ;;
"rm "*) echo container >>$BENCH/removed ;;
"volume rm") echo volume >>$BENCH/removed ;;
esac`,
  })
  writeFileSync(join(host.dir, 'removed'), '')
  const { code } = await host.run(script, [])
  const removed = readFileSync(join(host.dir, 'removed'), 'utf8').split('\n').filter(Boolean)
  return { code, removed }
}

describe.each([
  ['DTR', sweepScript, DTR_NAME],
  ['UCP', CLEANUP_SCRIPT, 'ucp-kv'],
])('the cleanup of %s', (_, script, name) => {
  it('removes containers, then volumes', async () => {
    expect(await runWithDocker(script, name)).toEqual({ code: 0, removed: ['container', 'volume'] })
  })

  it.each(['rm', 'ps'])('fails and keeps the volumes if docker %s fails', async verb => {
    expect(await runWithDocker(script, name, `"${verb} "*) exit 1 ;;`)).toEqual({ code: 1, removed: [] })
  })

  it('fails if the volumes cannot be listed', async () => {
    expect((await runWithDocker(script, name, '"volume ls") exit 1 ;;')).code).toBe(1)
  })
})

it('goes on if Docker removed a UCP task container by itself meanwhile', async () => {
  const result = await runWithDocker(CLEANUP_SCRIPT, 'ucp-kv', '"rm "*) : >$BENCH/gone; exit 1 ;;')
  expect(result).toEqual({ code: 0, removed: ['volume'] })
})

it('fails if the dead nodes of a restored swarm cannot be listed', async () => {
  const script = embedScript('products/backupSets/removeDeadNodes.sh')
  expect((await runWithDocker(script, '', '"node ls") exit 1 ;;')).code).toBe(1)
})
