import fs, {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { readRecentDurations } from '../../../../src/workflow/runs/durations.ts'
import {
  storeFetchedRun,
  loadRun,
  createRunFolder,
  type RunOrigin,
  listRunIds,
  formatRunArgument,
} from '../../../../src/workflow/runs/runFolder.ts'
import { markAbandoned } from '../../../../src/workflow/runs/abandoned.ts'
import { describeVersion, packageVersion } from '../../../../src/adapters/terminal/package.ts'
import { openJournal } from '../../../../src/run/journal.ts'
import { events, plan } from '../../views/sample.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

const origin: RunOrigin = {
  format: 'runbook.run/1',
  playbook: '/x/site.yml',
  named: 'site.yml',
  ssh: { knownHostsFiles: [], hostKeys: 'strict', connectTimeoutSeconds: 10 },
}
const nowMs = Date.UTC(2026, 0, 2, 15, 4, 5)

const folder = createTempFolder()

function start(runsDir: string, ms: number, playbook = origin.playbook): string {
  const at = createRunFolder(runsDir, plan, { ...origin, playbook }, ms)
  const journal = openJournal(at.journal)
  for (const event of events.slice(0, 3)) journal.append(event)
  journal.close()
  return at.id
}

describe('runs', () => {
  it('keeps what a resume needs, for the owner only, under ids that sort by time', () => {
    const runs = join(folder, 'a', 'runs')
    const ids = [start(runs, nowMs), start(runs, nowMs), start(runs, nowMs + 60_000)]
    expect(ids.map(id => id.slice(0, -4))).toEqual([
      '20260102-150405-site-1',
      '20260102-150405-site-2',
      '20260102-150505-site-1',
    ])
    expect([...ids].sort()).toEqual(ids)
    const kept = loadRun(runs, undefined)
    expect(kept.at.id).toBe(ids[2])
    expect(kept.plan).toEqual(plan)
    expect(kept.origin).toEqual({ ...origin, tool: packageVersion(), build: describeVersion() })
    expect(kept.past.events).toEqual(events.slice(0, 3))
    expect(statSync(kept.at.folder).mode & 0o777).toBe(0o700)
    for (const name of ['plan.json', 'run.json', 'journal.jsonl'])
      expect(statSync(join(kept.at.folder, name)).mode & 0o777).toBe(0o600)
    expect(loadRun(runs, ids[0]).at.id).toBe(ids[0])
  })

  it('takes the run that was begun last for the newest, also after the clock was set back', () => {
    const runs = join(folder, 'back')
    const ids = [nowMs, nowMs - 3_600_000, nowMs - 3_500_000].map(ms => start(runs, ms))
    expect(listRunIds(runs)).toEqual(ids)
    expect(loadRun(runs, undefined).at.id).toBe(ids[2])
  })

  it('does not take a run for one that never began whose fetching was cut short, and fetches it whole later', () => {
    const from = loadRun(join(folder, 'there'), start(join(folder, 'there'), nowMs))
    const { id, journal } = from.at
    const runs = join(folder, 'here')
    const files = { plan: from.plan, origin: from.origin, journal: readFileSync(journal) }
    const { renameSync, writeFileSync: write } = fs
    for (let left = 0; ; left += 1) {
      let changes = 0
      const orKilled = <A extends readonly unknown[]>(act: (...args: A) => void) => {
        return (...args: A): void => {
          if (changes++ >= left) throw new Error('killed')
          act(...args)
        }
      }
      Object.assign(fs, { renameSync: orKilled(renameSync), writeFileSync: orKilled(write) })
      syncBuiltinESMExports()
      let isWhole = true
      try {
        storeFetchedRun(runs, id, files)
      } catch {
        isWhole = false
      } finally {
        Object.assign(fs, { renameSync, writeFileSync: write })
        syncBuiltinESMExports()
      }
      if (existsSync(join(runs, id, 'plan.json')))
        expect(existsSync(join(runs, id, 'journal.jsonl'))).toBe(true)
      storeFetchedRun(runs, id, files)
      expect(loadRun(runs, id).past.events).toEqual(from.past.events)
      if (isWhole) return
      rmSync(runs, { recursive: true })
    }
  })

  it('does not take the run of one playbook for that of another', () => {
    const runs = join(folder, 'two')
    const first = start(runs, nowMs)
    const second = start(runs, nowMs + 60_000, '/x/other.yml')
    const asks = {
      exit: 'usage',
      message: expect.stringContaining(`unfinished runs: ${first} (site.yml)`) as string,
    }
    expect(() => loadRun(runs, undefined)).toThrow(expect.objectContaining(asks) as Error)
    expect(loadRun(runs, first).at.id).toBe(first)
    markAbandoned(loadRun(runs, first).at, 'user')
    expect(loadRun(runs, undefined).at.id).toBe(second)
  })

  it('takes one that was killed before its first record for the newest, and no half-made folder', () => {
    const runs = join(folder, 'killed')
    start(runs, nowMs)
    const { id } = createRunFolder(runs, plan, origin, nowMs + 60_000)
    mkdirSync(join(runs, '20260102-150605-site-1'))
    expect(loadRun(runs, undefined)).toMatchObject({ at: { id }, past: { events: [] } })
  })

  it('gives a run elsewhere in the same second another id, as hosts know effects by it', () => {
    const ids = ['here', 'there'].map(name => start(join(folder, name), nowMs))
    expect(ids[0]).not.toBe(ids[1])
  })

  it('leaves nothing of a run that could not be kept, and says where', () => {
    const runs = join(folder, 'c')
    // As a full disk would, in the middle of it.
    const unwritable = { ...plan, quorums: 1n } as unknown as typeof plan
    const refused = {
      exit: 'usage',
      message: expect.stringContaining(`cannot save the run in ${runs}`) as string,
    }
    expect(() => createRunFolder(runs, unwritable, origin, nowMs)).toThrow(
      expect.objectContaining(refused) as Error,
    )
    expect(readdirSync(runs)).toEqual([])
  })

  it('says so where runs can be neither read nor put, as in the folder of another user', () => {
    const file = join(folder, 'no-folder')
    writeFileSync(file, '')
    const usageError = (what: string): Error =>
      expect.objectContaining({ exit: 'usage', message: expect.stringContaining(what) as string }) as Error
    expect(() => loadRun(file, undefined)).toThrow(usageError(`the runs in ${file} cannot be read: ENOTDIR`))
    const files = { plan, origin, journal: Buffer.from('') }
    expect(() => {
      storeFetchedRun(join(file, 'runs'), 'x', files)
    }).toThrow(usageError('cannot save the run in'))
    expect(readRecentDurations(file)).toEqual({})
  })

  it('names a run so that the command finds it: with its folder, unless that is the usual one', () => {
    const at = (runsDir: string) => ({ id: 'x', folder: join(runsDir, 'x'), journal: '' })
    expect(formatRunArgument(at('/site/.runbook/runs'), '/site')).toBe('x')
    expect(formatRunArgument(at('/srv/my runs'), '/site')).toBe("x --runs-dir '/srv/my runs'")
  })

  it('says which runs there are', () => {
    const runs = join(folder, 'b')
    expect(() => loadRun(runs, undefined)).toThrow(/there is no run in/)
    const id = start(runs, nowMs)
    expect(() => loadRun(runs, '../../etc')).toThrow(
      expect.objectContaining({
        exit: 'usage',
        help: expect.stringMatching(
          `^runs, the newest first: ${id}; .* another folder.* --from-host`,
        ) as string,
      }) as Error,
    )
  })

  it('refuses a format it does not know', () => {
    const runs = join(folder, 'c')
    const id = start(runs, nowMs)
    writeFileSync(join(runs, id, 'run.json'), '{"format":"runbook.run/9"}')
    expect(() => loadRun(runs, undefined)).toThrow(
      /has the format runbook.run\/9, but this version reads runbook.run\/1/,
    )
  })
})
