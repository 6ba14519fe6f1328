import { emptyProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { osFacts } from '../../os/facts.ts'
import { listSealQueries } from '../../os/fileSeal.ts'
import { listenerFact } from '../../os/listener.ts'
import { listCutOffQueries } from '../../products/copy/facts.ts'
import { firewallFact } from '../../products/firewall/fact.ts'
import { zonesFact } from '../../products/firewall/zones.ts'
import { cgroupsFact } from '../apply/os/cgroups.ts'
import { listOsPreflightQueries, checkOperatingSystems } from '../apply/os/findings.ts'
import { listDrillFaultQueries } from '../faults/facts.ts'
import { packagingFact } from '../apply/os/packaging.ts'
import { reportReplacedMachines } from '../apply/os/replaced.ts'
import { servedCertificateFact } from '../../os/certificate.ts'
import { folderRoomFact, largestFoldersFact } from '../../products/docker/dataRoot.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listServedCertificates, listRenewalQueries } from '../status/certificates.ts'
import { listWatchedFolders } from '../status/disks.ts'

const listStatusQueries = (topology: Topology) => [
  ...[...listServedCertificates(topology), ...listWatchedFolders(topology)].map(({ query }) => query),
  ...listRenewalQueries(topology),
  ...listCutOffQueries(topology),
  ...listDrillFaultQueries(topology),
]

/** Operating system facts that all products use: machine, files, services and packages. Plans no steps. */
export const os: Product = {
  ...emptyProduct,
  name: 'os',
  wanted: () => true,
  facts: [
    ...osFacts,
    listenerFact,
    cgroupsFact,
    packagingFact,
    firewallFact,
    zonesFact,
    servedCertificateFact,
    folderRoomFact,
    largestFoldersFact,
  ],
  listStatusQueries,
  listExpectedStatusQueries: listStatusQueries,
  listPlanningQueries: listOsPreflightQueries,
  listQueriesAboutSteps: listSealQueries,
  findings: (topology, facts) => [
    ...checkOperatingSystems(topology, facts),
    ...reportReplacedMachines(topology, facts),
  ],
}
