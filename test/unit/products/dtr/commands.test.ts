import { describe, expect, it } from 'vitest'
import {
  dtrVendorCommands,
  buildInstallCommand,
  buildJoinCommand,
  parseMaxWaitSeconds,
  buildEmergencyRepairCommand,
  buildUpgradeCommand,
} from '../../../../src/products/dtr/commands.ts'
import { asDtrTopology } from '../../../../src/products/dtr/queries.ts'
import { showCommand, showValue } from '../../../../src/plan/show.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { publicStorageSettings } from '../../../../src/products/dtr/storageLocation.ts'
import { example } from './onSimulator.ts'

function run(topology: Topology) {
  const wanted = asDtrTopology(topology)
  const [first, second] = wanted?.dtr.replicas ?? []
  if (!wanted || !first || !second) throw new Error('no registry of two')
  return { run: { ...wanted, manager: wanted.ucp.managers[0] ?? '' }, first, second }
}
const words = (argv: readonly Parameters<typeof showValue>[0][]) => argv.slice(3).map(showValue).join(' ')

describe('the bootstrapper’s command lines', () => {
  const made = run(example('dtr-ha'))

  it('install on the first replica’s own host, by a manager’s own address, storage as flags', () => {
    expect(words(buildInstallCommand(made.run, made.first).argv)).toBe(
      `runbook-dtr-install ${made.first.id} docker run --rm -e UCP_USERNAME -e UCP_PASSWORD docker/dtr:2.7.6 install --ucp-url https://198.51.100.11 ` +
        `--ucp-ca fact://ucp.ca@m1/pem --ucp-node fact://os.machine@d1/hostname --replica-id ${made.first.id} --dtr-external-url https://dtr.example.com ` +
        `--replica-http-port 80 --replica-https-port 443 --nfs-storage-url nfs://198.51.100.40/export/dtr`,
    )
  })

  it('join through a healthy member with an id we know beforehand', () => {
    expect(words(buildJoinCommand(made.run, made.second, made.first).argv)).toBe(
      `runbook-dtr-join ${made.second.id} docker run --rm -e UCP_USERNAME -e UCP_PASSWORD docker/dtr:2.7.6 join --ucp-url https://198.51.100.11 ` +
        `--ucp-ca fact://ucp.ca@m1/pem --ucp-node fact://os.machine@d2/hostname --replica-id ${made.second.id} --existing-replica-id ${made.first.id} ` +
        `--replica-http-port 80 --replica-https-port 443`,
    )
  })

  it('gives further flags to the command that knows them, and each replica its own', () => {
    const extraFlags = ['--skip-network-test', '--replica-rethinkdb-cache-mb=4000', '--log-level=debug']
    const given = { ...made.run, dtr: { ...made.run.dtr, extraFlags } }
    expect(buildInstallCommand(given, made.first).argv.slice(-2)).toEqual(extraFlags.slice(1))
    expect(buildJoinCommand(given, made.second, made.first).argv.slice(-3)).toEqual([
      '443',
      ...extraFlags.slice(0, 2),
    ])
  })

  it('tells an upgrade how long a large database may take to start, from the version on that knows the flag', () => {
    const at = (version: string) => {
      const dtr = { ...made.run.dtr, version, extraFlags: ['--log-level=debug', '--max-wait=1h30m'] }
      return { ...made.run, dtr }
    }
    expect(buildUpgradeCommand(at('2.8.2'), made.first).argv.slice(-2)).toEqual([
      made.first.id,
      '--max-wait=1h30m',
    ])
    expect(buildUpgradeCommand(at('2.7.9'), made.first).argv.at(-1)).toBe(made.first.id)
    expect(buildInstallCommand(at('2.8.2'), made.first).argv.at(-1)).toBe('--log-level=debug')
    expect([parseMaxWaitSeconds(at('2.8.2').dtr), parseMaxWaitSeconds(at('2.7.9').dtr)]).toEqual([5400, 0])
  })

  it('tells a repair which overlay the registry was given', () => {
    const dtr = { ...made.run.dtr, extraFlags: ['--log-level=debug', '--overlay-subnet=10.2.0.0/24'] }
    const command = buildEmergencyRepairCommand({ ...made.run, dtr }, made.first)
    expect(command.argv.slice(-2)).toEqual(['--yes', '--overlay-subnet=10.2.0.0/24'])
  })

  it('passes secrets by environment only, and never asks for a terminal', () => {
    const key = { secret: 'file:files/dtr-key.pem' }
    const pem = { file: 'files/ca.pem', sha256: 'a'.repeat(64) }
    const dtr = { ...made.run.dtr, certificates: { ca: pem, cert: pem, key } }
    const command = buildInstallCommand({ ...made.run, dtr }, made.first)
    expect(JSON.stringify(command.argv)).not.toContain('secret')
    expect(command.env).toMatchObject({
      UCP_PASSWORD: made.run.ucp.adminPassword,
      DTR_KEY: key,
      MSR_KEY: key,
    })
    expect(command.argv).toContain('DTR_KEY')
    expect(command.argv).not.toContain('-t')
    expect(showCommand(command)).toContain('--dtr-cert file://files/ca.pem')
  })

  it('names every command with its source and versions', () => {
    for (const one of dtrVendorCommands) {
      expect(one.source).toMatch(/^(docker\/docs|joeabbey\/diver)[ ,]|^(several )?public .*scripts$/)
      expect(one.versions).not.toBe('')
    }
    expect(new Set(dtrVendorCommands.map(one => one.name)).size).toBe(dtrVendorCommands.length)
  })
})

describe('storage as the settings tell it', () => {
  it('has no secrets, for every kind of storage', () => {
    for (const name of ['dtr-ha', 'dtr-5-s3', 'multi-site', 'minimal', 'msr-2.9-mke-3']) {
      const { storage } = example(name)
      expect(publicStorageSettings(storage)['kind']).toBe(storage.kind)
      expect(JSON.stringify(publicStorageSettings(storage))).not.toContain('secret')
    }
  })
})
