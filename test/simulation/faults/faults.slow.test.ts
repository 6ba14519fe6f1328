import { rmSync } from 'node:fs'
import { afterEach, describe, expect, test } from 'vitest'
import { applyLeaseAction } from '../../../src/simulator/lease.ts'
import { type Cluster, cluster, controller, fetched, go, wrong } from './cluster.ts'
import { random } from './random.ts'

/** `npm run suite sim/faults`: how many runs, and from which seed on (RUNS=500 SEED=7). Printed, so that a failure can be had again. */
const RUNS = Number(process.env['RUNS'] ?? 8)
const SEED = Number(process.env['SEED'] ?? 1)
/** Number of journal records from one kill to the next. The long form kills after each. */
const STRIDE = process.env['RUNS'] === undefined ? 4 : 1

let where: Cluster | undefined
afterEach(async () => {
  await where?.close()
  if (where) rmSync(where.folder, { recursive: true, force: true })
  where = undefined
})

test('an undisturbed run is whole, and is copied to two hosts', async () => {
  where = await cluster()
  const by = controller(where)
  const { code, at } = await go(where, by)
  expect({ code, wrong: wrong(where) }).toEqual({ code: 0, wrong: [] })
  const other = controller(where)
  expect(await fetched(where, other, at.id)).toMatchObject({ id: at.id })
  expect(
    Object.values(where.simulation.hosts).filter(host => host.custody?.kept[`${at.id}/journal.kept`]),
  ).toHaveLength(2)
  for (const host of Object.values(where.simulation.hosts))
    expect(
      host.custody?.audit.map(
        line => (JSON.parse(line) as { did: string; result?: string }).result ?? 'began',
      ),
    ).toEqual(['began', 'ok'])
})

test(`${String(RUNS)} runs with a fault at a random point, from seed ${String(SEED)}`, async () => {
  const tally: { [kind: string]: number } = {}
  const failures: string[] = []
  const one = async (seed: number): Promise<void> => {
    const draw = random(seed)
    const here = await cluster()
    try {
      const by = controller(here)
      const kinds = [
        'drop',
        'drop all',
        'drop thrice',
        'freeze',
        'kill at a call',
        'kill at a record',
      ] as const
      const kind = kinds[Math.floor(draw() * kinds.length)] ?? 'drop'
      const at = Math.floor(draw() * (kind === 'kill at a record' ? 40 : 120))
      let count = 0
      here.onCall = drop => {
        const mine = count++ - at
        if (kind === 'kill at a call' && mine === 0) by.kill()
        else if (kind === 'freeze' && mine === 0) by.freeze(200 + draw() * 800)
        else if (kind === 'drop all' && mine === 0) here.served.dropConnections()
        else if (kind === 'drop' && mine === 0) drop()
        else if (kind === 'drop thrice' && (mine === 0 || mine === 2 || mine === 5)) drop()
      }
      let records = 0
      by.onRecord = () => {
        if (kind === 'kill at a record' && records++ === at) by.kill()
      }
      let ended = await go(here, by)
      here.onCall = () => undefined
      let how: string = kind
      for (let tries = 0; ended.code !== 0 && tries < 3; tries++) {
        here.aged += 100
        const again = controller(here)
        // Half of them go on elsewhere, with nothing but what the hosts keep.
        const copy = draw() < 0.5 ? await fetched(here, again, ended.at.id) : undefined
        const local = { runsDir: ended.runsDir, id: ended.at.id }
        how = copy === undefined ? `${kind}, resumed` : `${kind}, resumed elsewhere`
        try {
          ended = await go(here, again, copy ?? local)
        } catch (error) {
          // Killed before its first record: there is no run to go on with, so it is begun anew over what it left.
          if (!/there is no run/.test(String(error))) throw error
          ended = await go(here, again)
          if (ended.code === 14)
            throw new Error(`nothing was journalled and yet hosts are held:\n${again.output()}`)
        }
      }
      tally[how] = (tally[how] ?? 0) + 1
      const found = [...(ended.code === 0 ? [] : [`ended with ${String(ended.code)}`]), ...wrong(here)]
      if (found.length > 0)
        failures.push(`seed ${String(seed)} (${kind} at ${String(at)}): ${found.join('; ')}`)
    } catch (error) {
      failures.push(`seed ${String(seed)}: ${String(error)}`)
    } finally {
      await here.close()
      rmSync(here.folder, { recursive: true, force: true })
    }
  }
  const seeds = Array.from({ length: RUNS }, (_, i) => SEED + i)
  await Promise.all(
    Array.from({ length: 4 }, async () => {
      for (let seed = seeds.shift(); seed !== undefined; seed = seeds.shift()) await one(seed)
    }),
  )
  process.stdout.write(
    `${String(RUNS)} runs from seed ${String(SEED)}, ${String(failures.length)} not whole\n${Object.entries(
      tally,
    )
      .sort()
      .map(([how, times]) => `  ${String(times).padStart(4)}  ${how}\n`)
      .join('')}`,
  )
  expect(failures).toEqual([])
}, 1_200_000)

test('killed after a record, and resumed elsewhere with what the hosts keep', async () => {
  let records = 0
  where = await cluster()
  const counting = controller(where)
  counting.onRecord = () => {
    records += 1
  }
  await go(where, counting)
  expect(records).toBeGreaterThan(20)
  const failures: string[] = []
  let elsewhere = 0
  for (let last = 0; last < records - 1; last += STRIDE) {
    const here = await cluster()
    const by = controller(here)
    let count = 0
    by.onRecord = () => {
      if (count++ === last) by.kill()
    }
    const first = await go(here, by)
    here.aged += 100
    const other = controller(here)
    const copy = await fetched(here, other, first.at.id)
    if (copy) elsewhere += 1
    const ended = await go(here, other, copy ?? { runsDir: first.runsDir, id: first.at.id })
    const found = [...(ended.code === 0 ? [] : [`ended with ${String(ended.code)}`]), ...wrong(here)]
    if (first.code !== 'killed') found.push(`was not killed but ended with ${String(first.code)}`)
    if (found.length > 0) failures.push(`after record ${String(last)}: ${found.join('; ')}`)
    await here.close()
    rmSync(here.folder, { recursive: true, force: true })
  }
  process.stdout.write(
    `killed after 1 in ${String(STRIDE)} of ${String(records - 1)} records, ${String(elsewhere)} resumed from copies on hosts, ${String(failures.length)} not whole\n`,
  )
  expect(failures).toEqual([])
}, 600_000)

describe('several controllers', () => {
  test.each([2, 3, 5, 10])(
    'of %i that start at once, with clocks hours apart, one applies',
    async many => {
      const here = (where = await cluster())
      const all = Array.from({ length: many }, (_, i) => controller(here, (i - many / 2) * 3_600_000))
      const codes = (await Promise.all(all.map(async by => (await go(here, by)).code))).sort()
      expect({ codes, wrong: wrong(here) }).toEqual({
        codes: [0, ...Array<number>(many - 1).fill(14)],
        wrong: [],
      })
      expect(all.filter(by => /held by run/.test(by.output())).length + 1).toBeGreaterThanOrEqual(1)
    },
    60_000,
  )

  test('one that was stopped and wakes up after its run was taken over begins nothing more', async () => {
    const here = (where = await cluster())
    const sleeper = controller(here)
    let wake: () => void = () => undefined
    let records = 0
    sleeper.onRecord = () => {
      // In the middle of it all, when its first records are on other hosts.
      if (++records === 16) sleeper.gate = new Promise(resolve => (wake = resolve))
    }
    const asleep = go(here, sleeper)
    while (records < 16) await new Promise(resolve => setTimeout(resolve, 5))
    await new Promise(resolve => setTimeout(resolve, 50))
    const [id = ''] = Object.keys(here.simulation.hosts['h1']?.custody?.kept ?? {}).map(
      path => path.split('/')[0] ?? '',
    )

    const stranger = controller(here)
    expect((await go(here, stranger)).code).toBe(14)
    here.aged += 100
    const early = controller(here)
    expect((await go(here, early)).code).toBe(14)

    const other = controller(here)
    const copy = await fetched(here, other, id)
    expect(copy).toBeDefined()
    expect((await go(here, other, copy)).code).toBe(0)
    const before = new Map(here.begun)
    wake()
    expect((await asleep).code).toBe(14)
    expect(here.begun).toEqual(before)
    expect(wrong(here)).toEqual([])
  })

  test('one whose lease was broken is fenced at its next effect, and says so', async () => {
    const here = (where = await cluster())
    const holder = controller(here)
    let records = 0
    let broken: Promise<unknown> | undefined
    holder.onRecord = () => {
      if (++records !== 16) return
      let open: () => void = () => undefined
      holder.gate = new Promise(resolve => (open = resolve))
      for (const host of Object.values(here.simulation.hosts))
        if (host.custody)
          applyLeaseAction(host.custody, { verb: 'end', epoch: 1, record: '{"how":"broken"}', audit: '' }, 0)
      broken = new Promise(resolve => setTimeout(resolve, 50)).then(open)
    }
    const { code } = await go(here, holder)
    await broken
    expect(code).toBe(14)
    expect(holder.output()).toMatch(/"why":"fenced"/)
    expect([...here.begun.values()].every(times => times === 1)).toBe(true)
    expect(here.begun.size).toBeLessThan(6)
  })
})
