import { execFileSync, spawnSync } from 'node:child_process'
import {
  appendFileSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createProcessIo } from '../../../src/cli/processIo.ts'
import { drillResume, drillRun } from '../../../src/cli/commands/drill.ts'
import {
  drillCheck,
  drillHistory,
  drillReportCommand,
  drillStatus,
} from '../../../src/cli/commands/drillReports.ts'
import { readSavedDrill } from '../../../src/drills/folder.ts'
import { findOverdueDrills } from '../../../src/drills/overdue.ts'
import { openJournal } from '../../../src/run/journal.ts'
import { exits, CommandError } from '../../../src/adapters/terminal/exit.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'

const folder = mkdtempSync(join(tmpdir(), 'runbook-drill-verbs-'))
const file = join(findPackageRoot(), 'playbooks', 'drills', 'storage-loss.yml')
const drillsDir = join(folder, 'drills')
let output = ''
const io = {
  ...createProcessIo(false, true),
  cwd: folder,
  out: (text: string): void => void (output += text),
  err: (): void => undefined,
}
const takeOutput = (): string => {
  const text = output
  output = ''
  return text
}
const report = { drillsDir, format: 'text', sign: false } as const

beforeAll(() => {
  spawnSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(folder, 'key')])
  writeFileSync(join(folder, 'allowed'), `alice ${readFileSync(join(folder, 'key.pub'), 'utf8')}`)
  writeFileSync(
    join(folder, 'answers.yml'),
    ['fault', 'detect', 'storage', 'recover', 'verify']
      .map(id => `${id}: { by: bob, answer: done }\n`)
      .join(''),
  )
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

describe('the commands of drills', () => {
  it('talk one through at a table, and keep what was said', async () => {
    const args = { file, mode: 'tabletop', answers: 'answers.yml', yes: false, drillsDir }
    expect(await drillRun(args, io)).toBe(exits.ok)
    expect(takeOutput()).toContain('an objective could not be measured (tabletop)')
    const [id = ''] = readdirSync(drillsDir)
    expect(readdirSync(join(drillsDir, id)).sort()).toEqual(
      [
        'chaostoolkit.json',
        'drill.json',
        'journal.jsonl',
        'report.csv',
        'report.html',
        'report.json',
        'report.md',
        'report.xml',
      ].sort(),
    )
    expect(drillStatus({ drillsDir }, io)).toBe(exits.ok)
    expect(takeOutput()).toMatch(/tabletop\): done\n {2}done {2}fault/)
    expect(await drillResume({ drillsDir }, io)).toBe(exits.ok)
    expect(takeOutput()).toContain('is done already')
  })

  it('count what was carried out for real only, unless told otherwise', async () => {
    expect(await drillCheck({ file, drillsDir }, io)).toBe(exits.unsteady)
    expect(takeOutput()).toContain('never carried out (isolated or live), every 180 days: OVERDUE')
    expect(await drillCheck({ file, drillsDir, count: 'tabletop' }, io)).toBe(exits.ok)
    const later = { ...io, clock: { ...io.clock, now: () => Date.now() + 181 * 86_400_000 } }
    expect(await drillCheck({ file, drillsDir, count: 'tabletop' }, later)).toBe(exits.unsteady)
    takeOutput()
    expect(drillHistory({ drillsDir, json: true }, io)).toBe(exits.ok)
    expect((JSON.parse(takeOutput()) as { drills: unknown[] }).drills).toHaveLength(1)
  })

  it('list as unknown what a failed drill could not measure', () => {
    const failed = join(folder, 'failed')
    const [id = ''] = readdirSync(drillsDir)
    cpSync(join(drillsDir, id), join(failed, id), { recursive: true })
    const { at, journal } = readSavedDrill(failed, id)
    rmSync(at.journal)
    const rewritten = openJournal(at.journal, undefined)
    for (const event of journal.events)
      rewritten.append(event.kind === 'drill-ended' ? { ...event, outcome: 'failed' } : event)
    rewritten.close()
    drillHistory({ drillsDir: failed, json: false }, io)
    expect(takeOutput()).toMatch(/ failed, objectives unknown\n.* lost: unknown\n$/s)
  })

  it('are not resumed where one of another cluster may be meant', async () => {
    const two = join(folder, 'two')
    const [id = ''] = readdirSync(drillsDir)
    cpSync(join(drillsDir, id), join(two, id), { recursive: true })
    const older = join(two, '20200101-000000-theirs')
    cpSync(join(drillsDir, id), older, { recursive: true })
    const change = (name: string, how: (text: string) => string): void => {
      writeFileSync(join(older, name), how(readFileSync(join(older, name), 'utf8')))
    }
    change('drill.json', text => text.replace(/"playbook": "\//, '"playbook": "/elsewhere/'))
    change('journal.jsonl', text => text.replace(/.*"drill-ended".*\n/, ''))
    await expect(drillResume({ drillsDir: two }, io)).rejects.toThrow(
      /cannot tell which drill is meant.*: 20200101-000000-theirs$/,
    )
    expect(await drillResume({ drillsDir: two, drill: id }, io)).toBe(exits.ok)
    takeOutput()
  })

  it('name the lever while a fault is on, also where the drill was ended early and is not resumed', async () => {
    const ended = join(folder, 'ended')
    const [id = ''] = readdirSync(drillsDir)
    cpSync(join(drillsDir, id), join(ended, id), { recursive: true })
    const record = join(ended, id, 'drill.json')
    writeFileSync(record, readFileSync(record, 'utf8').replace('"mode": "tabletop"', '"mode": "live"'))
    rmSync(join(ended, id, 'journal.jsonl'))
    const journal = openJournal(join(ended, id, 'journal.jsonl'))
    const at = new Date(0).toISOString()
    journal.append({ at, kind: 'fault', fault: 'f1', host: 'd1', state: 'on', by: 'drill' })
    // The controller was killed before it had undone it.
    journal.append({ at, kind: 'aborted', rule: 'pull fails for 300 s', detail: '' })
    journal.close()
    let told = ''
    const listening = { ...io, err: (text: string): void => void (told += text) }
    expect(drillStatus({ drillsDir: ended }, listening)).toBe(exits.unsteady)
    takeOutput()
    expect(told).toContain(`next: runbook drill stop ${file}\n`)
    await expect(drillResume({ drillsDir: ended }, io)).rejects.toMatchObject({
      help: expect.stringContaining(`runbook drill stop ${file}`) as string,
    })
  })

  it('say that the journal was cut, and what may be broken, wherever it was cut', () => {
    const cut = join(folder, 'cut')
    const [id = ''] = readdirSync(drillsDir)
    cpSync(join(drillsDir, id), join(cut, id), { recursive: true })
    const record = join(cut, id, 'drill.json')
    writeFileSync(record, readFileSync(record, 'utf8').replace('"mode": "tabletop"', '"mode": "live"'))
    const path = join(cut, id, 'journal.jsonl')
    const whole = readFileSync(path)
    let told = ''
    const listening = { ...io, err: (text: string): void => void (told += text) }
    const left = (bytes: number): void => {
      writeFileSync(path, whole.subarray(0, bytes))
      told = ''
    }
    // In the record of the end of the first phase, which breaks something.
    left(whole.indexOf('"phase-ended"'))
    expect(drillStatus({ drillsDir: cut }, listening)).toBe(exits.unsteady)
    expect(takeOutput()).toContain('a fault may be active')
    expect(told).toMatch(/journal\.jsonl: the last record is truncated \(\d+ bytes\) and is ignored\n/)
    drillReportCommand({ ...report, drillsDir: cut }, io)
    expect(takeOutput()).toMatch(
      /- the journal is incomplete: the last record is truncated[^]*- phase fault has no recorded end: its faults may still be active/,
    )
    left(10)
    expect(() => drillReportCommand({ ...report, drillsDir: cut }, io)).toThrow('there is nothing to report')
    // What is missing in the middle is no cut: nobody can say what happened.
    writeFileSync(path, Buffer.concat([whole.subarray(0, 300), whole.subarray(400)]))
    expect(() => drillStatus({ drillsDir: cut }, io)).toThrow(
      expect.objectContaining({ help: expect.stringContaining('runbook drill stop FILE') as string }),
    )
  })

  it('do not count for another cluster that has drills of the same name', async () => {
    const other = join(folder, 'other')
    cpSync(join(findPackageRoot(), 'playbooks'), other, { recursive: true })
    const playbook = join(other, 'dtr-ha.yml')
    writeFileSync(playbook, readFileSync(playbook, 'utf8').replaceAll('198.51.100.', '203.0.113.'))
    const copied = { file: join(other, 'drills', 'storage-loss.yml'), drillsDir, count: 'tabletop' }
    expect(await drillCheck(copied, io)).toBe(exits.unsteady)
    expect(takeOutput()).toContain('never carried out (tabletop)')
  })

  it('report a mistyped mode, path or name instead of judging what is overdue', async () => {
    await expect(drillCheck({ file, drillsDir, count: 'rehearsal' }, io)).rejects.toThrow(
      /list of drill modes, and 'rehearsal' is not one/,
    )
    await expect(drillCheck({ file: drillsDir, drillsDir }, io)).rejects.toThrow(/no drill file was found in/)
    expect(drillHistory({ drillsDir, json: false, name: 'lb-los' }, io)).toBe(exits.ok)
    expect(takeOutput()).toBe("no drill 'lb-los' has been run here yet\n")
  })

  it('are named by `status` while they are overdue, the latest first', () => {
    const playbook = join(findPackageRoot(), 'playbooks', 'dtr-ha.yml')
    const late = findOverdueDrills(playbook, {}, drillsDir, io)
    expect(late).toContainEqual({
      drill: 'storage-loss',
      file: relative(folder, file),
      everyDays: 180,
    })
    // Of another playbook, or without a cadence: not named.
    expect(late.map(one => one.drill)).not.toContain('dc-loss')
    expect(findOverdueDrills(join(folder, 'site.yml'), {}, drillsDir, io)).toEqual([])
  })

  it('seal it, and see when a file of it was changed afterwards', () => {
    expect(() => drillReportCommand({ ...report, verify: 'allowed' }, io)).toThrow('is not signed')
    expect(drillReportCommand({ ...report, sign: true, key: 'key' }, io)).toBe(exits.ok)
    expect(drillReportCommand({ ...report, verify: 'allowed' }, io)).toBe(exits.ok)
    expect(takeOutput()).toContain('signed by alice, and unchanged since then')
    appendFileSync(join(drillsDir, readdirSync(drillsDir)[0] ?? '', 'report.md'), 'x')
    expect(() => drillReportCommand({ ...report, verify: 'allowed' }, io)).toThrow(
      /was changed after alice signed it[^]*report\.md/,
    )
    writeFileSync(join(folder, 'nobody'), '')
    expect(() => drillReportCommand({ ...report, verify: 'nobody' }, io)).toThrow(
      'nobody in nobody has signed',
    )
  })

  it.each([
    [
      'ed25519',
      ['-algorithm', 'ed25519'],
      ['pkeyutl', '-verify', '-pubin', '-inkey', 'at.pub', '-rawin', '-in', 'signed', '-sigfile', 'sig'],
    ],
    [
      'EC',
      ['-algorithm', 'EC', '-pkeyopt', 'ec_paramgen_curve:P-256'],
      ['dgst', '-sha256', '-verify', 'at.pub', '-signature', 'sig', 'signed'],
    ],
  ])('say it in a statement that openssl can check, signed with a key of kind %s', (_, made, check) => {
    const openssl = (words: readonly string[]): string =>
      execFileSync('openssl', words, { cwd: folder, encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] })
    openssl(['genpkey', ...made, '-out', 'at.pem'])
    openssl(['pkey', '-in', 'at.pem', '-pubout', '-out', 'at.pub'])
    expect(drillReportCommand({ ...report, format: 'in-toto', key: 'at.pem' }, io)).toBe(exits.ok)
    const envelope = JSON.parse(takeOutput()) as {
      payload: string
      payloadType: string
      signatures: { sig: string }[]
    }
    const body = Buffer.from(envelope.payload, 'base64')
    const { payloadType } = envelope
    writeFileSync(
      join(folder, 'signed'),
      `DSSEv1 ${payloadType.length} ${payloadType} ${body.length} ${body.toString()}`,
    )
    writeFileSync(join(folder, 'sig'), Buffer.from(envelope.signatures[0]?.sig ?? '', 'base64'))
    expect(openssl(check)).toMatch(/Signature Verified Successfully|Verified OK/)
    expect(JSON.parse(body.toString())).toMatchObject({
      _type: 'https://in-toto.io/Statement/v1',
      subject: [{ name: expect.stringMatching(/report\.json$/) as string }, {}],
      predicate: { result: expect.stringMatching(/PASSED|WARNED|FAILED/) as string },
    })
    expect(() => drillReportCommand({ ...report, format: 'in-toto', key: 'at.pub' }, io)).toThrow(
      'is not a readable private key',
    )
  })

  describe('ask somebody while something is broken', () => {
    const asks = join(folder, 'asks.yml')
    beforeAll(() => {
      writeFileSync(
        asks,
        `drill: 1
name: asks
cluster: ${join(findPackageRoot(), 'playbooks', 'dtr-ha.yml')}
roles: { excluded: [dave] }
guards: { abortWhen: [{ canary: pull, for: 60s }] }
phases:
  - fault: { faults: [{ do: cut-storage, on: { role: dtr } }] }
  - declare: {}
`,
      )
    })
    const run = async (answer: (asked: string, signal?: AbortSignal) => Promise<string>) => {
      const own = join(folder, 'asked')
      const code = await drillRun(
        { file: asks, yes: false, drillsDir: own },
        // A rehearsal keeps pace with this clock while it asks, so its minutes must not be real ones.
        {
          ...io,
          interactive: true,
          question: answer,
          clock: { ...io.clock, sleep: () => Promise.resolve() },
        },
      )
      takeOutput()
      const { at, journal: past } = readSavedDrill(own, undefined)
      rmSync(at.folder, { recursive: true })
      return { code, events: past.events }
    }

    it('who does not answer keeps no fault on: a rule that is broken ends the question', async () => {
      const { code, events } = await run(
        (_, signal) =>
          new Promise((_, reject) => {
            signal?.addEventListener('abort', () => reject(new CommandError('interrupted', 'no answer')))
          }),
      )
      expect(code).toBe(exits.unsteady)
      expect(events.at(-1)).toMatchObject({ outcome: 'aborted', detail: 'pull fails for 60 s' })
      expect(events.filter(one => one.kind === 'fault' && one.state === 'undone')).toHaveLength(3)
    })

    it('Ctrl-C in place of an answer stops it, so that it can be resumed', async () => {
      const { code, events } = await run(() => Promise.reject(new CommandError('interrupted', 'no answer')))
      expect(code).toBe(exits.unanswered)
      expect(events.at(-1)).toMatchObject({ outcome: 'stopped', detail: 'no answer' })
    })

    it('who is excluded does not answer', async () => {
      const names = ['dave', 'bob']
      const { events } = await run(asked =>
        Promise.resolve(asked.startsWith('who') ? (names.shift() ?? '') : 'y'),
      )
      expect(events.filter(one => one.kind === 'declared')).toMatchObject([{ by: 'bob' }])
    })
  })

  it('break no host for a pull request of a stranger', async () => {
    const env = { ...io.env, GITHUB_EVENT_NAME: 'pull_request_target' }
    const args = { file, mode: 'live', answers: 'answers.yml', yes: true, drillsDir }
    await expect(drillRun(args, { ...io, env })).rejects.toThrow(
      /never changes hosts in a pull_request_target job/,
    )
  })

  it('refuse a journal that was changed', () => {
    const journal = join(drillsDir, readdirSync(drillsDir)[0] ?? '', 'journal.jsonl')
    writeFileSync(journal, readFileSync(journal, 'utf8').replace('"by":"bob"', '"by":"eve"'))
    expect(() => drillStatus({ drillsDir }, io)).toThrow(/changed after it was written/)
  })
})
