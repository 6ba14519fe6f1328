import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding } from '../../plan/finding.ts'
import { formatBytes } from '../../plan/size.ts'
import type { Topology } from '../../playbook/topology.ts'
import { applyAcceptances } from '../accept.ts'
import { askEngine } from '../docker/preflight.ts'
import { findOutdatedEngineHosts } from '../docker/upgrade.ts'
import { freeDataMb } from '../os/preflight.ts'
import { findBundledArchive, BUNDLE_HELP, findBundleProblem } from './bundled.ts'
import { imageFindingPages } from './pages.ts'
import { listNeededReleases } from './wanted.ts'

const createFinding = createFindingFactory(imageFindingPages)

/** Reports archives missing from the offline bundle, and hosts without enough disk space for the images. */
export function checkBundleAgainstHosts(topology: Topology, facts: Facts): readonly Finding[] {
  if (!topology.bundle) return []
  const wanted = listNeededReleases(topology, facts)
  const wrong = new Set(wanted.flatMap(needed => findBundleProblem(topology, needed) ?? []))
  return applyAcceptances(topology, imageFindingPages, [
    ...[...wrong, ...listBrokenBundlePackages(topology, facts)].map(message =>
      createFinding('RB0231', ['bundle'], message, BUNDLE_HELP),
    ),
    ...[...new Set(wanted.map(({ host }) => host))].flatMap(host => {
      const archives = wanted.flatMap(needed =>
        needed.host === host ? (findBundledArchive(topology, needed) ?? []) : [],
      )
      const unpackedTotal = archives.reduce((sum, archive) => sum + archive.unpackedBytes, 0)
      const needed =
        unpackedTotal + Math.max(0, ...archives.map(archive => archive.bytes + archive.unpackedBytes))
      const freeMb = freeDataMb(facts, host)
      if (freeMb === undefined || freeMb * 1024 * 1024 >= needed) return []
      const free = formatBytes(freeMb * 1024 * 1024)
      return [
        {
          ...createFinding(
            'RB0232',
            ['hosts', host],
            `${host} has ${free} free under /var, and its images take ${formatBytes(needed)} while they are loaded`,
            `make room on ${host}: \`docker system df\` says what fills it`,
          ),
          host,
        },
      ]
    }),
  ])
}

/** Lists the damaged or missing packages in the bundle, if an engine install or upgrade needs them. */
function listBrokenBundlePackages(topology: Topology, facts: Facts): readonly string[] {
  const { bundle, docker } = topology
  const willInstallEngine =
    docker.install !== undefined &&
    (findOutdatedEngineHosts(topology, facts).length > 0 ||
      docker.hosts.some(host => lookUpAnswer(askEngine(topology, host), facts) === null))
  if (!bundle || !willInstallEngine) return []
  return bundle.packages.flatMap(({ file, wrong }) => (wrong === undefined ? [] : [`${file} ${wrong}`]))
}
