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
  const said = 'W: old key\nE: Failed to fetch https://ann:secret@vendor/x  404'
  expect(list({ 'apt-cache': '', 'apt-get': `echo '${said}' >&2; exit 100` })).toEqual({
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

it('fails if dnf cannot read a source that the host lets it skip', () => {
  const dnf = `case $* in *'*.skip_if_unavailable=0'*) echo 'Error: Failed to download metadata' >&2; exit 1 ;; esac`
  expect(list({ dnf, rpm: '' })).toEqual({ error: 'Error: Failed to download metadata' })
})
