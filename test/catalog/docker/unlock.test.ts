import { describe, expect, it } from 'vitest'
import { ensureEngineState, peekEngine, findSwarmOfHost } from '../../../src/catalog/docker/estate.ts'
import { dockerModel } from '../../../src/catalog/docker/model.ts'
import { withSwarmUnlock, unlockKeyFact } from '../../../src/catalog/docker/unlock.ts'
import { getOsState } from '../../../src/catalog/os/bareHost.ts'
import type { CommandLine } from '../../../src/hosts/session.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import type { Estate } from '../../../src/twin/estate.ts'
import { simulateRun } from '../../../src/twin/play.ts'
import { bench } from '../sh.ts'
import { look, planOf, stageOf, standing } from '../ucp/onTwin.ts'
import { platform } from '../ucp/topology.ts'

const KEY = 'SWMKEY-1-7c37Cc8654o6p38HnroywCi19pllOnGtbdZEgtKxZu8'
const topology = platform()

/** The platform with autolock on. */
async function autolocked(): Promise<Estate> {
  const estate = await standing(topology)
  const swarm = findSwarmOfHost(estate, 'm1')?.swarm
  if (swarm) swarm.unlockKey = KEY
  return estate
}

async function applied(wanted: Topology, estate: Estate) {
  const stage = stageOf(wanted, estate)
  const heard: CommandLine[] = []
  const plan = planOf(wanted, await look(wanted, stage))
  const done = await simulateRun(plan, stage, { heard: (_, line) => heard.push(line) })
  const failed = [...done.run.steps].flatMap(([id, { failure }]) => (failure ? [[id, failure]] : []))
  return { plan, heard, failed, estate: done.estate }
}

const locked = (estate: Estate): readonly string[] =>
  ['m1', 'm2', 'm3'].filter(host => peekEngine(estate, host).halted !== undefined)

describe('a swarm with autolock', () => {
  it('locks a manager whose engine restarts, on the twin as in the field', async () => {
    const estate = await autolocked()
    getOsState(estate, 'm2').packages['docker-ee'] = '5:18.09.9~3-0~ubuntu-bionic'
    const say = (words: string, stdin?: string) =>
      dockerModel(
        { argv: words.split(' '), env: {}, ...(stdin === undefined ? {} : { stdin }) },
        'm2',
        estate,
      )
    expect(say('docker swarm unlock', KEY)).toMatchObject({ code: 1, stderr: 'Error: swarm is not locked\n' })
    expect(say('docker swarm unlock-key --quiet')).toMatchObject({ code: 0, stdout: `${KEY}\n` })
    const stage = stageOf(topology, estate)
    for (const one of stage.models) one({ argv: ['systemctl', 'restart', 'docker'], env: {} }, 'm2', estate)
    expect(locked(estate)).toEqual(['m2'])
    expect(say('docker swarm unlock', 'x')).toMatchObject({ code: 1 })
    expect(say('docker swarm unlock', `${KEY}\n`)).toMatchObject({ code: 0 })
    expect(locked(estate)).toEqual([])
  })

  it.each([[['m1', 'm2', 'm3']], [['m2']]])(
    'has every manager unlocked after an upgrade of %j',
    async hosts => {
      const estate = await autolocked()
      for (const host of hosts) getOsState(estate, host).packages['docker-ee'] = '5:18.09.9~3-0~ubuntu-bionic'
      const { plan, heard, failed, estate: after } = await applied(topology, estate)
      expect(failed).toEqual([])
      expect(locked(after)).toEqual([])
      expect(JSON.stringify(plan)).not.toContain(KEY)
      expect(heard.flatMap(({ argv }) => argv).join(' ')).not.toContain(KEY)
      expect(heard.some(({ stdin }) => stdin === `${KEY}\n`)).toBe(true)
    },
  )

  it('has a manager unlocked whose engine was off, with the key of another', async () => {
    const estate = await autolocked()
    const unit = getOsState(estate, 'm3').services['docker']
    if (unit) unit.active = false
    ensureEngineState(estate, 'm3').halted = { state: 'locked', said: 'locked' }
    estate.clockMs += 60_000
    const { failed, estate: after } = await applied(topology, estate)
    expect(failed).toEqual([])
    expect(locked(after)).toEqual([])
  })
})

describe('the key', () => {
  const parse = (code: number, stdout: string, stderr = '') =>
    unlockKeyFact.parse({ code, stdout, stderr }, undefined)
  it('is told, is none, or could not be told', () => {
    expect(parse(0, `${KEY}\n`)).toEqual({ key: KEY })
    expect(parse(1, '', 'no unlock key is set\n')).toEqual({ key: '' })
    expect(parse(1, '', 'Error response from daemon: rpc error: … does not have a leader')).toBeUndefined()
    expect(parse(0, 'SWMKEY-1-half')).toBeUndefined()
  })
})

describe('the script around a command that restarts the engine', () => {
  const host = (state: string) =>
    bench({
      docker: `case "$*" in
"info "*) cat $BENCH/state ;;
"swarm unlock") read -r key; echo "$key" >$BENCH/given; [ "$key" = bad ] && { echo 'invalid key provided' >&2; exit 1; }; echo active >$BENCH/state ;;
esac`,
      restart: `echo ${state} >$BENCH/state; exit "\${1:-0}"`,
      sleep: 'exit 0',
    })
  it.each([
    ['locked', KEY, '0', 0, `${KEY}\n`],
    ['locked', KEY, '3', 3, `${KEY}\n`],
    ['locked', 'bad', '0', 1, 'bad\n'],
    ['locked', '', '0', 0, ''],
    ['active', KEY, '0', 0, ''],
  ])('engine %s, key %j, command ends with %s: ends with %i', async (state, key, ends, code, given) => {
    const one = host(state)
    try {
      const { argv } = withSwarmUnlock({ argv: ['restart', ends] }, key)
      const [, , script = '', , ...words] = argv as readonly string[]
      expect((await one.run(script, words, `${key}\n`)).code).toBe(code)
      expect((await one.run('cat $1/given 2>/dev/null || true', [one.dir])).stdout).toBe(given)
    } finally {
      one.done()
    }
  })
})
