import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, it } from 'vitest'
import { shipped } from '../../support/shipped.ts'
import { noServer, testServer } from '../team/server.ts'
import { unpackReleases } from './versions.ts'

if (noServer !== undefined)
  process.stdout.write(`databases of released versions are not opened: ${noServer}\n`)

const withTeam = unpackReleases().filter(([, released]) => existsSync(join(released, 'team')))

it.skipIf(noServer !== undefined).each(withTeam)(
  'every change in the team database of %s is listed',
  async (_, released) => {
    const dump = gunzipSync(readFileSync(join(released, 'team/database.sql.gz'))).toString()
    const changes = [...dump.matchAll(/^(\S+)\t[A-Z]+\tchange\t/gm)].map(([, id = '']) => id)
    const server = await testServer()
    try {
      execFileSync('psql', [server.url.replace(/runbook$/, 'postgres'), '--command=CREATE DATABASE runbook'])
      execFileSync('psql', ['--quiet', '--set=ON_ERROR_STOP=1', server.url], { input: dump })
      const env = { ...process.env, RUNBOOK_TEAM_DATABASE: server.url }
      const list = execFileSync(process.execPath, [shipped, 'team', 'list'], {
        cwd: released,
        env,
        encoding: 'utf8',
      })
      expect(changes.length).toBeGreaterThan(0)
      expect(changes.filter(id => !list.includes(id))).toEqual([])
    } finally {
      server.end()
    }
  },
  120_000,
)
