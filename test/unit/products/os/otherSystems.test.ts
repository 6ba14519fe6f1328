import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { FREE_MB } from '../../../../src/os/diskSpace.ts'
import { machineFact, machineQuery, packageFact, pinnedPackageCheck } from '../../../../src/os/facts.ts'
import { matchesSubset } from '../../../../src/plan/check.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import { readPlaybook } from '../../../../src/playbook/read.ts'
import { checkOperatingSystems } from '../../../../src/procedures/apply/os/findings.ts'
import { findHintForErrorOutput } from '../../../../src/products/errorHints.ts'
import { upgradesFact } from '../../../../src/steps/kinds/availableUpgrades.ts'
import { runWithStubs } from '../../steps/stubs.ts'

const run = (argv: readonly string[], stubs: Record<string, string>) =>
  runWithStubs([{ exec: { argv }, timeoutSeconds: 9 }], stubs)

it.each([
  ['2.3-4.el9', true],
  ['2.3', true],
  ['1:2.3', true],
  ['1:2.3-4.el9', true],
  ['2:2.3', false],
  ['2.3-5.el9', false],
  ['2', false],
])('the rpm 1:2.3-4.el9 is the version %s: %s', (version, holds) => {
  const { args, is } = pinnedPackageCheck('h1', 'tool', version)
  const exit = { code: 0, stdout: 'ii |2.3-4.el9|1\n', stderr: '' }
  expect(matchesSubset(is, packageFact.parse(exit, args))).toBe(holds)
})

it('prints free megabytes in digits, and fails if df does', () => {
  const free = (df: string) => run(['sh', '-c', `${FREE_MB}\nfree_mb /`], { df })
  expect(free(`printf 'Filesystem\\nefs 9 9 9007199254739968\\n'`).stdout).toBe('8796093022207\n')
  expect(free('exit 1').code).toBe(1)
})

it('gives df no option -m, which that of uutils lacks', () => {
  const found = spawnSync('grep', ['-rnE', String.raw`\bdf -[A-Za-z]*m\b`, 'src'], { encoding: 'utf8' })
  expect(found).toMatchObject({ status: 1, stdout: '' })
})

function checkMachine(stdout: string, more: string): readonly string[] {
  const text = `runbook: 1\nname: a\nhosts: { m1: 198.51.100.11 }\ndocker: { version: '26.1' }\nswarm: { managers: [m1] }\n${more}`
  const { topology } = readPlaybook(text, 'site.yml', () => 'missing')
  const answer = machineFact.parse({ code: 0, stdout, stderr: '' }, undefined)
  if (!topology || !answer) throw new Error('no playbook, or no answer')
  const findings = checkOperatingSystems(topology, new Map([[factKey(machineQuery('m1')), answer]]))
  return findings.filter(({ code }) => code.startsWith('RB141')).map(({ message }) => message)
}

it('warns of a host without tar, if the playbook has backups', () => {
  const { stdout } = runWithStubs([{ exec: machineFact.probe(undefined), timeoutSeconds: 9 }], { find: '' })
  expect(checkMachine(stdout, '')).toEqual([])
  expect(
    checkMachine(stdout, 'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }'),
  ).toEqual(['m1 has no GNU tar, so a backup or restore fails there'])
})

it('warns of a confined curl', () => {
  expect(checkMachine('hostname=m1\ncpus=1\nmemoryKb=1\ncurlConfined=yes\nend=1\n', '')).toEqual([
    expect.stringContaining('AppArmor'),
  ])
})

it('notices that Amazon Linux is locked to its release', () => {
  const argv = upgradesFact.probe(undefined).argv.map(String)
  const asAmazon = argv.map(word => word.replace('. /etc/os-release', 'ID=amzn VERSION_ID=2023'))
  expect(upgradesFact.parse(run(asAmazon, { dnf: '' }), undefined)).toEqual({ packages: [], locked: true })
})

it('names the package that the engine needs on RHEL 10', () => {
  const line = 'iptables failed: Extension addrtype revision 0 not supported, missing kernel module?'
  expect(findHintForErrorOutput([line])).toContain('kernel-modules-extra')
})

it.each(['docker.io', 'docker-ce-cli', 'docker-cli', 'moby-engine', 'containerd.io'])(
  "the library's unattended-upgrades leaves %s alone",
  name => {
    const [, list = ''] =
      /except: \[(.*)\]/.exec(readFileSync('playbooks/library/unattended-upgrades.steps.yml', 'utf8')) ?? []
    expect(name).toMatch(new RegExp(`^(${list.replaceAll(', ', '|')})`))
  },
)
