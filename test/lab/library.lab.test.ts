import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { changeArchive, offerFromDebian } from './archive.ts'
import { type Lab, labDown, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { rootFileSystem } from './root.ts'
import { placeExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const PACKAGES =
  'nginx prometheus-node-exporter postgresql cron unattended-upgrades ufw firewalld nftables gnupg git'

/** The examples of `playbooks/library`, and the kinds of steps that need a real firewall or package manager. */
describe.skipIf(reason !== undefined)('the library on real hosts', () => {
  let lab: Lab
  /** The example that was placed last. */
  let site: Site
  const sites: Site[] = []
  beforeAll(async () => {
    await labDown()
    lab = await labUp({ hosts: ['w1', 'w2', 'lb1'], release: 'bookworm', images: false })
    await offerFromDebian(
      lab.hosts,
      await rootFileSystem(lab.layout, 'bookworm', () => undefined),
      PACKAGES.split(' '),
    )
  })
  afterAll(async () => {
    await labDown()
    for (const each of sites) each.discard()
  })

  const on = (host: string, line: string): Promise<string> => lab.host(host).must(line)
  const addressOf = (host: string): string => lab.host(host).address
  const place = async (name: string, hosts: Readonly<Record<string, string>> = {}): Promise<void> => {
    site = await placeExample(lab, `library/examples/${name}.yml`, { hosts })
    sites.push(site)
  }
  const applyTwice = async (...more: string[]): Promise<void> => {
    const apply = async (): Promise<string> =>
      (await site.done('apply', site.file, '--yes', ...more)).match(/\b\d+ changes?\b/g)?.at(-1) ?? ''
    const counts = [await apply(), await apply()]
    console.info(`${site.file}: ${counts.join(', then ')}`)
    expect(counts).toEqual([expect.stringMatching(/^[1-9]/), '0 changes'])
  }
  const isReachable = async (from: string, host: string, port: number): Promise<boolean> =>
    (await lab.host(from).exec(`socat -u /dev/null TCP:${addressOf(host)}:${port},connect-timeout=2`))
      .code === 0

  test('sites: nginx serves a folder, and passes requests on to the node exporter', async () => {
    await place('sites')
    // Hosts of the lab come with nginx.
    await on('w1', "apt-get purge -qy 'nginx*' 'libnginx*'")
    expect(await site.done('plan', site.file)).toContain('also installs nginx-common')
    await applyTwice()
    const get = (domain: string, path: string): Promise<string> =>
      on('w2', `curl -sf -H 'Host: ${domain}' http://${addressOf('w1')}${path}`)
    expect(await get('www.example.com', '/')).toBe('This is w1.')
    expect(await get('metrics.example.com', '/metrics')).toContain('node_load1')
  })

  test('database: the owner logs in, the dump has the database, and a new password is applied', async () => {
    await place('database', { db1: 'w2' })
    for (const password of [`it's "one" \\ $x`, 'second']) {
      site.env['SHOP_PASSWORD'] = password
      await applyTwice()
    }
    await on('w2', "PGPASSWORD=second psql -h localhost -U shop -c 'CREATE TABLE orders (id int)' shop")
    await on(
      'w2',
      "runuser -u postgres -- $(awk '/postgres/ && !/^#/ { print $NF }' /etc/cron.d/*postgresql-dump)",
    )
    expect(await on('w2', 'zcat /var/backups/postgresql/all-*.sql.gz')).toContain(
      'CREATE TABLE public.orders',
    )
  })

  test('upgrades: updates and a reboot in turn, and apt has the settings', async () => {
    await changeArchive(
      lab.host('w2'),
      `dpkg-deb -R /var/lib/lab/archive/docker-registry_*.deb /tmp/package
sed -i 's/^Version: .*/&+lab1/' /tmp/package/DEBIAN/control
dpkg-deb -Znone -b /tmp/package update.deb >/dev/null && touch /run/reboot-required`,
    )
    const bootId = (): Promise<string> => on('w2', 'cat /proc/sys/kernel/random/boot_id')
    const before = await bootId()
    // Debian ships these timers enabled; the lab masks them.
    for (const host of ['w1', 'w2'])
      await on(host, 'systemctl unmask apt-daily.timer apt-daily-upgrade.timer')
    await place('upgrades')
    await applyTwice()
    expect(await bootId()).not.toBe(before)
    expect(await on('w2', "dpkg-query -W -f '${Version}' docker-registry")).toMatch(/\+lab1$/)
    expect(await on('w1', 'apt-config dump')).toContain('Unattended-Upgrade::Package-Blacklist:: "docker-ce"')
  })

  test('release: the next release reaches both hosts, and no request fails', async () => {
    const [r1 = '', r2 = ''] = (
      await on(
        'lb1',
        `mkdir -p /srv/releases /tmp/app && cd /tmp/app && busybox httpd -p 8000 -h /srv/releases &&
        for release in r1 r2; do echo $release >index.html && tar -czf - . | tee /srv/releases/$release.tar.gz | sha256sum | cut -c 1-64; done`,
      )
    ).split('\n')
    await place('release')
    site.set('vars.archives', `http://${addressOf('lb1')}:8000`)
    await applyTwice('--set', `sha256=${r1}`)
    await on(
      'lb1',
      `setsid timeout 600 sh -c 'until [ -e /root/stop ]; do curl -sf -m 5 localhost || echo failed; sleep 0.1; done' </dev/null >/root/answers 2>&1 &`,
    )
    await applyTwice('--set', 'release=r2', '--set', `sha256=${r2}`)
    const answers = await on('lb1', 'touch /root/stop; sleep 1; sort /root/answers | uniq -c | xargs')
    console.info(answers)
    expect(answers).toMatch(/^\d+ r1 \d+ r2$/)
  })

  test('offboarding: session, account, sudo rule and key go, and the home folder stays', async () => {
    const key = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIB1aGDGYl5l0gvYmLzDNbYkBJsbGH1OVQpJBa9JTz+kw'
    await on(
      'w1',
      `useradd -m eve && echo 'eve ALL=(ALL) ALL' >/etc/sudoers.d/eve && echo 'no-pty ${key} laptop' >>/root/.ssh/authorized_keys &&
      systemd-run -q --uid=eve sleep 600`,
    )
    await place('offboarding')
    await applyTwice()
    const left =
      'getent passwd eve; ls /etc/sudoers.d | grep eve; grep laptop /root/.ssh/authorized_keys; pgrep -fx "sleep 600"'
    expect(await on('w1', `${left}; stat -c %U:%a /home/eve`)).toBe('root:700')
  })

  test('hardening: passwords are refused, and only the named ports are reachable', async () => {
    expect(await isReachable('w2', 'w1', 9100)).toBe(true)
    await place('hardening')
    await applyTwice()
    expect(await on('w1', '/usr/sbin/sshd -T')).toContain('passwordauthentication no')
    expect(await on('w1', 'grep ^PASS_MAX_DAYS /etc/login.defs')).toMatch(/\s365$/)
    expect([await isReachable('w2', 'w1', 80), await isReachable('w2', 'w1', 9100)]).toEqual([true, false])
  })

  /** Replaces the steps of an example that has the one host. */
  const placeSteps = async (host: string, ...steps: readonly object[]): Promise<void> => {
    await place('hardening', { w1: host })
    site.set(
      'steps',
      steps.map((step, i) => ({ name: `Step ${i + 1}`, ...step })),
    )
  }

  const NFTABLES =
    'flush ruleset\ntable inet filter {\n chain input {\n  type filter hook input priority 0; policy drop;\n  ct state established accept\n  tcp dport 22 accept\n }\n}'
  test.each([
    ['ufw', 'w1', 'w2', 'lb1', 'ufw reload'],
    ['firewalld', 'w2', 'w1', 'lb1', 'firewall-cmd --reload'],
    ['nftables', 'lb1', 'w1', 'w2', 'systemctl restart nftables'],
  ])(
    'firewall: %s admits one address, keeps the rule, and rolls it back',
    async (backend, host, friend, stranger, reload) => {
      await on(host, `apt-get install -qy --no-install-recommends ${backend} && busybox httpd -p 7001`)
      if (backend === 'nftables')
        await on(host, `printf '${NFTABLES}' >/etc/nftables.conf && systemctl restart nftables`)
      else {
        await on(host, backend === 'ufw' ? 'ufw disable' : 'systemctl disable --now firewalld')
        await placeSteps(host, { firewall: { ports: [22, 7100], enable: true } })
        await applyTwice()
      }
      const reach = (): Promise<readonly boolean[]> =>
        Promise.all([friend, stranger].map(from => isReachable(from, host, 7001)))
      const rule = { ports: ['7000-7002', '7001/udp'], from: addressOf(friend) }
      await placeSteps(host, { firewall: rule })
      await site.done('apply', site.file, '--yes')
      expect(await reach()).toEqual([true, false])
      await site.done('rollback', '--yes')
      expect(await reach()).toEqual([false, false])
      await applyTwice()
      await on(host, reload)
      expect(await reach()).toEqual([true, false])
      await placeSteps(host, { firewall: { ...rule, state: 'absent' } })
      await applyTwice()
      await on(host, reload)
      expect(await reach()).toEqual([false, false])
    },
  )

  const ROLLBACK_CASES = {
    ufw: {
      host: 'w1',
      prepare: `ufw --force reset && ufw limit 22/tcp && ufw allow 7201/tcp comment 'the web' && ufw deny log 7202/tcp && ufw reject 7200:7209/tcp && ufw --force enable`,
      list: 'ufw status numbered',
      onlySsh: 'ufw allow 22/tcp',
    },
    firewalld: {
      host: 'w2',
      prepare: `rm -f /etc/firewalld/zones/* && systemctl restart firewalld && firewall-cmd --permanent --remove-service=ssh && firewall-cmd --permanent --add-rich-rule='rule service name=ssh accept limit value=30/m' && firewall-cmd --permanent --add-port=7211/tcp && firewall-cmd --reload && firewall-cmd --add-port=7201/tcp && firewall-cmd --permanent --add-port=7202/tcp`,
      list: 'for scope in "" --permanent; do firewall-cmd $scope --list-all | xargs -n 1 | sort; done',
      onlySsh: `firewall-cmd --add-port=22/tcp && firewall-cmd --remove-rich-rule='rule service name=ssh accept limit value=30/m'`,
    },
    nftables: {
      host: 'lb1',
      prepare: `printf '${NFTABLES.replace('22 accept', '22 limit rate 30/minute accept')}\n' >/etc/nftables.conf && systemctl restart nftables`,
      list: 'nft list ruleset | grep -v counter; cat /etc/nftables.conf',
      onlySsh: `nft 'flush chain inet filter input; add rule inet filter input ct state established accept; add rule inet filter input tcp dport 22 accept comment "runbook 22/tcp"'`,
    },
  }
  test.each(Object.entries(ROLLBACK_CASES))(
    'firewall: %s keeps a rate limit and a way in for SSH, and a rollback restores its rules',
    async (backend, { host, prepare, list, onlySsh }) => {
      await on(host, `apt-get install -qy --no-install-recommends ${backend} && ${prepare}`)
      const before = await on(host, list)
      const countSshRules = (rules: string): number => rules.match(/\b22\b/g)?.length ?? 0
      const opening = { ports: [22, 7201, 7202, '7210-7219'] }
      for (const firewall of [
        opening,
        ...(backend === 'nftables' ? [] : [{ ports: [7201], state: 'absent' }]),
      ]) {
        await on(host, backend === 'ufw' ? 'ufw reload' : 'true')
        await placeSteps(host, { firewall })
        await site.done('apply', site.file, '--yes')
        const after = await on(host, list)
        expect(after).not.toBe(before)
        expect(countSshRules(after)).toBe(countSshRules(before))
        await site.done('rollback', '--yes')
        expect(await on(host, list)).toBe(before)
      }
      await on(host, onlySsh)
      await placeSteps(host, { firewall: { ports: [22], state: 'absent' } })
      await expect(site.done('apply', site.file, '--yes')).rejects.toThrow(
        /only its rule for 22\/tcp lets SSH in/,
      )
    },
  )

  test('git: a branch is planned before git is installed, and later plans name both commits', async () => {
    const commit = `git -c user.name=a -c user.email=a -C /srv/origin commit -qm change --allow-empty && git -C /srv/origin rev-parse --short=12 HEAD`
    const first = await on(
      'w2',
      `apt-get install -qy --no-install-recommends git >/dev/null && git init -qb main /srv/origin && ${commit}`,
    )
    await on('w2', 'apt-get purge -qy git')
    await placeSteps(
      'w2',
      { package: { names: ['git'] } },
      { git: { url: '/srv/origin', branch: 'main', path: '/srv/code' } },
    )
    await applyTwice()
    const second = await on('w2', commit)
    expect(await site.done('plan', site.file)).toContain(`from commit ${first} to ${second}`)
  })

  test('packageSource: apt trusts a source by a binary key from a URL or from a file', async () => {
    const sha256 = await on(
      'w2',
      `apt-get install -qy --no-install-recommends gnupg >/dev/null && mkdir -p /srv/signed && cd /srv/signed && : >Packages &&
      printf 'Date: %s\\nSHA256:\\n %s 0 Packages\\n' "$(date -Ru)" "$(sha256sum <Packages | cut -c 1-64)" >Release &&
      gpg -q --batch --passphrase '' --quick-generate-key lab ed25519 && gpg --clearsign -o InRelease Release &&
      gpg --export >key.gpg && busybox httpd -p 8001 && sha256sum <key.gpg | cut -c 1-64`,
    )
    const source = { url: 'http://localhost:8001', suites: ['./'] }
    await placeSteps('w2', { packageSource: { ...source, name: 'signed' } })
    expect((await site.run(['apply', site.file, '--yes'])).code).toBe(15)
    site.set('steps.0.packageSource', {
      ...source,
      name: 'signed',
      keyUrl: `${source.url}/key.gpg`,
      keySha256: sha256,
    })
    await applyTwice()
    writeFileSync(join(site.directory, 'key.gpg'), await on('w2', 'base64 /srv/signed/key.gpg'), 'base64')
    site.set('steps.0.packageSource', { ...source, name: 'signed', key: 'key.gpg' })
    await applyTwice()
  })
})
