import { answerTo, type Facts } from '../../plan/fact.ts'
import { finder } from '../../plan/finder.ts'
import type { Finding } from '../../plan/finding.ts'
import { sizeText } from '../../plan/size.ts'
import type { Topology } from '../../playbook/topology.ts'
import { settle } from '../accept.ts'
import { askEngine } from '../docker/preflight.ts'
import { outdated } from '../docker/upgrade.ts'
import { freeDataMb } from '../os/preflight.ts'
import { archiveOf, HELP, lacking } from './bundled.ts'
import { pages } from './pages.ts'
import { wantedReleases } from './wanted.ts'

const find = finder(pages)

/** Reports archives missing from the offline bundle, and hosts without enough disk space for the images. */
export function findings(topology: Topology, facts: Facts): readonly Finding[] {
  if (!topology.bundle) return []
  const wanted = wantedReleases(topology, facts)
  const wrong = new Set(wanted.flatMap(needed => lacking(topology, needed) ?? []))
  return settle(topology, pages, [
    ...[...wrong, ...brokenPackages(topology, facts)].map(message =>
      find('RB0231', ['bundle'], message, HELP),
    ),
    ...[...new Set(wanted.map(({ host }) => host))].flatMap(host => {
      const archives = wanted.flatMap(needed =>
        needed.host === host ? (archiveOf(topology, needed) ?? []) : [],
      )
      const unpackedTotal = archives.reduce((sum, archive) => sum + archive.unpackedBytes, 0)
      const needed =
        unpackedTotal + Math.max(0, ...archives.map(archive => archive.bytes + archive.unpackedBytes))
      const freeMb = freeDataMb(facts, host)
      if (freeMb === undefined || freeMb * 1024 * 1024 >= needed) return []
      const free = sizeText(freeMb * 1024 * 1024)
      return [
        {
          ...find(
            'RB0232',
            ['hosts', host],
            `${host} has ${free} free under /var, and its images take ${sizeText(needed)} while they are loaded`,
            `make room on ${host}: \`docker system df\` says what fills it`,
          ),
          host,
        },
      ]
    }),
  ])
}

/** Lists the damaged or missing packages in the bundle, if an engine install or upgrade needs them. */
function brokenPackages(topology: Topology, facts: Facts): readonly string[] {
  const { bundle, docker } = topology
  const isNeeded =
    docker.install !== undefined &&
    (outdated(topology, facts).length > 0 ||
      docker.hosts.some(host => answerTo(askEngine(topology, host), facts) === null))
  if (!bundle || !isNeeded) return []
  return bundle.packages.flatMap(({ file, wrong }) => (wrong === undefined ? [] : [`${file} ${wrong}`]))
}
