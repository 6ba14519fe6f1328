import { expect, it } from 'vitest'
import { parseFlags, findUnknownFlag } from '../../../../src/simulated/dtr/flags.ts'

const verbs = {
  I: 'install',
  J: 'join',
  C: 'reconfigure',
  M: 'remove',
  D: 'destroy',
  B: 'backup',
  T: 'restore',
  U: 'upgrade',
  E: 'emergency-repair',
} as const

/** The manual's flags in one table: flag, the commands that take it, and those that take it from MSR 2.8 on. Flags in capitals have no value. */
const table = `
DEBUG IJCMDBTUE
HELP-EXTENDED IJCMDBTUE
ucp-url IJCMDBTUE
ucp-username IJCMDBTUE
ucp-password IJCMDBTUE
ucp-ca IJCMDBTUE
UCP-INSECURE-TLS IJCMDBTUE
ucp-node IJT
existing-replica-id JCMBUE
replica-id IJTMD
replica-ids M
replica-http-port IJCT
replica-https-port IJCT
replica-rethinkdb-cache-mb IJCT
SKIP-NETWORK-TEST J
UNSAFE-JOIN J
overlay-subnet IE
dtr-external-url ICT
dtr-ca ICT
dtr-cert ICT
dtr-key ICT
client-cert-auth-ca IC T
ENABLE-CLIENT-CERT-AUTH IC
ENABLE-PPROF ICT
http-proxy ICT
https-proxy ICT
no-proxy ICT
log-host ICT
log-protocol ICT
log-level ICT
dtr-storage-volume ICT
nfs-storage-url ICT
nfs-options IC
ASYNC-NFS IC T
DTR-USE-DEFAULT-STORAGE T
STORAGE-MIGRATED C
OFFLINE-BACKUP B
PRUNE E
YES E
NOCOLOR - IJCMDBTUE
FORCE - M
max-wait - U
`

it.each(
  table
    .trim()
    .split('\n')
    .map(line => line.split(' ')),
)('the simulator takes --%s where the manuals do', (name = '', always = '', later = '') => {
  const flag = `--${name.toLowerCase()}`
  // A switch takes nothing from the word behind it.
  const words = name === name.toLowerCase() ? [flag, 'x', '--debug'] : [flag, '--debug']
  const flags = parseFlags(words)
  expect([...flags.keys()].sort()).toEqual([...new Set([flag, '--debug'])].sort())
  for (const [letter, verb] of Object.entries(verbs)) {
    const takes = (version: string): boolean => findUnknownFlag(verb, version, flags) === undefined
    expect([verb, takes('2.7.6'), takes('2.9.10')]).toEqual([
      verb,
      always.includes(letter),
      `${always}${later}`.includes(letter),
    ])
  }
})

it('takes from a version on what came with it', () => {
  const takes = (verb: string, flag: string, version: string): boolean =>
    findUnknownFlag(verb, version, parseFlags([flag])) === undefined
  expect(['2.6.3', '2.6.4'].map(one => takes('reconfigure', '--storage-migrated', one))).toEqual([
    false,
    true,
  ])
  expect(['2.8.2', '2.9.0'].map(one => takes('install', '--custom-ca-cert-bundle=x', one))).toEqual([
    false,
    true,
  ])
  expect(['2.6.15', '2.7.6'].map(one => takes('upgrade', '--no-image-check', one))).toEqual([true, false])
})
