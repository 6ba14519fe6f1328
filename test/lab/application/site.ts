// The shop of playbooks/shop on real hosts: Debian's NGINX and PostgreSQL, an application of a few shell lines, and a client.
import { cpSync, existsSync, readFileSync } from 'node:fs'
import { get } from 'node:http'
import { join } from 'node:path'
import { must } from '../command.ts'
import type { Lab, LabHost } from '../harness.ts'
import { ownMirror, removeTree } from '../root.ts'
import { type HostOptions, raiseExample, type Site } from '../shipped.ts'
import { PACK_NGINX } from '../shopImages.ts'

export const PRODUCTION = 'shop/production.yml'
export const ENTRY_POINTS = ['m1', 'm2', 'm3']
const DEBIAN_BY_MAJOR = { 15: 'bookworm', 17: 'trixie' } as const
/** The application's tags. The migration of `broken` fails, and that of `slow` takes 45 s. */
const TAGS = ['1', '2', 'broken', 'slow']

const POSTGRES = `ENV PATH=/postgresql:/bin PGDATA=/var/lib/postgresql/data
COPY postgres.sh /bin/
STOPSIGNAL SIGINT
ENTRYPOINT ["postgres.sh"]
CMD ["postgres"]`
const APPLICATION = `ENV PATH=/postgresql:/bin
COPY shop.sh /bin/
RUN mkdir -p /www/cgi-bin && touch /www/health && for link in /bin/serve /bin/migrate /www/cgi-bin/index.cgi; do ln -s /bin/shop.sh $link; done
CMD ["serve"]`

async function readPostgresArchive({ layout }: Lab, major: 15 | 17): Promise<Buffer> {
  const root = join(layout.cacheDirectory, `postgresql-${major}`)
  if (!existsSync(`${root}.tar`)) {
    const packages = `--include=postgresql-${major},bash,busybox,gosu,tzdata`
    await removeTree(root)
    await must([
      'mmdebstrap',
      '--quiet',
      '--mode=root',
      '--variant=extract',
      packages,
      DEBIAN_BY_MAJOR[major],
      root,
      ...(await ownMirror()),
    ])
    await must(['sh', join(import.meta.dirname, 'pack.sh'), root, `${root}.tar`])
    await removeTree(root)
  }
  return readFileSync(`${root}.tar`)
}

const build = (host: LabHost, image: string, dockerfile: string) =>
  host.must(`docker build -q -t ${image} -f - /srv/image`, dockerfile)

export async function loadPostgres(lab: Lab, hosts: readonly LabHost[], major: 15 | 17): Promise<void> {
  const archive = await readPostgresArchive(lab, major)
  for (const host of hosts) {
    await host.must(`mkdir -p /srv/image && docker import - postgres-base:${major}`, archive)
    cpSync(join(import.meta.dirname, '../databases/postgres.sh'), host.path('/srv/image/postgres.sh'))
    await build(host, `postgres:${major}`, `FROM postgres-base:${major}\n${POSTGRES}`)
  }
}

/** Raises the hosts of production, each with all images, so that tasks move and hosts reboot without a registry. */
export async function raiseShop(options: HostOptions = {}): Promise<Site> {
  const site = await raiseExample(PRODUCTION, { unused: true, ...options })
  site.env['SHOP_DB_PASSWORD'] = 'first-Password-of-the-lab'
  await loadShopImages(site, TAGS)
  return site
}

export async function loadShopImages(site: Site, tags: readonly string[]): Promise<void> {
  await loadPostgres(site.lab, site.lab.hosts, 17)
  for (const host of site.lab.hosts) {
    await host.must(PACK_NGINX)
    await build(
      host,
      'nginx:1.27-alpine',
      'FROM shop-base\nSTOPSIGNAL SIGQUIT\nCMD ["/usr/sbin/nginx", "-g", "daemon off;"]',
    )
    cpSync(join(import.meta.dirname, 'shop.sh'), host.path('/srv/image/shop.sh'))
    await build(host, 'application', `FROM postgres-base:17\n${APPLICATION}`)
    for (const tag of tags)
      await build(host, `registry.example.com/shop:${tag}`, `FROM application\nENV VERSION=${tag}`)
  }
}

/** Places an order through a host's proxy, in one try. Returns `200 TAG NUMBER`, or what has gone wrong. */
export function placeOrder({ lab }: Site, entryPoint: string): Promise<string> {
  const host = lab.host(entryPoint).address
  return new Promise(resolve => {
    get({ host, port: 8000, agent: false, signal: AbortSignal.timeout(20_000) }, response => {
      let body = ''
      response.on('data', (chunk: Buffer) => (body += chunk.toString()))
      response.on('close', () => resolve(`${response.statusCode ?? 0} ${body.trim()}`))
    }).on('error', error => resolve(error.message))
  })
}

export interface Order {
  readonly atMs: number
  readonly entryPoint: string
  readonly answer: string
}

/** Places four orders a second during the work, through the entry points in turn. */
export async function orderDuring(
  site: Site,
  work: () => Promise<unknown>,
  entryPoints = ENTRY_POINTS,
): Promise<readonly Order[]> {
  const orders: Promise<Order>[] = []
  const timer = setInterval(() => {
    const [atMs, entryPoint = ''] = [Date.now(), entryPoints[orders.length % entryPoints.length]]
    orders.push(placeOrder(site, entryPoint).then(answer => ({ atMs, entryPoint, answer })))
  }, 250)
  await work().finally(() => clearInterval(timer))
  return Promise.all(orders)
}
