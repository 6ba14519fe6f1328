import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { until } from './command.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { editCompose, loadShopImages } from './orderShop.ts'
import { raiseExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const FILL = `cd /srv/html && mkdir 'a b' && echo hello >index.html && head -c 100000 /dev/urandom >'a b/.photo' && ln index.html hard
ln -s /nowhere soft && chown 1234:5678 'a b' hard && chmod 4750 hard && chown 33:33 . && chmod 2775 .`
const DESCRIBE = `cd /srv/html && find . -printf '%p %y %m %U:%G %l\\n' -type f -printf '%n %Ts\\n' -exec cksum {} \\; | sort`

describe.skipIf(reason !== undefined)('data in bind mounts, of services that are not tied to a node', () => {
  let site: Site
  let files: string
  const on = (host: string, script: string) => site.lab.host(host).must(script)
  const ask = (host: string, sql: string) =>
    on(host, `docker exec $(docker ps -q -f name=shop_db) psql -U shop -qAtc "${sql}"`)
  const sumRows = (host: string) =>
    ask(host, "select count(*), md5(string_agg(note, '' order by n)) from orders")
  const listTasks = () => on('m1', "docker service ps -f desired-state=running --format '{{.Node}}' shop_db")
  const type = async (...words: string[]): Promise<string> => {
    const { code, out, err } = await site.run(words)
    console.info(`$ runbook ${words.join(' ')}\n${out}${err}`)
    expect(code, out + err).toBe(0)
    return (out + err).replaceAll(/\s+/g, ' ')
  }
  const restore = (...words: string[]) => type('restore', site.file, ...words, '--yes-name', 'volumes')

  beforeAll(async () => {
    site = await raiseExample('volumes.yml', { unused: true })
    site.env['SHOP_DB_PASSWORD'] = 'a-Password-of-the-lab'
    editCompose(site, "    ports: ['8000:80']\n", '')
    editCompose(site, "'uploads:", "'/srv/html/:")
    editCompose(site, "'orders:", "'/srv/shop/orders:")
    editCompose(site, 'node.hostname == w1', 'node.role == worker')
    site.set('stacks.shop.volumes', {
      '/srv/shop/orders': { database: 'postgresql' },
      '/srv/html': { copy: true, stop: false },
    })
    await loadShopImages(site)
    await on('w1', 'mkdir -p /srv/shop/orders')
    // A mount point, which cannot be renamed.
    await on('w2', `mkdir /srv/html && mount -t tmpfs tmpfs /srv/html && ${FILL}`)
    files = await on('w2', DESCRIBE)
    await type('apply', site.file, '--yes')
    await ask('w1', 'create table orders as select n, md5(n::text) as note from generate_series(1, 5000) n')
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  test('the database waits for its node, although another has the folder too', async () => {
    await on('w2', 'mkdir -p /srv/shop/orders')
    await on('m1', 'docker node update --availability drain w1 && sleep 15')
    expect(await listTasks()).toBe('')
    await on('m1', 'docker node update --availability active w1')
    await until('the database', 90_000, () => sumRows('w1').catch(() => undefined))
    await on('w2', 'rm -r /srv/shop')
  })

  test('both are tried, lost and restored, with their owners and modes', async () => {
    await type('apply', site.file, '--yes')
    const rows = await sumRows('w1')
    await type('backup', 'create', site.file, '--yes')
    expect(await type('backup', 'trial', site.file, '--yes')).toMatch(/orders: test-restored .* 5000 rows/)
    await on('w1', 'rm -r /srv/shop && docker rm -f $(docker ps -q -f name=shop_db)')
    await on('w2', 'find /srv/html -mindepth 1 -delete && chown 0:0 /srv/html')
    const { out, err } = await site.run(['status', site.file, '--verbose'])
    expect(out.replaceAll(/\s+/g, ' ')).toContain(
      'DATA LOST. Gone: volume /srv/shop/orders, volume /srv/html.',
    )
    await type(
      ...(/^next: runbook (restore .*)$/m.exec(out + err)?.[1] ?? '').split(' '),
      '--yes-name',
      'volumes',
    )
    expect([await sumRows('w1'), await on('w2', DESCRIBE)]).toEqual([rows, files])
    expect(await on('w1', 'stat -c %a:%u /srv/shop/orders')).toBe('700:999')
    expect(await type('status', site.file)).toMatch(/volumes: ok .*test-restored/)
  })

  test('a restore keeps what it replaces, and moves the pin', async () => {
    await on('w2', 'echo later >/srv/html/later')
    expect(await restore('--volume', '/srv/html')).toContain('the old data is now in /srv/html.before-')
    expect([await on('w2', DESCRIBE), await on('w2', 'cat /srv/html.before-*/later')]).toEqual([
      files,
      'later',
    ])
    expect(await restore('--volume', '/srv/shop/orders')).toContain(
      'the old data is now in /srv/shop/orders.before-',
    )
    await restore('--volume', '/srv/shop/orders', '--to', 'w2')
    expect(await on('m1', 'docker service inspect shop_db')).toContain('NODE.HOSTNAME==w2')
    expect([await listTasks(), await type('plan', site.file)]).toEqual([
      'w2',
      expect.stringContaining('no changes'),
    ])
  })
})
