// Gitea and PostgreSQL in the stack of the example with volumes, and a client that keeps creating repositories.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { findProgram } from '../support/programs.ts'
import { must, sleep, until } from './command.ts'
import { loadShopImages } from './orderShop.ts'
import type { Site } from './shipped.ts'

const PASSWORD = 'a-Password-of-the-lab'

// The lab has no IPVS, so there is neither a routing mesh nor a virtual address.
const COMPOSE = `version: '3.8'
services:
  web:
    image: gitea:lab
    ports: [{ target: 3000, published: 3000, mode: host }]
    volumes: ['uploads:/data']
    stop_grace_period: 1m
    healthcheck: { test: [CMD, wget, -qO, /dev/null, 'http://127.0.0.1:3000/api/healthz'], interval: 2s, start_period: 2m }
    deploy: { endpoint_mode: dnsrr }
  db:
    image: postgres:17
    environment: { POSTGRES_USER: shop, POSTGRES_PASSWORD_FILE: /run/secrets/db_password }
    secrets: [db_password]
    volumes: ['orders:/var/lib/postgresql/data']
    healthcheck: { test: [CMD, pg_isready, -h, 127.0.0.1, -U, shop], interval: 2s, start_period: 1m }
    deploy: { endpoint_mode: dnsrr }
secrets: { db_password: { external: true } }
volumes: { orders: {}, uploads: {} }
`

const ENTRYPOINT = `set -e
if [ "$(id -u)" = 0 ]; then chown 999 /data && exec /usr/bin/setpriv --reuid 999 --regid 999 --clear-groups sh /start; fi
export HOME=/data USER=postgres GITEA_WORK_DIR=/data
until pg_isready -q -h db -U shop; do sleep 1; done
if [ ! -e /data/is-set-up ]; then
  mkdir -p /data/custom/conf
  printf '%s\\n' 'RUN_USER = postgres' '[database]' 'DB_TYPE = postgres' 'HOST = db' 'NAME = shop' 'USER = shop' 'PASSWD = unused' \\
    '[repository]' 'ROOT = /data/repositories' 'SCRIPT_TYPE = sh' '[server]' 'DISABLE_SSH = true' 'OFFLINE_MODE = true' '[log]' 'LEVEL = Warn' \\
    '[cron.update_checker]' 'ENABLED = false' '[security]' 'INSTALL_LOCK = true' 'PASSWORD_HASH_ALGO = pbkdf2_v1' >/data/custom/conf/app.ini
  gitea migrate
  gitea admin user create --admin --username ann --password ${PASSWORD} --email ann@example.com
  : >/data/is-set-up
fi
exec gitea web`

const PACK = `set -e
mkdir -p "$1/root/usr/bin" && cd "$1/root" && cat >start && cp -L "$2" usr/bin/gitea
cp --parents -L /usr/bin/git $(ldd /usr/bin/git "$2" | grep -o ' /[^ :]*' | sort -u) . && cp --parents -r /usr/share/git-core/templates .
ln -s git usr/bin/git-upload-pack && ln -s git usr/bin/git-receive-pack && ln -s /bin/busybox usr/bin/env
cd .. && printf '%s\\n' 'FROM shop-base' 'COPY root /' 'CMD ["sh", "/start"]' >Dockerfile && tar -cf context.tar Dockerfile root`

/** Puts Gitea in the place of the example's web server, and gives m1 both images. */
export async function placeForge(site: Site): Promise<void> {
  const folder = join(site.directory, 'gitea')
  writeFileSync(join(site.directory, 'files/orders/compose.yml'), COMPOSE)
  site.env['SHOP_DB_PASSWORD'] = PASSWORD
  await loadShopImages(site, ['m1'])
  await must(['sh', '-c', PACK, 'sh', folder, findProgram('gitea') ?? ''], { input: ENTRYPOINT })
  await site.lab.host('m1').must('docker build -q -t gitea:lab -', readFileSync(join(folder, 'context.tar')))
}

/** Lists each repository with the commit of its branch, once from the volume and once from the database. */
export async function listRepositories(site: Site) {
  const host = site.lab.host('m1')
  const onDisk =
    await host.must(`cd $(docker volume inspect --format '{{.Mountpoint}}' shop_uploads)/repositories/ann
    for folder in *.git; do echo "\${folder%.git} $(cat $folder/refs/heads/main)"; done`)
  const query =
    "select lower_name || ' ' || coalesce(commit_id, '') from repository r left join branch b on b.repo_id = r.id"
  const inDatabase = await host.must(
    `docker exec $(docker ps -q --filter name=shop_db) psql -U shop -Atc "${query}"`,
  )
  const toList = (text: string) =>
    text
      .split('\n')
      .map(line => line.trim())
      .sort()
  return { onDisk: toList(onDisk), inDatabase: toList(inDatabase) }
}

export class ForgeClient {
  /** The repositories that Gitea has confirmed, in the order of their creation. */
  readonly created: { readonly name: string; readonly atMs: number }[] = []
  private readonly url: string
  private attempts = 0

  constructor(site: Site) {
    this.url = `http://${site.lab.host('m1').address}:3000/api/v1/user/repos`
  }

  private async tryToCreate(): Promise<true | undefined> {
    const name = `r${++this.attempts}`
    const response = await fetch(this.url, {
      method: 'POST',
      headers: {
        authorization: `Basic ${btoa(`ann:${PASSWORD}`)}`,
        'content-type': 'application/json',
        connection: 'close',
      },
      body: JSON.stringify({ name, auto_init: true, readme: 'Default', default_branch: 'main' }),
      signal: AbortSignal.timeout(30_000),
    }).catch(() => undefined)
    await response?.arrayBuffer().catch(() => undefined)
    if (response?.status !== 201) return undefined
    this.created.push({ name, atMs: Date.now() })
    return true
  }

  /** Creates one repository after another, from before the work begins until after it has ended. */
  async during<Result>(work: () => Promise<Result>): Promise<Result> {
    const createOne = () => until('Gitea', 180_000, () => this.tryToCreate(), 500)
    await createOne()
    const state = { isOver: false }
    const creating = (async () => {
      while (!state.isOver) await sleep((await this.tryToCreate()) ? 50 : 500)
    })()
    const result = await work().finally(() => {
      state.isOver = true
      return creating
    })
    await createOne()
    return result
  }

  /** Returns the longest time between two repositories, of those created since `sinceMs`. */
  findLongestGap(sinceMs: number): { readonly seconds: number; readonly endMs: number } {
    const times = this.created.map(({ atMs }) => atMs).filter(atMs => atMs >= sinceMs)
    const gaps = times.map((endMs, i) => ({ seconds: (endMs - (times[i - 1] ?? endMs)) / 1000, endMs }))
    return gaps.reduce((longest, gap) => (gap.seconds > longest.seconds ? gap : longest))
  }
}
