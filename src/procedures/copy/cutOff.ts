import type { Context } from '../../compile/product.ts'
import { installByFamilyOp } from '../../os/packages.ts'
import { scriptOp } from '../../os/scriptCall.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { HostName, Op, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listAllowedAddresses, listBarredAddresses, toBareAddress } from '../../products/copy/addresses.ts'
import { cutOffScript, END_CUT_OFF, probeScript } from '../../products/copy/scripts.ts'
import { readCopyHost } from './findings.ts'

/**
 * Builds the command that keeps a host in a copied cluster from reaching the original cluster.
 * The copy's object store stays reachable, even if the original uses the same server. Set `barsObjectStores` to block it too.
 */
export function buildCutOffOp(topology: Topology, { barsObjectStores = false } = {}): Op {
  const allowed = listAllowedAddresses(topology).filter(one => !(barsObjectStores && one.isObjectStore))
  const usesObjectStore = allowed.some(({ isObjectStore }) => isObjectStore)
  const ofOriginal = (topology.original?.addresses ?? []).filter(
    one => !(usesObjectStore && one.isObjectStore),
  )
  const lists = [
    ofOriginal.map(({ address }) => address),
    listBarredAddresses(topology),
    allowed.map(({ address }) => address),
    (topology.copy?.downloadsFrom ?? []).map(toBareAddress),
  ]
  return scriptOp(
    cutOffScript,
    'runbook-copy-cut-off',
    [topology.name, ...lists.map(list => list.join(' '))],
    300,
  )
}

export function buildCutOffStep({ topology, facts, after }: Context, host: HostName): Step {
  const install = installByFamilyOp({ debian: ['iptables'], redHat: ['iptables'], suse: ['iptables'] }, 600)
  return {
    ...stepDefaults,
    id: `restore.cutOff@${host}`,
    kind: 'restore.cutOff',
    title: `Cut ${host} off from ${topology.original?.name}, and test the isolation`,
    notes: [`the isolation lasts until you run \`${END_CUT_OFF}\` on the host`],
    section: 'Cut-off',
    host,
    needs: after,
    run: [
      ...(readCopyHost(topology, facts, host)?.lacks.length ? [install] : []),
      buildCutOffOp(topology),
      scriptOp(probeScript, 'runbook-copy-probe', [], 120),
    ],
    goal: [],
    withinSeconds: 0,
    risk: 'interrupts',
    interrupts: [`containers' connections to anything except ${topology.name} and copy.mayReach`],
    takes: { p50Seconds: 4, p90Seconds: 30 },
  }
}
