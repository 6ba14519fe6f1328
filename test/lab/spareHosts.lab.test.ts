import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { DrillReport } from '../../src/drills/report/report.ts'
import { sha256Hex } from '../../src/plan/canonical.ts'
import { placeOrder, raiseShop } from './application/site.ts'
import { must } from './command.ts'
import { pushImages } from './dtrClient.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { adminPassword, registryName } from './playbook.ts'
import { pullEverySecond, pushForPulls, tell } from './pulls.ts'
import { raiseExample, type Site } from './shipped.ts'
import { editFile } from './shop.ts'
import { get } from './vendor.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const DRILL = ['drill', 'run', 'drill.yml', '--yes']
let site: Site

const listHosts = (areSpare: boolean) =>
  site.lab.hosts.filter(({ name }) => name.startsWith('spare') === areSpare)

async function drill(code: number, ...flags: string[]): Promise<string> {
  const { out, err, ...ended } = await site.run([...DRILL, ...flags])
  console.info(err + out)
  // The drill's summary names the failed step and its cause, such as the error of a task that did not start.
  expect(ended.code, `${err.split('\n').slice(-40).join('\n')}${out}`).toBe(code)
  return (err + out).replaceAll(/\s+/g, ' ')
}

const NO_IPV6 = '/etc/sysctl.d/90-no-ipv6.conf'

/** Makes the set `night` and the drill, and has production's hosts count each packet from a spare host. */
async function prepareDrill(check?: string): Promise<void> {
  const addresses = listHosts(true)
    .map(({ address }) => address)
    .join()
  // The lab's hosts also have IPv6 addresses, which production's playbook does not name. So RB0943 refuses the drill, and advises this.
  for (const host of listHosts(true))
    await host.must(`echo net.ipv6.conf.eth0.disable_ipv6=1 >${NO_IPV6} && sysctl -p ${NO_IPV6}`)
  await site.done('backup', 'create', site.file, '--yes', '--backup', 'night')
  await site.done('new', 'drill', '--playbook', site.file, '--scenario', 'backup', '--hosts', addresses)
  if (check) editFile(site, 'drill.yml', '# checks:', `checks: [${check}]`)
  for (const host of listHosts(false)) await host.must(`iptables -t mangle -A PREROUTING -s ${addresses}`)
}

async function expectNoTrace(): Promise<void> {
  const count = "iptables -t mangle -nvxL PREROUTING | awk 'NR > 2 { n += $1 } END { printf n }'"
  for (const host of listHosts(false)) expect([host.name, await host.must(count)]).toEqual([host.name, '0'])
  const remains =
    'docker ps -aq; docker volume ls -q; iptables-save | grep RUNBOOK; ls /var/lib/runbook/copy; true'
  for (const host of listHosts(true)) expect(await host.must(remains)).toBe('')
}

/** Changes a file of a set along with its checksums, as if the backup had made it so. */
async function spoilSet(folder: string, pattern: string, script: string): Promise<void> {
  const cwd = join(site.directory, folder, 'night')
  const file = (await must(['sh', '-c', `ls ${pattern} | grep -v json`], { cwd })).trim()
  const before = readFileSync(join(cwd, file))
  await must(['sh', '-c', script, 'sh', file], { cwd })
  const after = readFileSync(join(cwd, file))
  for (const note of [`${file}.record.json`, 'SHA256SUMS'].map(name => join(cwd, name))) {
    const text = readFileSync(note, 'utf8').replace(sha256Hex(before), sha256Hex(after))
    writeFileSync(note, text.replace(`"bytes": ${before.length}`, `"bytes": ${after.length}`))
  }
}

async function killDrillDuring(step: string): Promise<void> {
  const isRunning = `until ls /var/lib/runbook/jobs | grep -q ${step}; do sleep 0.5; done`
  const host = listHosts(true).at(-1)
  expect(
    (await site.run(DRILL, { killWhen: host?.exec(isRunning, { timeoutMs: 900_000 }) })).code,
  ).toBeUndefined()
}

/** The backup of a single manager restarts its engine, and ends before the swarm has started the shop's tasks again. */
async function waitForOrders(): Promise<void> {
  const startedMs = Date.now()
  let takenInARow = 0
  while (takenInARow < 5) {
    await pause(1000)
    const answer = await placeOrder(site, 'm1')
    takenInARow = answer.startsWith('200 ') ? takenInARow + 1 : 0
    if (takenInARow === 0) console.info(`${Date.now() - startedMs} ms after the backup: ${answer}`)
    expect(Date.now() - startedMs, answer).toBeLessThan(60_000)
  }
}

async function takeDown(): Promise<void> {
  await labDown()
  site.discard()
}

describe.skipIf(reason !== undefined)('the shop on a spare host', { timeout: 1_800_000 }, () => {
  const ask = (host: string, sql: string) =>
    site.lab.host(host).must(`docker exec $(docker ps -qf name=shop_db) psql -Atc "${sql}"`)

  beforeAll(async () => {
    site = await raiseShop({ without: ['m2', 'm3'], spare: ['spare1'] })
    site.set('swarm.managers', ['m1'])
    // `spoilSet` edits the text of the dump. The shop with a public client keeps its backups encrypted.
    site.remove('backup.encrypt')
    await site.done('apply', site.file, '--yes')
    await ask('m1', 'create table coupons as select 1; insert into orders_1 select generate_series(-500, -1)')
    await prepareDrill('{ name: An order is taken, run: "curl -fsS --retry 9 http://127.0.0.1:8000/" }')
    await waitForOrders()
  })
  afterAll(takeDown)

  test("a host with somebody's volume, or with production's address, is refused", async () => {
    const spare = site.lab.host('spare1')
    const alias = `${site.lab.host('m1').address}/32 dev lo`
    await spare.must(`docker volume create precious && ip address add ${alias} scope global`)
    expect(await drill(12)).toMatch(/leads to 'hosts.m1'.*volume precious/)
    await spare.must(`docker volume rm precious && ip address del ${alias}`)
  })

  test('after kill -9, three drills pass, and no order fails', async () => {
    const orders: Promise<string>[] = []
    const client = setInterval(() => orders.push(placeOrder(site, 'm1')), 1000)
    try {
      await killDrillDuring('volume.restore')
      for (let run = 0; run < 3; run++) expect(await drill(0)).toContain('every objective met')
    } finally {
      clearInterval(client)
    }
    console.info(`${orders.length} orders`)
    const answersBySecond = [...(await Promise.all(orders)).entries()]
    expect(answersBySecond.filter(([, answer]) => !answer.startsWith('200 '))).toEqual([])
    await expectNoTrace()
    expect((await site.run(['status', site.file])).out).toContain('last full restore')
  })

  test('a set that lacks a table fails the drill', async () => {
    await spoilSet('backups/production', '*orders*', `sed -i '/^--/! s/coupons/renamed/' "$1"`)
    expect(await drill(15)).toMatch(/table \S*coupons is missing/)
    await expectNoTrace()
  })

  test('restore --from fills a host that keeps its password, and stays cut off over a reboot', async () => {
    const spare = site.lab.host('spare1')
    await site.done('backup', 'create', site.file, '--yes')
    site.env['SHOP_DB_PASSWORD'] = 'the-Password-of-the-copy'
    const restore = ['restore', 'spare.yml', '--from', site.file, '--yes-name', 'shop-spare']
    console.info(await site.done(...restore))
    await ask('spare1', 'drop table coupons')
    await site.done(...restore, '--volume', 'orders')
    expect(await ask('spare1', 'table coupons')).toMatch(/^1$/m)
    expect(await placeOrder(site, 'spare1')).toMatch(/^200 /)
    await spare.kill()
    await spare.start()
    const request = `docker run --init --rm shop-base busybox timeout 5 wget -qO- http://${site.lab.host('m1').address}:8000/`
    expect((await spare.exec(request)).code).toBe(143)
    await spare.must(`sh /var/lib/runbook/copy/cut-off.sh off && ${request}`)
  })
})

describe.skipIf(reason !== undefined)('a shop with a public client', { timeout: 900_000 }, () => {
  beforeAll(async () => {
    site = await raiseShop({ without: ['m2', 'm3'], spare: ['spare1'] })
    site.set('swarm.managers', ['m1'])
    site.set('stacks.shop.client', 'https://shop.example.com/')
    const certify =
      'openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=shop.example.com -keyout key.pem -out cert.pem'
    await must(['sh', '-c', `${certify} && cat key.pem cert.pem >tls.pem && chmod 600 tls.pem`], {
      cwd: site.directory,
    })
    editFile(
      site,
      'proxy.conf',
      'listen 80;',
      'listen 80; listen 443 ssl; ssl_certificate /run/secrets/tls; ssl_certificate_key /run/secrets/tls;',
    )
    editFile(site, 'compose.yml', 'ports: [', 'ports: [{ target: 443, published: 443, mode: host }, ')
    editFile(site, 'compose.yml', 'configs: [', 'secrets: [tls]\n    configs: [')
    editFile(site, 'compose.yml', /^secrets:/m, 'secrets:\n  tls: { file: tls.pem }')
    // The name leads to a second address of production, which no playbook has, so no rule of the cut-off bars it.
    const { address } = site.lab.host('m1')
    const publicAddress = address.replace(/\d+$/, '200')
    await site.lab.host('m1').must(`ip address add ${publicAddress}/32 dev lo`)
    const certificate = readFileSync(join(site.directory, 'cert.pem'), 'utf8')
    for (const host of site.lab.hosts) {
      await host.must(`echo '${publicAddress} shop.example.com' >>/etc/hosts`)
      // A client with a public name verifies the certificate.
      await host.must(`echo '${certificate}' >>/etc/ssl/certs/ca-certificates.crt`)
    }
    await site.done('apply', site.file, '--yes')
    await site.lab.host('spare1').must('curl -fsSk --max-time 10 https://shop.example.com/')
    await prepareDrill()
  })
  afterAll(takeDown)

  test('the drill of `new drill` passes at once, and production gets no packet', async () => {
    expect(await drill(0)).toContain('every objective met')
    const report = JSON.parse(await site.done('drill', 'report', '--format', 'json')) as DrillReport
    expect(report.phases.flatMap(({ steps }) => steps.map(({ id }) => id))).toContain(
      'stack.answer@spare1:shop',
    )
    await expectNoTrace()
  })

  test("a kept copy follows a name in mayReach, is shown by status, and does not cost somebody's later volume", async () => {
    const spare = site.lab.host('spare1')
    editFile(site, 'spare.yml', 'disposable: true', 'disposable: true, mayReach: [ldap.example.com]')
    await spare.must("echo '192.0.2.1 ldap.example.com' >>/etc/hosts")
    await drill(0, '--keep-copy')
    await spare.must("echo '192.0.2.2 ldap.example.com' >>/etc/hosts")
    await spare.must('timeout 60 sh -c "until iptables -t mangle -S | grep -q 192.0.2.2; do sleep 1; done"')
    await spare.kill()
    await spare.start()
    await spare.must(
      'iptables -t mangle -C RUNBOOK-FORWARD -d 192.0.2.2 -j RETURN && systemctl is-active runbook-cut-off-refresh',
    )
    // A claim ends two minutes after the drill.
    await pause(125_000)
    await spare.must('docker volume create precious && docker create --name wiki shop-base sh')
    expect(await drill(12)).toMatch(/created these: container wiki, volume precious =/)
    await spare.must('docker volume rm precious && docker rm wiki')
    editFile(site, 'spare.yml', /$/, 'stacks: { shop: { client: null } }\n')
    expect((await site.run(['status', 'spare.yml'])).out).toContain(
      'Cut off from the network as a copy: spare1',
    )
    await drill(0)
    await expectNoTrace()
    expect(await spare.must("systemctl list-units --state=active --no-legend 'runbook-cut-off*'")).toBe('')
  })
})

describe.skipIf(reason !== undefined)('DTR on spare hosts', { timeout: 3_000_000 }, () => {
  beforeAll(async () => {
    const without = ['m2', 'm3', 'd2', 'd3', 'w1', 'w2']
    site = await raiseExample('dtr-ha.yml', {
      without,
      spare: ['spare1', 'spare2'],
      quick: true,
      unused: true,
    })
    site.set('ucp.managers', ['m1'])
    site.set('ucp.workers', [])
    site.set('dtr.replicas', ['d1'])
    site.set('backup', { to: { directory: 'backups' }, images: { copy: true } })
    await site.done('apply', site.file, '--yes')
    await pushImages(site, 'm1', ['1'])
    await pushForPulls(site.lab, 'm1')
    const jobs = {
      webhook: `http://${site.lab.host('d1').address}/`,
      gc: `http://${site.lab.host('lb1').address}:9000/`,
    }
    await get(
      site.lab,
      `https://${registryName}/api/v0/meta/settings`,
      `-u 'admin:${adminPassword}' -d '${JSON.stringify({ jobs })}'`,
    )
    const hasTried = (job: string) => `docker logs $(docker ps -qf name=dtr-api) | grep -q '${job}: Timeout'`
    await prepareDrill(
      `{ name: The jobs have tried, host: spare2, run: "${hasTried('webhook')} && ${hasTried('gc')}" }`,
    )
    editFile(site, 'spare.yml', 'storage: null', 'storage: { kind: path, path: /srv/copy }')
    // The backup of a single manager has restarted its engine.
    await pause(20_000)
  })
  afterAll(takeDown)

  test('after kill -9, three drills pass, no pull fails, and neither webhook nor garbage collection gets out', async () => {
    const { pulls } = await pullEverySecond(site.lab, 'm1', async () => {
      await killDrillDuring('restore.dtr')
      for (let run = 0; run < 3; run++) expect(await drill(0)).toContain('3 of 3 tags can be pulled')
    })
    console.info(tell('drills run', pulls))
    expect(pulls.failed).toEqual([])
    await expectNoTrace()
    expect(await site.lab.host('spare2').must('systemctl list-unit-files')).not.toContain('share-guard')
  })

  test('a set that lacks a layer fails the drill, also in a storage that had it', async () => {
    const largest = `tar -tvf "$1" | grep /blobs/ | sort -nk3 | awk 'END { print $6 }'`
    await spoilSet('backups', 'images.tar', `tar --delete -f "$1" "$(${largest})"`)
    expect(await drill(15)).toMatch(/images: FAILED.*admin\/app:1/)
    await expectNoTrace()
  })
})
