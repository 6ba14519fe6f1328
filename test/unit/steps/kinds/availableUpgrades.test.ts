import { expect, it } from 'vitest'
import { upgradesFact } from '../../../../src/steps/kinds/availableUpgrades.ts'
import { runWithStubs } from '../stubs.ts'

function list(stubs: Record<string, string>) {
  const probe = { exec: upgradesFact.probe(undefined), timeoutSeconds: 9 }
  return upgradesFact.parse(runWithStubs([probe], { mkdir: '', ...stubs }), undefined)
}

/** In the form of apt 2.6. The mirror's addresses do not tell which source has the security fixes. */
const SOURCES = `Package files:
 100 /var/lib/dpkg/status
     release a=now
 500 http://mirror/a ./ Packages
     release o=Ubuntu,a=noble-security
 500 http://mirror/b ./ Packages
     release o=Ubuntu,a=noble-updates
Pinned packages:`
const describePackage = (name: string, candidate: string, newer: string): string => `${name}:
  Installed: 1.0
  Candidate: ${candidate}
  Version table:
${newer}
 *** 1.0 500
        500 http://mirror/a ./ Packages
        100 /var/lib/dpkg/status`
const FIX = '     1.1 500\n        500 http://mirror/a ./ Packages'
const UPDATE = '     1.10 500\n        500 http://mirror/b ./ Packages'

it('finds the fixes of apt that a later update hides, or that it does not offer', () => {
  const packages = [
    describePackage('hidden', '1.10', `${UPDATE}\n${FIX}`),
    describePackage('plain', '1.10', UPDATE),
    describePackage('held', '1.1', FIX),
    describePackage('pinned', '1.0', FIX),
  ]
  const updates = ['hidden', 'plain'].map(name => `Inst ${name} [1.0] (1.10 Ubuntu:noble-updates [all])`)
  expect(
    list({
      'apt-get': `echo '${updates.join('\n')}'`,
      'apt-cache': `case $2 in -*) echo '${SOURCES}' ;; *) echo '${packages.join('\n')}' ;; esac`,
      'dpkg-query': 'echo hidden plain held pinned',
    }),
  ).toMatchObject({
    packages: [
      { name: 'hidden', security: true },
      { name: 'plain', security: false },
    ],
    withheld: ['held', 'pinned'],
  })
})

it('tells which source fails, without its password', () => {
  const output = 'W: old key\nE: Failed to fetch https://ann:secret@vendor/x  404'
  expect(list({ 'apt-cache': '', 'apt-get': `echo '${output}' >&2; exit 100` })).toEqual({
    error: 'E: Failed to fetch https://ann:(hidden)@vendor/x 404',
  })
})

it('gives dnf 5 its options after the command, and finds hidden and excluded fixes', () => {
  const dnf = `case $* in
*--security*check-update*) exit 2 ;;
*--security*) printf 'openssl.x86_64 3-2 updates\\nkernel.x86_64 6-2 updates\\n' ;;
*) echo 'openssl.x86_64 3-5 updates' ;;
esac
exit 100`
  expect(list({ dnf, rpm: 'echo 3-1' })).toEqual({
    packages: [{ name: 'openssl.x86_64', from: '3-1', to: '3-5', security: true }],
    withheld: ['kernel.x86_64'],
  })
})

it('notices that zypper shows only its own fix', () => {
  const zypper = `case $* in
*list-updates*) echo 'v | local | libzypp | 1-1 | 2-1 | noarch' ;;
*patch*) echo '<solvable type="package" name="libzypp"/>'; exit 103 ;;
esac`
  expect(list({ zypper })).toMatchObject({ packages: [{ security: true }], partial: true })
})

/** The messages of these tests are those of dnf 4.14, zypper 1.14 and apt 2.6. */
const dnfError = (name: string) =>
  `echo "Error: Failed to download metadata for repo '${name}': Cannot download" >&2`

it('names the sources that the host lets dnf skip, and lists the upgrades of the others', () => {
  const dnf = `case $* in
*'*.skip_if_unavailable=0'*) ${dnfError('dvd')}; exit 1 ;;
-q*) ;;
*) ${dnfError('dvd')}; ${dnfError('vendor')} ;;
esac
echo 'bash.x86_64 5.1-9.el9 base'; exit 100`
  expect(list({ dnf, rpm: '' })).toMatchObject({
    packages: [{ name: 'bash.x86_64' }],
    skipped: ['dvd', 'vendor'],
  })
})

it('fails if dnf cannot read a source that it may not skip', () => {
  expect(list({ dnf: `${dnfError('base')}; exit 1`, rpm: '' })).toEqual({
    error: expect.stringContaining("repo 'base'") as string,
  })
})

it('names a source that zypper skips, and fails if it can read none', () => {
  const zypper = (summary: string) => `case $* in
*refresh*) echo "Skipping repository 'dvd' because of the above error." >&2; echo '${summary}' >&2; exit 4 ;;
*list-updates*) echo 'v | local | bash | 1-1 | 2-1 | noarch' ;;
esac
exit 106`
  expect(
    list({ zypper: zypper('Some of the repositories have not been refreshed because of an error.') }),
  ).toMatchObject({
    packages: [{ name: 'bash.noarch' }],
    skipped: ['dvd'],
  })
  expect(list({ zypper: zypper('Could not refresh the repositories because of errors.') })).toHaveProperty(
    'error',
  )
})

it('names a source that apt cannot reach, and fails if it can reach none', () => {
  const stubs = (indexes: string) => ({
    'apt-get': `case $* in
update*=any*) echo 'E: Failed to fetch http://vendor/apt/dists/stable/InRelease  Could not connect' >&2; exit 100 ;;
indextargets*) echo '${indexes}' ;;
esac`,
    'apt-cache': '',
    'dpkg-query': '',
  })
  expect(list(stubs('Identifier: Packages'))).toEqual({
    packages: [],
    skipped: ['http://vendor/apt/dists/stable'],
  })
  expect(list(stubs(''))).toHaveProperty('error')
})
