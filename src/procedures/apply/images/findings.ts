import { findOutdatedEngineHosts } from '../../../diagnosis/outdatedEngines.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import { formatBytes } from '../../../plan/size.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { engineQuery } from '../../../products/docker/engineState.ts'
import { findBundledArchive, BUNDLE_HELP, findBundleProblem } from '../../../products/images/bundled.ts'
import { BUNDLED_RESTIC } from '../../../products/restic/facts.ts'
import { freeDataMb } from '../os/findings.ts'
import { listNeededReleases } from './wanted.ts'

/** Reports archives missing from the offline bundle, and hosts without enough disk space for the images. */
export function checkBundleAgainstHosts(topology: Topology, facts: Facts): readonly Finding[] {
  if (!topology.bundle) return []
  const releases = listNeededReleases(topology, facts)
  const archiveProblems = new Set(releases.flatMap(release => findBundleProblem(topology, release) ?? []))
  const bundleProblems = [...archiveProblems, ...describeBrokenPackagesIfInstallingEngine(topology, facts)]
  const diskFindings = [...new Set(releases.map(({ host }) => host))].flatMap(host => {
    const archives = releases
      .filter(release => release.host === host)
      .flatMap(release => findBundledArchive(topology, release) ?? [])
    const unpackedTotal = archives.reduce((sum, archive) => sum + archive.unpackedBytes, 0)
    const largestLoad = Math.max(0, ...archives.map(archive => archive.bytes + archive.unpackedBytes))
    const neededBytes = unpackedTotal + largestLoad
    const freeBytes = (freeDataMb(facts, host) ?? Infinity) * 1024 * 1024
    if (freeBytes >= neededBytes) return []
    const message = `${host} has ${formatBytes(freeBytes)} free under /var, and its images take ${formatBytes(neededBytes)} while they are loaded`
    const help = `free disk space on ${host}: \`docker system df\` shows the usage`
    return [createFinding('RB0232', ['hosts', host], message, help, host)]
  })
  return [
    ...bundleProblems.map(message => createFinding('RB0231', ['bundle'], message, BUNDLE_HELP)),
    ...diskFindings,
  ]
}

function describeBrokenPackagesIfInstallingEngine(topology: Topology, facts: Facts): readonly string[] {
  const { bundle, docker } = topology
  const willInstallEngine =
    docker.install !== undefined &&
    (findOutdatedEngineHosts(topology, facts).length > 0 ||
      docker.hosts.some(host => lookUpAnswer(engineQuery(topology, host), facts) === null))
  if (!bundle || !willInstallEngine) return []
  // The bundle may also list the engines of other playbooks.
  const engines = [docker.version, ...(docker.through ?? []).map(hop => hop.version), BUNDLED_RESTIC]
  return bundle.packages
    .filter(({ engine, wrong }) => engines.includes(engine) && wrong !== undefined)
    .map(({ file, wrong }) => `${file} ${wrong}`)
}
