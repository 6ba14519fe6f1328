import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { must } from './command.ts'
import { fillExample } from './example.ts'
import type { Lab } from './harness.ts'
import { labDown, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { adminPassword, passwordVariable, registryName, valuesFor, writePlaybook } from './playbook.ts'
import { whileClientRuns } from './pulls.ts'
import { runbook } from './run.ts'
import { hardSecrets } from './secrets.ts'
import { get } from './vendor.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const young = ['d2', 'd3']
const openName = 'open.lab'

/**
 * Docker's own client on w1, under DTR's name all the time: pushes an image made on the spot and pulls it again by its digest, until the file `end`
 * is there. A push that is refused is tried again, as people do, and meanwhile the last image is pulled. Every pull that fails is
 * reported, with the result of a second try.
 */
const CLIENT = `export DOCKER_CONFIG=/tmp/client
echo '${adminPassword}' | docker login -u admin --password-stdin ${registryName} >/dev/null || exit 1
rm -f /tmp/end; i=$1 last=
pull() {
  if said=$(timeout 60 docker pull -q "${registryName}/admin/app@$1" 2>&1); then return 0; fi
  at=$(date +%T.%3N) again=worked
  sleep 2
  timeout 60 docker pull -q "${registryName}/admin/app@$1" >/dev/null 2>&1 || again=failed
  echo "pull failed at $at, second try $again: $said" | tr '\\n' ' '; echo
  [ $again = worked ]
}
while [ ! -e /tmp/end ]; do
  i=$((i + 1)) image=${registryName}/admin/app:$i
  mkdir -p /tmp/made && date +%s%N >/tmp/made/file
  tar -C /tmp/made -cf - file | docker import - "$image" >/dev/null
  tries=0
  until said=$(timeout 90 docker push "$image" 2>&1); do
    tries=$((tries + 1))
    [ -z "$last" ] || { docker rmi -f "${registryName}/admin/app@$last" >/dev/null 2>&1; pull "$last"; }
    [ "$tries" -lt 300 ] || { echo "push failed: $said" | tr '\\n' ' '; echo; exit; }
    sleep 1
  done
  digest=$(printf '%s\\n' "$said" | sed -n 's/.*digest: \\(sha256:[0-9a-f]*\\).*/\\1/p')
  docker rmi -f "$image" >/dev/null 2>&1
  pull "$digest" && echo "ok $i $digest $tries"
  docker rmi -f "${registryName}/admin/app@$digest" >/dev/null 2>&1
  last=$digest
done`

/**
 * A pull is several connections, so it can straddle a switch: DTR's stand-in restarts its registry to become read-only (502), and
 * the registry after the balancer's switch does not take the login for the one before (unauthorized).
 */
const STRADDLING_PULL = /^pull failed at \S+, second try worked: .*(502 Bad Gateway|unauthorized)/

interface Pushed {
  readonly tag: string
  readonly digest: string
  /** How often the push was refused before. */
  readonly tries: number
}

describe.skipIf(reason !== undefined)('from DTR to the open registry on real hosts', () => {
  let lab: Lab
  stopAtFirstFailure()
  let directory: string
  const pushed: Pushed[] = []
  /** The words of the last `next:`. */
  let advised = ''

  beforeAll(async () => {
    await labDown()
    lab = await labUp({ hosts: ['m1', 'd1', ...young, 'w1', 'lb1'] })
    directory = mkdtempSync(join(tmpdir(), 'runbook-lab-'))
    writePlaybook(lab, directory, { managers: ['m1'], workers: ['w1'], replicas: ['d1'] })
    await writeOpen()
  })
  afterAll(async () => {
    await labDown()
    rmSync(directory, { recursive: true, force: true })
  })

  /** registry-ha.yml with two members and a certificate for both names. */
  async function writeOpen(): Promise<void> {
    mkdirSync(join(directory, 'open'))
    const at = join(directory, 'open')
    const names = `subjectAltName=DNS:${openName},DNS:${registryName}`
    await must(
      [
        ...[
          'openssl',
          'req',
          '-x509',
          '-newkey',
          'rsa:2048',
          '-nodes',
          '-days',
          '30',
          '-subj',
          `/CN=${openName}`,
        ],
        ...['-addext', names, '-keyout', 'key.pem', '-out', 'cert.pem'],
      ],
      { cwd: at },
    )
    writeFileSync(join(at, 'secret'), hardSecrets[0], { mode: 0o600 })
    const hosts = { r1: 'd2', r2: 'd3' }
    const playbook = fillExample('registry-ha.yml', valuesFor(lab, { hosts, without: ['r3', 'lb1', 'lb2'] }))
    // DTR's balancer leads clients here, and they keep their login.
    for (const host of ['r3', 'lb1', 'lb2']) playbook.deleteIn(['hosts', host])
    playbook.delete('loadBalancer')
    const edits = {
      'registry.hosts': Object.keys(hosts),
      'registry.externalUrl': `https://${openName}`,
      'registry.secret': 'file:secret',
      'registry.users': { admin: `env:${passwordVariable}` },
      'registry.certificates': { ca: 'cert.pem', cert: 'cert.pem', key: 'file:key.pem' },
      accept: [{ code: 'RB0611', reason: "DTR's balancer leads clients here" }],
    }
    for (const [path, value] of Object.entries(edits))
      playbook.setIn(path.split('.'), playbook.createNode(value))
    // In a folder of its own: files and secrets are relative to their playbook.
    writeFileSync(join(at, 'open.yml'), String(playbook))
  }

  const done = async (...words: string[]): Promise<string> => {
    const began = Date.now()
    const end = await runbook(directory, words)
    console.info(`runbook ${words.join(' ')}: ${((Date.now() - began) / 1000).toFixed(0)} s`)
    expect(end.code, `${end.err.slice(-3000)}\n${end.out.slice(-3000)}`).toBe(0)
    expect(end.out + end.err).not.toContain(adminPassword)
    advised = /^next: runbook (.*)$/m.exec(end.err)?.[1] ?? advised
    return end.out
  }
  /** Lets a client push and pull during `work`. No request may fail, except one straddling pull for each switch. */
  const meanwhile = async (switches: number, work: () => Promise<unknown>): Promise<void> => {
    const from = pushed.length === 0 ? 0 : Math.max(...pushed.map(({ tag }) => Number(tag)))
    const script = `set -- ${String(from)}\n${CLIENT}`
    const lines = await whileClientRuns(lab.host('w1'), script, '/tmp/end', work)
    const fine = lines.filter(line => line.startsWith('ok '))
    for (const line of fine) {
      const [, tag = '', digest = '', tries = ''] = line.split(' ')
      pushed.push({ tag, digest, tries: Number(tries) })
    }
    const failed = lines.filter(line => !line.startsWith('ok '))
    console.info(
      `meanwhile ${String(fine.length)} images pushed and pulled, failed requests: ${String(failed.length)}`,
    )
    for (const line of failed) console.info(`  ${line}`)
    const refused = pushed
      .filter(({ tries }) => tries > 0)
      .map(({ tag, tries }) => `${tag} (${String(tries)} times)`)
    console.info(`  pushes refused for a while: ${refused.join(', ') || 'none'}`)
    expect(fine.length).toBeGreaterThan(3)
    expect(failed.filter(line => !STRADDLING_PULL.test(line))).toEqual([])
    expect(failed.length).toBeLessThanOrEqual(switches)
  }
  /** Every image that was ever pushed comes through the balancer, by tag and by digest. */
  const nothingIsLost = async (where: string): Promise<void> => {
    const list = pushed.map(({ tag, digest }) => `${tag} ${digest}`).join('\n')
    const observed = await lab.host('w1').exec(
      `export DOCKER_CONFIG=/tmp/client
while read -r tag digest; do
  said=$(docker manifest inspect --verbose "${registryName}/admin/app:$tag" 2>&1) || { echo "lost $tag: $said"; continue; }
  case $said in *"$digest"*) ;; *) echo "other $tag" ;; esac
done; last=$digest
for digest in ${pushed
        .slice(-5)
        .map(one => one.digest)
        .join(
          ' ',
        )}; do docker pull -q "${registryName}/admin/app@$digest" >/dev/null || echo "cannot be pulled: $digest"; done`,
      { input: Buffer.from(`${list}\n`), timeoutMs: 600_000 },
    )
    expect(observed.code, observed.err).toBe(0)
    console.info(
      `${where}: digests compared ${String(pushed.length)}, lost images ${String(observed.out.trim() === '' ? 0 : observed.out.trim().split('\n').length)}`,
    )
    expect(observed.out.trim()).toBe('')
  }

  test('DTR and the open registry stand side by side', async () => {
    await done('apply', 'lab.yml', '--yes')
    await done('apply', 'open/open.yml', '--yes')
    for (const name of ['app', 'pinned'])
      await get(
        lab,
        `https://${registryName}/api/v0/repositories/admin`,
        `-u 'admin:${adminPassword}' -d '{"name":"${name}"}'`,
      )
  })

  let pinned = ''
  test('an image that only a service names by its digest', async () => {
    const made = await lab.host('w1').exec(`export DOCKER_CONFIG=/tmp/client
echo '${adminPassword}' | docker login -u admin --password-stdin ${registryName} >/dev/null || exit 1
for content in old new; do
  mkdir -p /tmp/one && echo $content >/tmp/one/file
  tar -C /tmp/one -cf - file | docker import - ${registryName}/admin/pinned:1 >/dev/null
  docker push ${registryName}/admin/pinned:1 | sed -n 's/.*digest: \\(sha256:[0-9a-f]*\\).*/\\1/p'
done`)
    expect(made.code, made.err).toBe(0)
    const [old = '', now = ''] = made.out.trim().split('\n')
    expect(old).toMatch(/^sha256:/)
    expect(now).not.toBe(old)
    pinned = old
    const service = await lab
      .host('m1')
      .exec(
        `docker service create --detach --no-resolve-image --replicas 0 --name pinned ${registryName}/admin/pinned:1@${old} true`,
      )
    expect(service.code, service.err).toBe(0)
  })

  test('images are copied while a client pushes, and once more for the rest', async () => {
    await meanwhile(0, async () => {
      const first = await done('migrate', 'copy', 'lab.yml', '--to', 'open/open.yml', '--yes')
      console.info(first)
      expect(first).toContain('not migrated:')
      const again = JSON.parse(
        await done('migrate', 'copy', 'lab.yml', '--to', 'open/open.yml', '--yes', '--json'),
      ) as {
        readonly images: number
        readonly same: number
        readonly compared: number
        readonly failed: readonly unknown[]
      }
      expect(again.failed).toEqual([])
      expect(again.compared).toBe(again.images)
      expect(again.same).toBeGreaterThan(0)
    })
  })

  test('clients go over while they push, and no image is lost', async () => {
    expect(advised).toMatch(/^migrate cutover /)
    await meanwhile(2, async () => {
      console.info(await done(...advised.split(' '), '--yes'))
    })
    const config = await lab.host('lb1').exec('cat /etc/haproxy/haproxy.cfg')
    expect(config.out).toContain(`server r1 ${lab.host('d2').address}:5000`)
    await nothingIsLost('in the open registry')
    const whole = await lab
      .host('w1')
      .exec(`DOCKER_CONFIG=/tmp/client docker pull -q ${registryName}/admin/pinned@${pinned}`)
    expect(whole.code, whole.err).toBe(0)
  })

  test('DTR takes pushes again, and nobody leads the clients back by mistake', async () => {
    const settings = await get(
      lab,
      `https://${lab.host('d1').address}/api/v0/meta/settings`,
      `-u 'admin:${adminPassword}'`,
    )
    expect(settings.body).toContain('"readOnlyRegistry":false')
    const refused = await runbook(directory, ['apply', 'lab.yml', '--yes'])
    expect(refused.code, refused.out).toBe(12)
    expect(refused.out + refused.err).toContain('RB1061')
    const again = await runbook(directory, ['migrate', 'copy', 'lab.yml', '--to', 'open/open.yml', '--yes'])
    expect(again.code, again.out).toBe(12)
    expect(again.out + again.err).toContain('RB1062')
  })

  test('clients go back, with what was pushed since', async () => {
    await meanwhile(1, async () => {
      console.info(await done('migrate', 'back', 'lab.yml', '--to', 'open/open.yml', '--yes'))
    })
    await nothingIsLost('back in DTR')
    expect(await done('apply', 'lab.yml', '--yes')).toMatch(/\b0 changes\b/)
    expect(await done('apply', 'open/open.yml', '--yes')).toMatch(/\b0 changes\b/)
  })
})
