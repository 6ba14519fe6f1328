import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { readSavedDrill, readPhasePlan } from '../../../src/drills/folder.ts'
import { planDigest } from '../../../src/plan/canonical.ts'
import { replayJournal } from '../../../src/workflow/runs/openCommands.ts'
import { loadRun } from '../../../src/workflow/runs/runFolder.ts'
import { captureIo } from '../cli/captureIo.ts'
import { typed } from '../cli/readLine.ts'
import { unpackReleases } from './versions.ts'

const folder = mkdtempSync(join(tmpdir(), 'runbook-released-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

/** The runs that ended otherwise than the rest of their folder. */
const OTHER_OUTCOMES: { readonly [run: string]: string } = {
  '20270108-163927-edited-11c2b': 'failed',
  '20270108-164147-site-1ed28': 'not ended',
  '20270108-170236-site-1edaf': 'failed',
}

describe.each(unpackReleases())('what %s recorded', { timeout: 60_000 }, (version, released) => {
  const here = join(folder, version)
  cpSync(released, here, { recursive: true })
  const captured = captureIo(here)
  const run = async (...argv: readonly string[]): Promise<string> => {
    captured.clear()
    expect(await typed(argv, captured.io), captured.out + captured.err).toBe(0)
    return captured.out
  }

  const hasBackups = existsSync(join(here, 'backups'))
  const interrupted = readdirSync(join(here, 'interrupted')).filter(name => name !== 'host.key')
  it.each([
    ['runs/.runbook/runs', 'done'],
    ...(hasBackups ? [['backups/runs', 'done']] : []),
    ...['demo', 'service-host', 'backups-restic', 'backups-encrypted', 'backups-in-use', 'ci']
      .filter(name => existsSync(join(here, name)))
      .map(name => [`${name}/.runbook/runs`, 'done']),
    ...interrupted.map((name): [string, string] => [`interrupted/${name}/.runbook/runs`, 'not ended']),
  ])('the runs in %s: %s', async (runsDir, outcome) => {
    const ids = readdirSync(join(here, runsDir)).sort()
    const lines = (await run('history', '--runs-dir', runsDir, '--json')).trim().split('\n')
    const expected = ids.map(id => ({ id, outcome: OTHER_OUTCOMES[id] ?? outcome }))
    expect(lines.map(line => JSON.parse(line) as unknown)).toMatchObject(expected)
    for (const { id, outcome: ownOutcome } of expected) {
      const kept = loadRun(join(here, runsDir), id)
      const { steps } = replayJournal(kept)
      expect(steps.size).toBe(kept.plan.steps.length)
      const open = [...steps.values()].filter(({ state }) => state !== 'done')
      expect(open.length > 0).toBe(ownOutcome !== 'done')
    }
  })

  const drills = readdirSync(join(here, 'drills'))
  it.each(drills)(
    'drill %s: its status, its report in every form with the same figures, signed',
    async id => {
      const drill = (...words: readonly string[]): Promise<string> =>
        run('drill', ...words, '--drills-dir', 'drills')
      expect(await drill('status', id)).toContain(': done')
      expect(await drill('history')).toContain(id)
      const then = JSON.parse(readFileSync(join(released, 'drills', id, 'report.json'), 'utf8')) as object
      expect(JSON.parse(await drill('report', id, '--format', 'json'))).toMatchObject(then)
      for (const format of ['text', 'md', 'html', 'junit', 'csv', 'chaostoolkit'])
        expect(await drill('report', id, '--format', format)).not.toBe('')
      const { at, record, journal: past } = readSavedDrill(join(here, 'drills'), id)
      const plans = record.drill.phases.flatMap(phase => readPhasePlan(at, phase.id) ?? [])
      const begun = past.events.flatMap(event => (event.kind === 'run-started' ? [event.plan] : []))
      expect(plans.length).toBeGreaterThan(0)
      expect(begun).toEqual(expect.arrayContaining(plans.map(planDigest)))
      if (id === drills.at(-1) && existsSync(join(here, 'approvals/allowed_signers')))
        expect(await drill('report', id, '--verify', 'approvals/allowed_signers')).toContain('signed by ann')
      const key = join(folder, 'key')
      if (!existsSync(key)) execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])
      writeFileSync(join(folder, 'allowed'), `alice ${readFileSync(`${key}.pub`, 'utf8')}`)
      await drill('report', id, '--sign', '--key', key)
      expect(await drill('report', id, '--verify', join(folder, 'allowed'))).toContain('signed by alice')
    },
  )

  if (!hasBackups) return

  it('a backup set is listed, and whole', async () => {
    const at = join(here, 'backups')
    const [playbook = ''] = readdirSync(at).filter(name => name.endsWith('.yml'))
    const [record = ''] = readdirSync(at, { recursive: true, encoding: 'utf8' }).filter(
      path => basename(path) === 'set.json',
    )
    const backupName = basename(dirname(record))
    // The playbook expects its store and its certificates beside it.
    if (dirname(record) === backupName)
      cpSync(join(at, backupName), join(at, 'backups', backupName), { recursive: true })
    cpSync(join(here, 'playbooks/files'), join(at, 'files'), { recursive: true })
    expect(await run('backup', 'list', `backups/${playbook}`)).toMatch(
      new RegExp(`^${backupName} .*\n  complete`),
    )
    expect(await run('backup', 'verify', `backups/${playbook}`)).toContain(`backup ${backupName} is complete`)
  })
})
