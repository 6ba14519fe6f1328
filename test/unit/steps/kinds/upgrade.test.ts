import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import { showValue } from '../../../../src/plan/show.ts'
import type { Command } from '../../../../src/plan/step.ts'
import type { PackageSpec } from '../../../../src/playbook/steps.ts'
import { checkStepsAgainstFacts } from '../../../../src/procedures/customSteps/rules.ts'
import { upgradesFact } from '../../../../src/steps/kinds/availableUpgrades.ts'
import { listUpgradeQueries, versionsFact } from '../../../../src/steps/kinds/upgrade.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { runReal } from '../real.ts'
import { runWithStubs } from '../stubs.ts'
import { made, seen, createSetup, step, topologyOf, wrong } from '../toy.ts'

const packages = (more: Partial<PackageSpec>): PackageSpec => ({
  kind: 'package',
  names: [],
  state: 'present',
  ...more,
})

/** As apt 2.6 says it on Debian 12. */
const INST = `Inst bash [5.2.15-2+b8] (5.2.15-2+b13 Debian:12.15/oldstable [amd64])
Inst bsdutils [1:2.38.1-5+deb12u3] (1:2.38.1-5+deb12u4 Debian-Security:12/oldstable-security [amd64])
Inst linux-image-6.1.0-40-amd64 (6.1.153-1 Debian-Security:12/oldstable-security [amd64])
Inst docker-ce [5:19.03.9] (5:20.10.24 Docker:x [amd64])
`

describe('packages in newer versions', () => {
  let root = ''
  beforeAll(async () => {
    await loadStepTools()
    root = mkdtempSync(join(tmpdir(), 'upgrade-'))
    mkdirSync(`${root}/bin`)
    const programs = {
      'apt-get': `case " $* " in
*' -s '*' upgrade '*) cat ${root}/inst ;;
*' -s '*) for one; do :; done; echo 'Remv systemd-timesyncd [252]'; cat ${root}/also 2>/dev/null ;;
*) echo "$*" >>${root}/said ;;
esac`,
      'apt-mark': `case $1 in showauto) echo bsdutils ;; *) echo "mark $*" >>${root}/said ;; esac`,
      'dpkg-query': `case "$*" in *' systemd-timesyncd'*) echo 'installed systemd-timesyncd' ;; *) printf 'bash\\nbsdutils\\n' ;; esac`,
    }
    for (const [program, text] of Object.entries(programs)) {
      writeFileSync(`${root}/bin/${program}`, `#!/bin/sh\n${text}\n`)
      chmodSync(`${root}/bin/${program}`, 0o755)
    }
    writeFileSync(`${root}/inst`, INST)
  })
  afterAll(() => rmSync(root, { recursive: true }))

  const run = ({ argv }: Command) =>
    runReal({ argv: ['env', `PATH=${root}/bin:${process.env['PATH'] ?? ''}`, ...argv.map(showValue)] })
  const known = () => {
    const answer = upgradesFact.parse(run(upgradesFact.probe(undefined)), undefined)
    return new Map([...seen, [factKey({ fact: 'step.upgrades', host: 'm1' }), answer ?? null]])
  }
  const recordCommands = (spec: PackageSpec): readonly string[] => {
    writeFileSync(`${root}/said`, '')
    for (const op of made(spec, {}, known()).run) {
      const { code, stderr } = 'exec' in op ? run(op.exec) : { code: 0, stderr: '' }
      if (code !== 0) return [stderr.trim()]
    }
    return readFileSync(`${root}/said`, 'utf8')
      .split('\n')
      .flatMap(line => /(?<=--no-remove |--no-install-recommends )(?:install .*)|^mark .*/.exec(line) ?? [])
  }

  it('are named with both versions, and exactly those are installed', () => {
    const { run: ops, goal } = made(packages({ upgrade: 'all' }), {}, known())
    const words = ops.flatMap(op => ('exec' in op ? op.exec.argv.slice(4) : []))
    expect(words).toEqual([
      'bash=5.2.15-2+b13 instead of 5.2.15-2+b8',
      'bsdutils=1:2.38.1-5+deb12u4 instead of 1:2.38.1-5+deb12u3',
      'linux-image-6.1.0-40-amd64=6.1.153-1 (new)',
    ])
    expect(goal).toMatchObject([{ fact: 'step.versions', is: { missing: [] } }])
    expect(recordCommands(packages({ upgrade: 'all' }))).toEqual([
      'install bash=5.2.15-2+b13 bsdutils=1:2.38.1-5+deb12u4 linux-image-6.1.0-40-amd64=6.1.153-1',
      'mark -q auto bsdutils',
      'mark -q auto linux-image-6.1.0-40-amd64',
    ])
  })

  it('may be those with a security fix, or some by name', () => {
    expect(recordCommands(packages({ upgrade: 'security' }))[0]).toMatch(
      /^install bsdutils=\S+ linux-image\S+$/,
    )
    expect(recordCommands(packages({ names: ['bash'], state: 'latest' }))).toContain(
      'install bash=5.2.15-2+b13',
    )
  })

  it('take the place of others, and of none that is not named', () => {
    const chrony = packages({ names: ['chrony', 'tzdata'], replaces: ['systemd-timesyncd'] })
    expect(made(chrony).goal.at(-1)).toMatchObject({ args: { name: 'systemd-timesyncd' }, is: null })
    expect(recordCommands(chrony)).toEqual(['install chrony tzdata systemd-timesyncd-'])
    writeFileSync(`${root}/also`, 'Remv docker-ee:amd64 [19.03]\n')
    expect(recordCommands(chrony)).toEqual([
      expect.stringContaining('docker-ee would have to be removed too'),
    ])
  })

  it('are read from yum, which wraps long rows and exits with 100', () => {
    const yum = `cat <<'END'

bash.x86_64                  4.2.46-35.el7_9        updates
NetworkManager-config-server.noarch
                             1:1.18.8-2.el7_9       updates
java-11-openjdk-headless.x86_64
                             1:11.0.23.0.9-2.el7_9.centos.1
                                                    updates
Security: kernel-3.10.0-1160.el7.x86_64 is the currently running version
Obsoleting Packages
grub2.x86_64                 1:2.02-0.87.el7        updates
END
exit 100`
    const probe = { exec: upgradesFact.probe(undefined), timeoutSeconds: 9 }
    expect(upgradesFact.parse(runWithStubs([probe], { yum, rpm: 'echo 1-1' }), undefined)).toMatchObject({
      packages: [
        { name: 'NetworkManager-config-server.noarch', to: '1:1.18.8-2.el7_9' },
        { name: 'bash.x86_64', to: '4.2.46-35.el7_9' },
        { name: 'java-11-openjdk-headless.x86_64', to: '1:11.0.23.0.9-2.el7_9.centos.1' },
      ],
    })
  })

  it('are told apart from what could not be read', () => {
    const args = { packages: ['a=1:2', 'b=3'] }
    expect(versionsFact.parse({ code: 0, stdout: 'a=2\nb=4\nend\n', stderr: '' }, args)).toEqual({
      missing: ['b=3'],
    })
    expect(versionsFact.parse({ code: 0, stdout: 'a=2\n', stderr: '' }, args)).toBeUndefined()
    expect(upgradesFact.parse({ code: 100, stdout: '', stderr: '' }, undefined)).toBeUndefined()
    expect(upgradesFact.parse({ code: 0, stdout: 'end\n', stderr: '' }, undefined)).toEqual({ packages: [] })
  })

  it('are refused where it cannot be meant', () => {
    expect(wrong(packages({}))).toMatchObject([expect.stringContaining('the step lists no packages')])
    expect(wrong(packages({ names: ['a'], upgrade: 'all' }))).toMatchObject([
      expect.stringContaining('stands alone'),
    ])
    expect(wrong(packages({ names: ['a'], state: 'absent', replaces: ['b'] }))).toMatchObject([
      expect.stringContaining('package.replaces.0'),
    ])
  })

  it('are asked for where the step is in a group, too', () => {
    const one = step(packages({ upgrade: 'all' }))
    const group = { ...one, name: 'Patch', actions: [], steps: [one] }
    expect(listUpgradeQueries(topologyOf([group]))).toEqual([{ fact: 'step.upgrades', host: 'm1' }])
  })

  it('come once on a pretended host, which is asked once after that', async () => {
    const setup = createSetup(topologyOf([step(packages({ upgrade: 'all' }))]))
    getOsState(setup.simulation, 'm1').packages['chrony'] = '1.0'
    expect((await setup.apply()).how).toEqual({ 'step.package@m1:try-it': 'changed' })
    const before = setup.probes.length
    expect((await setup.apply()).how).toEqual({ 'step.package@m1:try-it': 'already' })
    expect(setup.probes.length - before).toBe(1)
  })

  it('are found for packages whose keys come from an item', async () => {
    const items = [{ names: ['bash'], state: 'latest' }, { names: ['curl'] }]
    const whole = [{ kind: 'package' as const, keys: '${{ item }}' }]
    const spec = { name: 'Tools ${{ item.names[0] }}', hosts: ['m1'], forEach: items, actions: [], whole }
    const topology = topologyOf([spec])
    const setup = createSetup(topology)
    const os = getOsState(setup.simulation, 'm1')
    os.packages['bash'] = '5.1'
    os.archive['bash'] = { version: '5.2' }
    const { plan, facts } = await setup.plan()
    expect(checkStepsAgainstFacts(topology, facts).map(({ code, message }) => `${code} ${message}`)).toEqual(
      [],
    )
    expect(plan.steps.map(({ goal }) => goal.map(({ fact }) => fact))).toEqual([
      ['os.package', 'step.versions'],
      ['os.package'],
    ])
    await setup.apply()
    expect(os.packages['bash']).toBe('5.2')
  })
})
