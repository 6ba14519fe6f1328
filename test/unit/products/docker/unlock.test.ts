import { describe, expect, it } from 'vitest'
import type { CommandLine } from '../../../../src/hosts/commandLine.ts'
import {
  ensureEngineState,
  readEngineState,
  findSwarmOfHost,
} from '../../../../src/simulated/state/docker.ts'
import { dockerSimulator } from '../../../../src/simulated/docker/simulator.ts'
import { withSwarmUnlock, unlockKeyFact } from '../../../../src/products/docker/unlock.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { observe, planOf, createSetup, standing } from '../ucp/onSimulator.ts'
import { platform } from '../ucp/topology.ts'
import { testBench } from '../../procedures/testBench.ts'
import { setEngineInactive } from '../rawDamage.ts'

const KEY = 'SWMKEY-1-7c37Cc8654o6p38HnroywCi19pllOnGtbdZEgtKxZu8'
const topology = platform()

/** The platform with autolock on. */
async function autolocked(): Promise<Simulation> {
  const simulation = await standing(topology)
  const swarm = findSwarmOfHost(simulation, 'm1')?.swarm
  if (swarm) swarm.unlockKey = KEY
  return simulation
}

async function applied(wanted: Topology, simulation: Simulation) {
  const setup = createSetup(wanted, simulation)
  const heard: CommandLine[] = []
  const plan = planOf(wanted, await observe(wanted, setup))
  const done = await simulateRun(plan, setup, { heard: (_, line) => heard.push(line) })
  const failed = [...done.run.steps].flatMap(([id, { failure }]) => (failure ? [[id, failure]] : []))
  return { plan, heard, failed, simulation: done.simulation }
}

const locked = (simulation: Simulation): readonly string[] =>
  ['m1', 'm2', 'm3'].filter(host => readEngineState(simulation, host).halted !== undefined)

describe('a swarm with autolock', () => {
  it('locks a manager whose engine restarts, on the simulator as in the field', async () => {
    const simulation = await autolocked()
    getOsState(simulation, 'm2').packages['docker-ee'] = '5:18.09.9~3-0~ubuntu-bionic'
    const say = (words: string, stdin?: string) =>
      dockerSimulator(
        { argv: words.split(' '), env: {}, ...(stdin === undefined ? {} : { stdin }) },
        'm2',
        simulation,
      )
    expect(say('docker swarm unlock', KEY)).toMatchObject({ code: 1, stderr: 'Error: swarm is not locked\n' })
    expect(say('docker swarm unlock-key --quiet')).toMatchObject({ code: 0, stdout: `${KEY}\n` })
    const setup = createSetup(topology, simulation)
    for (const one of setup.simulators)
      one({ argv: ['systemctl', 'restart', 'docker'], env: {} }, 'm2', simulation)
    expect(locked(simulation)).toEqual(['m2'])
    expect(say('docker swarm unlock', 'x')).toMatchObject({ code: 1 })
    expect(say('docker swarm unlock', `${KEY}\n`)).toMatchObject({ code: 0 })
    expect(locked(simulation)).toEqual([])
  })

  it.each([[['m1', 'm2', 'm3']], [['m2']]])(
    'has every manager unlocked after an upgrade of %j',
    async hosts => {
      const simulation = await autolocked()
      for (const host of hosts)
        getOsState(simulation, host).packages['docker-ee'] = '5:18.09.9~3-0~ubuntu-bionic'
      const { plan, heard, failed, simulation: after } = await applied(topology, simulation)
      expect(failed).toEqual([])
      expect(locked(after)).toEqual([])
      expect(JSON.stringify(plan)).not.toContain(KEY)
      expect(heard.flatMap(({ argv }) => argv).join(' ')).not.toContain(KEY)
      expect(heard.some(({ stdin }) => stdin === `${KEY}\n`)).toBe(true)
    },
  )

  it('has a manager unlocked whose engine was off, with the key of another', async () => {
    const simulation = await autolocked()
    setEngineInactive(simulation, 'm3')
    ensureEngineState(simulation, 'm3').halted = { state: 'locked', said: 'locked' }
    simulation.clockMs += 60_000
    const { failed, simulation: after } = await applied(topology, simulation)
    expect(failed).toEqual([])
    expect(locked(after)).toEqual([])
  })
})

describe('the key', () => {
  const parse = (code: number, stdout: string, stderr = '') =>
    unlockKeyFact.parse({ code, stdout, stderr }, undefined)
  it('is read as a key, as not set, or as unknown', () => {
    expect(parse(0, `${KEY}\n`)).toEqual({ key: KEY })
    expect(parse(1, '', 'no unlock key is set\n')).toEqual({ key: '' })
    expect(parse(1, '', 'Error response from daemon: rpc error: … does not have a leader')).toBeUndefined()
    expect(parse(0, 'SWMKEY-1-half')).toBeUndefined()
  })
})

describe('the script around a command that restarts the engine', () => {
  const host = (state: string) =>
    testBench({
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
    const { argv } = withSwarmUnlock({ argv: ['restart', ends] }, key)
    const [, , script = '', , ...words] = argv as readonly string[]
    expect((await one.run(script, words, `${key}\n`)).code).toBe(code)
    expect((await one.run('cat $1/given 2>/dev/null || true', [one.dir])).stdout).toBe(given)
  })
})
