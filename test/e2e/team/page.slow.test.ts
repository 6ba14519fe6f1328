import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { drillHistory } from '../../../src/cli/commands/drillReports.ts'
import { readTeamPage } from '../../../src/team/page/content.ts'
import { renderTeamPage } from '../../../src/team/page/html.ts'
import { captureIo } from '../cli/captureIo.ts'
import { unpackReleases } from '../released/versions.ts'

const [[, released] = ['', '']] = unpackReleases()
const none = () => Promise.resolve([])

it("lists a folder's runs and drills with their plans, and judges no drill that still runs", async () => {
  const folders = { runsDir: join(released, 'runs/.runbook/runs'), drillsDir: join(released, 'drills') }
  const read = async (title: string) => {
    const { sections } = await readTeamPage({ list: none, schedules: none, warnings: none }, folders, 0)
    return sections.find(section => section.title === title)?.entries ?? []
  }
  const runs = await read('Runs')
  expect(runs.map(({ state }) => state)).toEqual(['done', 'done'])
  expect(runs[1]?.texts[0]?.text).toMatch(/^changed: /m)
  expect((await read('Drills'))[0]?.state).toMatch(/^completed/)

  const journal = join(folders.drillsDir, readdirSync(folders.drillsDir)[0] ?? '', 'journal.jsonl')
  writeFileSync(journal, `${readFileSync(journal, 'utf8').split('\n').slice(0, 5).join('\n')}\n`)
  expect(await read('Drills')).toMatchObject([{ state: 'not ended', tone: 'plain' }])
  const captured = captureIo(released)
  drillHistory({ drillsDir: folders.drillsDir, json: false }, captured.io)
  expect(captured.out).toMatch(/not ended,\s+objectives\s+open\n/)
})

it("keeps users' text on the page as text", () => {
  const text = '"><script>\u202E'
  const entry = {
    anchor: text,
    title: text,
    state: text,
    tone: 'bad',
    facts: [[text, text]],
    texts: [{ title: text, text }],
  } as const
  const html = renderTeamPage({
    at: '',
    warnings: [text],
    sections: [{ title: 'Runs', ifEmpty: '', entries: [entry] }],
  })
  expect(html).not.toMatch(/<script|\u202E/)
  expect(html.split('&quot;&gt;&lt;script&gt;&lt;U+202E&gt;')).toHaveLength(9)
})
