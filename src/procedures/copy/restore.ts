import { emptyProduct } from '../../compile/idle.ts'
import type { Context, Product } from '../../compile/product.ts'
import { lockableHosts } from '../../compile/usedHosts.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { installByFamilyOp } from '../../os/packages.ts'
import { scriptOp } from '../../os/scriptCall.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Facts } from '../../plan/fact.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listAllowedAddresses, listBarredAddresses, toBareAddress } from '../../products/copy/addresses.ts'
import { cutOffScript, probeScript } from '../../products/copy/scripts.ts'
import { getRegistryName } from '../../products/stacks/images.ts'
import { observeStacks } from '../apply/stacks/observation.ts'
import { productsForRestore } from '../restore/products.ts'
import type { RestoreSource } from '../restore/steps.ts'
import { checkHostsAreApart, listCopyQueries, readCopyHost } from './findings.ts'
import { acceptance } from '../catalog/acceptance.ts'
import type { BackupSet } from '../../products/backupSets/backupSet.ts'
import { backup } from '../catalog/backup.ts'

/** An environment that gets only a part keeps its connections, unless its playbook calls it a copy. */
export const isCutOff = ({ copy }: Topology, { only }: RestoreSource): boolean => !only || copy !== undefined

/** True if the set has no images, and the copy no storage that could hold them already. */
export const lacksImages = ({ storage }: Topology, { images }: BackupSet): boolean =>
  images?.kind !== 'copy' && storage.kind === 'local'

/** Returns the products that restore another cluster's set: the guards and the cut-off, and then those of any restore. */
export function productsForCopy(source: RestoreSource): readonly Product[] {
  const cutOff: Product = {
    ...emptyProduct,
    name: 'copy',
    wanted: () => true,
    listPlanningQueries: listCopyQueries,
    findings: (topology, facts) => [
      ...checkHostsAreApart(topology, facts, source.only ? 'part' : 'whole'),
      ...(isCutOff(topology, source) ? warnOfBarredRegistries(topology, facts) : []),
    ],
    planners: {
      converge(context) {
        if (!isCutOff(context.topology, source)) return []
        return lockableHosts(context.topology).map(host => buildCutOffStep(context, host))
      },
    },
  }
  return [cutOff, ...productsForRestore(source).map(product => adaptToCopy(product, source))]
}

function adaptToCopy(product: Product, source: RestoreSource): Product {
  // A restored DTR that gets no other storage may go on naming the original's bucket, and so takes no push.
  if (product.name === acceptance.name)
    return { ...product, wanted: topology => product.wanted(topology) && !lacksImages(topology, source.set) }
  // Advice on making backups is for the original.
  if (product.name === backup.name)
    return {
      ...product,
      rules: topology => product.rules(topology).filter(({ severity }) => severity === 'error'),
    }
  return product
}

function buildCutOffStep({ topology, facts, after }: Context, host: HostName): Step {
  const { name = '', addresses = [] } = topology.original ?? {}
  const lists = [
    addresses.map(({ address }) => address),
    listBarredAddresses(topology),
    listAllowedAddresses(topology).map(({ address }) => address),
    (topology.copy?.downloadsFrom ?? []).map(toBareAddress),
  ]
  const install = installByFamilyOp({ debian: ['iptables'], redHat: ['iptables'], suse: ['iptables'] }, 600)
  return {
    ...stepDefaults,
    id: `restore.cutOff@${host}`,
    kind: 'restore.cutOff',
    title: `Cut ${host} off from ${name}, and prove it by a probe`,
    section: 'Cut-off',
    host,
    needs: after,
    run: [
      ...(readCopyHost(topology, facts, host)?.lacks.length ? [install] : []),
      scriptOp(
        cutOffScript,
        'runbook-copy-cut-off',
        [topology.name, ...lists.map(list => list.join(' '))],
        300,
      ),
      scriptOp(probeScript, 'runbook-copy-probe', [], 120),
    ],
    goal: [],
    withinSeconds: 0,
    risk: 'interrupts',
    interrupts: [`the connections of containers to all but ${topology.name} and copy.mayReach`],
    takes: { p50Seconds: 4, p90Seconds: 30 },
  }
}

export function warnOfBarredRegistries(topology: Topology, facts: Facts): readonly Finding[] {
  const services = observeStacks(topology, facts).flatMap(stack => stack.services)
  const registries = services.map(({ image }) => toBareAddress(getRegistryName(image)))
  const barred = listBarredAddresses(topology).filter(address => registries.includes(address))
  return barred.map(address =>
    createFinding(
      'RB0946',
      ['stacks'],
      `the stacks cannot pull from ${address}`,
      `list it under 'copy.downloadsFrom'`,
    ),
  )
}
