import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { changeArchive, removeEngine } from './archive.ts'
import { until } from './command.ts'
import { findEngineVersion } from './currentEngine.ts'
import { connectClients, declareDatabases, loadDatabaseImages } from './databaseShop.ts'
import { labDown, type LabHost } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { raiseExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const PACK_ENGINE = readFileSync(join(import.meta.dirname, 'host/dockerCe.sh'), 'utf8')

const COMPOSE = `version: '3.8'
services:
  postgres:
    image: postgres:15
    environment: { POSTGRES_USER: shop, POSTGRES_PASSWORD_FILE: /run/secrets/db_password }
    secrets: [db_password]
    configs: [{ source: postgres, target: /docker-entrypoint-initdb.d/01.sql }]
    volumes: ['orders:/var/lib/postgresql/data']
    ports: [{ target: 5432, published: 5432, mode: host }]
    healthcheck: { test: [CMD, pg_isready, -U, shop], interval: 2s, start_period: 3m }
    deploy: { placement: { constraints: [node.hostname == w1] } }
configs: { postgres: { file: postgres.sql } }
secrets: { db_password: { external: true } }
volumes: { orders: {} }
`

/** A container outside the swarm's control, which cannot start while its node is drained. */
const RUN_STANDALONE =
  'docker run -d --name standalone --restart always --network attachable --stop-timeout 1 databases sleep 9999'

describe.skipIf(reason !== undefined)(
  "an upgrade from Debian's Engine 26.1 to the lab's, as docker-ce",
  () => {
    let site: Site
    let m1: LabHost
    let w1: LabHost
    let laterVersion: string
    const listDatabaseTasks = async (): Promise<string[]> =>
      (await m1.must(`docker service ps shop_postgres --format '{{.CurrentState}}' | cut -d ' ' -f 1`)).split(
        '\n',
      )

    stopAtFirstFailure()
    beforeAll(async () => {
      site = await raiseExample('volumes.yml', { without: ['w2'] })
      ;[m1, w1] = [site.lab.host('m1'), site.lab.host('w1')]
      laterVersion = await findEngineVersion(site.lab.layout)
      await Promise.all(
        [m1, w1].map(async host => {
          await changeArchive(host, `(\n${PACK_ENGINE})`)
          await removeEngine(host)
        }),
      )
      site.set('docker.version', '26.1')
      site.set('swarm.workers', ['w1'])
      site.remove('stacks')
      await site.done('apply', site.file, '--yes')
      await loadDatabaseImages(site)
      declareDatabases(site)
      writeFileSync(join(site.directory, 'files/databases/compose.yml'), COMPOSE)
      site.set('stacks.shop.volumes', { orders: { database: 'postgresql' } })
      site.set('stacks.shop.secrets.db_password', 'env:SHOP_DB_PASSWORD')
      await site.done('apply', site.file, '--yes')
      await m1.must('docker network create --driver overlay --attachable attachable')
      await w1.must(RUN_STANDALONE)
      site.set('docker.install.packages', ['docker-ce', 'docker-ce-cli', 'containerd.io'])
    })
    afterAll(async () => {
      await labDown()
      site.discard()
    })

    test('a version that is not offered stops the run before any node is drained', async () => {
      const tasks = await listDatabaseTasks()
      site.set('docker.version', '27')
      const { code, out, err } = await site.run(['apply', site.file, '--yes'])
      expect([code, out + err]).toEqual([15, expect.stringContaining('nothing was installed')])
      expect(await m1.must(`docker node ls --format '{{.Availability}}' | xargs`)).toBe('Active Active')
      expect(await listDatabaseTasks()).toEqual(tasks)
    })

    test('interrupts the pinned database once, and loses no acknowledged row', async () => {
      const { postgres } = connectClients(site).applications
      const earlierTasks = (await listDatabaseTasks()).slice(1)
      const writes: { readonly atMs: number; readonly isAcknowledged: boolean }[] = []
      const write = async (): Promise<true | undefined> => {
        const inserted = postgres(`insert into entries values (${writes.length}, '');`)
        const isAcknowledged = await inserted.then(() => true).catch(() => false)
        writes.push({ atMs: Date.now(), isAcknowledged })
        return isAcknowledged || undefined
      }
      await until('the first write', 60_000, write)
      site.set('docker.version', laterVersion.replace(/\..*/, ''))
      const run = { isOver: false }
      const applied = site.done('apply', site.file, '--yes').finally(() => (run.isOver = true))
      const keepWriting = async (): Promise<void> => {
        while (!run.isOver) await write().then(() => sleep(200))
      }
      const [shown] = await Promise.all([applied, keepWriting()])
      console.info(shown)
      expect(await write()).toBe(true)

      const outages = writes.filter((one, i) => !one.isAcknowledged && writes[i - 1]?.isAcknowledged)
      const failed = writes.filter(({ isAcknowledged }) => !isAcknowledged)
      const seconds = ((failed.at(-1)?.atMs ?? 0) - (failed[0]?.atMs ?? 0)) / 1000
      console.info(
        `to ${laterVersion}: ${failed.length} of ${writes.length} writes failed, within ${seconds} s`,
      )
      expect(outages).toHaveLength(1)
      expect(await listDatabaseTasks()).toEqual(['Running', 'Shutdown', ...earlierTasks])
      const rows = (await postgres('select n from entries;')).split('\n').map(Number)
      expect(writes.filter((one, n) => one.isAcknowledged && !rows.includes(n))).toEqual([])
    })

    test('leaves the wanted engine, the standalone container, and nothing to do', async () => {
      for (const host of [m1, w1])
        expect(await host.must(`docker version --format '{{.Server.Version}}'`)).toContain(laterVersion)
      expect(await w1.must(`docker inspect --format '{{.State.Status}}' standalone`)).toBe('running')
      expect(await site.done('plan', site.file)).toContain('no changes')
    })
  },
)
