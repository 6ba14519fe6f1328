import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { stringify } from 'yaml'
import { exits, CommandError } from '../../../../src/adapters/terminal/exit.ts'
import { loadValidPlaybook } from '../../../../src/workflow/observe/load.ts'
import { serveSimulatedClusterOverSsh } from '../../../support/simulatedCluster.ts'
import { apply } from '../../../../src/cli/commands/apply.ts'
import { resume } from '../../../../src/cli/commands/resume.ts'
import { Unreachable } from '../../../../src/hosts/session.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { cluster as toyCluster, controller, go } from '../../../simulation/faults/cluster.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'

/** Steps whose plan depends on what is seen: the second is there only where the first file says so. */
const playbook = {
  runbook: 1,
  name: 'between',
  hosts: { h1: { address: '198.51.100.11' } },
  steps: [
    { name: 'One', file: { path: '/srv/one', mode: '0644', content: 'one\n' } },
    { name: 'Two', when: 'machine.cpus > 4', file: { path: '/srv/two', mode: '0644', content: 'two\n' } },
  ],
}

const ends: (() => Promise<void> | void)[] = []
afterEach(async () => {
  for (const end of ends.splice(0)) await end()
})

/** Applies it; `between` happens while the person reads the plan. Answers how often the host was asked something afterwards. */
async function applied(
  between: (simulation: Simulation) => void,
  before: (simulation: Simulation) => void = () => undefined,
): Promise<{ readonly code: number; readonly asked: number; readonly output: string }> {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-undertake-'))
  ends.push(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'site.yml'), stringify(playbook))
  let asked = 0
  let change: () => void = () => undefined
  const person = captureIo(folder, {
    interactive: true,
    clock: { now: () => Date.now(), sleep: ms => new Promise(resolve => setTimeout(resolve, ms)) },
    question: () => {
      change()
      asked = 0
      return Promise.resolve('yes')
    },
  })
  const { topology } = await loadValidPlaybook('site.yml', person.io)
  const cluster = await serveSimulatedClusterOverSsh(topology, person.io, {
    speedFactor: 1,
    spoil: connect => async host => {
      const session = await connect(host)
      return {
        ...session,
        probe(lines, options) {
          asked += 1
          return session.probe(lines, options)
        },
      }
    },
  })
  ends.push(() => cluster.close())
  before(cluster.simulation)
  change = () => {
    between(cluster.simulation)
  }
  const args = {
    file: 'site.yml',
    dryRun: false,
    yes: false,
    output: 'plain',
    parallel: 4,
    runsDir: 'runs',
  } as const
  const code = await apply(args, cluster.io).catch((error: unknown) => {
    person.io.err(String(error))
    return error instanceof CommandError ? exits[error.exit] : exits.bug
  })
  return { code, asked, output: person.out + person.err }
}

/** What a run leaves that came and went; or that is at work yet. */
function heldBetween(simulation: Simulation, isOver = true, name = 'h1'): void {
  const host = simulation.hosts[name]
  if (host === undefined) throw new Error(`no ${name}`)
  const process = { table: '', pid: 1 }
  const record = JSON.stringify({
    state: 'held',
    run: 'other',
    plan: '',
    name: 'other',
    who: 'a',
    from: 'b',
    process,
    since: '',
  })
  const ended = JSON.stringify({ how: 'released', at: '', who: 'a' })
  host.custody = {
    leases: [{ nonce: 'n', record, beatSeconds: 0, ...(isOver && { ended }) }],
    audit: [],
    kept: {},
  }
}

const moreCpus = (simulation: Simulation): void => {
  const os = simulation.hosts['h1']?.state['os'] as { cpus: number }
  os.cpus = 8
}

it('where nobody was at work since the plan was made, its questions are not asked again', async () => {
  const { code, asked, output } = await applied(() => undefined)
  expect({ code, output }).toMatchObject({ code: 0 })
  // The step goes in a window, which looks by itself; the simulator does so with two questions.
  expect(asked).toBe(2)
})

it('where another run came and went, they are, and a plan that does not fit any more is refused', async () => {
  const same = await applied(simulation => {
    heldBetween(simulation)
  })
  expect(same.code).toBe(0)
  expect(same.asked).toBeGreaterThan(2)
  const end = await applied(simulation => {
    heldBetween(simulation)
    moreCpus(simulation)
  })
  expect(end.code).toBe(13)
  expect(end.output).toMatch(
    /the cluster changed after the plan was made, before its hosts were locked\n {2}hosts that changed: h1\n {2}this step is needed now, and was not in the plan: Two \(\S+\)\n?$/,
  )
})

it('a step that was told to hold and would run by now is not run: nobody agreed to it', async () => {
  const two = (content: string) => (simulation: Simulation) => {
    const host = simulation.hosts['h1']
    if (host) host.files['/srv/two'] = { content, mode: '0644' }
  }
  const { code, output } = await applied(
    simulation => {
      heldBetween(simulation)
      two('something else\n')(simulation)
    },
    simulation => {
      moreCpus(simulation)
      two('two\n')(simulation)
    },
  )
  expect(code).toBe(13)
  expect(output).toContain('the plan showed this step as done, but it would run now: Two')
})

it('nobody is asked about a plan whose hosts somebody else has', async () => {
  let isAsked = false
  const ask = (): void => void (isAsked = true)
  const { code, output } = await applied(ask, simulation => {
    heldBetween(simulation, false)
  })
  expect({ code, isAsked }).toEqual({ code: exits.locked, isAsked: false })
  expect(output).toContain('by run other')
})

it('a run whose host is gone is not resumed, and the host is named', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-undertake-'))
  ends.push(() => rmSync(folder, { recursive: true }))
  const steps = [{ name: 'Fail', command: { argv: ['no-such-program'] } }]
  writeFileSync(join(folder, 'site.yml'), stringify({ ...playbook, steps }))
  const { io } = captureIo(folder)
  const { topology } = await loadValidPlaybook('site.yml', io)
  const cluster = await serveSimulatedClusterOverSsh(topology, io, { speedFactor: 100 })
  ends.push(() => cluster.close())
  const running = { output: 'plain', parallel: 4, runsDir: 'runs' } as const
  const first = await apply({ ...running, file: 'site.yml', dryRun: false, yes: true }, cluster.io)
  expect(first).toBe(exits.failed)
  const host = cluster.simulation.hosts['h1']
  if (host !== undefined) host.up = false
  const error: unknown = await resume(running, cluster.io).catch((thrown: unknown) => thrown)
  expect(error).toBeInstanceOf(CommandError)
  expect(error).toMatchObject({ exit: 'unreachable', help: 'nothing was changed' })
})

it('one that was killed before its first record is begun by the resume that apply advises', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-undertake-'))
  ends.push(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'site.yml'), stringify(playbook))
  const person = captureIo(folder)
  const { topology } = await loadValidPlaybook('site.yml', person.io)
  const cluster = await serveSimulatedClusterOverSsh(topology, person.io, { speedFactor: 100 })
  ends.push(() => cluster.close())
  const running = { output: 'plain', parallel: 4, runsDir: 'runs' } as const
  const args = { ...running, file: 'site.yml', dryRun: false, yes: true }
  expect(await apply(args, cluster.io)).toBe(exits.ok)
  // As it was when the run had taken its host and written nothing yet.
  const [id = ''] = readdirSync(join(folder, 'runs'))
  rmSync(join(folder, 'runs', id, 'journal.jsonl'))
  const host = cluster.simulation.hosts['h1']
  if (host?.custody === undefined) throw new Error('h1 was never held')
  host.files = {}
  for (const lease of host.custody.leases)
    Object.assign(lease, { ended: JSON.stringify({ how: 'left', at: '', who: 'a' }) })

  const refused: unknown = await apply(args, cluster.io).catch((thrown: unknown) => thrown)
  expect(refused).toMatchObject({ exit: 'locked' })
  expect((refused as CommandError).help).toContain(`runbook resume ${id} |`)
  expect(await resume({ ...running, run: id, yes: true }, cluster.io)).toBe(exits.ok)
  expect(host.files['/srv/one']).toBeDefined()
  expect(await apply(args, cluster.io)).toBe(exits.ok)
})

describe('a run that never began', () => {
  /** Nobody hears of h1 any more from its answer to `lostAt` on; it has done what it was asked by then. */
  async function begun(
    lostAt: 'look' | 'take' | 'end' | 'probe',
    isTaken = false,
  ): Promise<{
    readonly code: unknown
    readonly isKept: boolean
    readonly output: string
    readonly id: string
  }> {
    const where = await toyCluster()
    ends.push(() => where.close())
    const by = controller(where)
    let isLost = false
    const connect: typeof by.connect = async host => {
      const session = await by.connect(host)
      const loseHostAround = async <T>(verb: string, act: () => Promise<T>): Promise<T> => {
        const gone = new Unreachable(host.name, 'lost', `${host.name} is gone`, '')
        if (host.name !== 'h1') return act()
        if (isLost) throw gone
        // Somebody else was faster on another host.
        if (verb === 'take' && isTaken) heldBetween(where.simulation, false, 'h2')
        const answer = await act()
        isLost = verb === lostAt
        if (isLost) throw gone
        return answer
      }
      return {
        ...session,
        probe: (asked, options) => loseHostAround('probe', () => session.probe(asked, options)),
        lease: act =>
          loseHostAround(
            act.verb,
            () => session.lease?.(act) ?? Promise.reject(new Error('it knows no leases')),
          ),
      }
    }
    const { code, at } = await go(where, { ...by, connect })
    return { code, isKept: existsSync(at.folder), output: by.output(), id: at.id }
  }

  it('stays here to be given up where nobody knows whether a host is held by it', async () => {
    const { code, isKept, output, id } = await begun('take')
    expect({ code, isKept }).toEqual({ code: exits.unreachable, isKept: true })
    expect(output).toContain(`run ${id} never began, but h1 may still be locked by it: runbook abandon ${id}`)
  })

  it('stays here where a host did not hear that it steps back', async () => {
    const { code, isKept } = await begun('end', true)
    expect({ code, isKept }).toEqual({ code: exits.locked, isKept: true })
  })

  it('stays here where a host that it held was lost before its first record', async () => {
    const { code, isKept } = await begun('probe')
    expect({ code, isKept }).toEqual({ code: exits.unreachable, isKept: true })
  })

  it('leaves nothing here where no host was asked to be held by it', async () => {
    const { code, isKept } = await begun('look')
    expect({ code, isKept }).toEqual({ code: exits.unreachable, isKept: false })
  })
})
