import type { StepPlanner } from '../../../compile/product.ts'
import { diagnoseHost } from '../../../diagnosis/hosts.ts'
import { findOutdatedEngineHosts } from '../../../diagnosis/outdatedEngines.ts'
import { stepDefaults, execOp, NO_UNDO } from '../../../os/steps.ts'
import type { Facts } from '../../../plan/fact.ts'
import { formatBytes } from '../../../plan/size.ts'
import type { HostName, Step, StepId } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { engineQuery } from '../../../products/docker/engineState.ts'
import { findBundledArchive } from '../../../products/images/bundled.ts'
import { buildListImagesCommand } from '../../../products/images/commands.ts'
import { queryReleaseImages } from '../../../products/images/facts.ts'
import { productDisplayNames } from '../../../products/images/release.ts'
import { loadScript, pullScript } from '../../../products/images/scripts.ts'
import { planInterleavedUpgrade } from '../../upgrade/interleaved.ts'
import { listNeededReleases, type NeededRelease } from './wanted.ts'

const SECTION = 'Images'

/** Fetches images after the engine is installed. Each host waits only for its own engine. */
export const fetchImagesAfterEngines: StepPlanner = ({ topology, facts, after }) => {
  const prefetchHosts = listHostsToFetchImagesBeforeUpgrade(topology, facts)
  const earlierSteps = new Set(after)
  const needsOf = (host: HostName): readonly StepId[] => {
    const engineStepId = `docker.engine@${host}`
    return earlierSteps.has(engineStepId) ? [engineStepId] : after
  }
  return buildImageFetchSteps(topology, facts, needsOf, host => !prefetchHosts.includes(host))
}

/** Fetches images on hosts with a running engine, before any engine is stopped for an upgrade. */
export const fetchImagesBeforeEngines: StepPlanner = ({ topology, facts, after }) => {
  const prefetchHosts = listHostsToFetchImagesBeforeUpgrade(topology, facts)
  const isPrefetchHost = (host: HostName): boolean => prefetchHosts.includes(host)
  const steps = buildImageFetchSteps(topology, facts, () => after, isPrefetchHost)
  const [first] = steps
  // Add one step that waits for all image downloads, so that each Docker upgrade needs only a single dependency.
  return first === undefined || steps.length === 1
    ? steps
    : [...steps, buildWaitForImagesStep(first.host, steps)]
}

function buildWaitForImagesStep(host: HostName, steps: readonly Step[]): Step {
  const dependencyIds = new Set(steps.flatMap(step => step.needs))
  return {
    ...stepDefaults,
    id: `images.ready@${host}`,
    kind: 'images.ready',
    title: 'all images',
    section: SECTION,
    host,
    needs: steps.map(({ id }) => id).filter(id => !dependencyIds.has(id)),
    goal: [],
    run: [],
    withinSeconds: 0,
    takes: { p50Seconds: 0, p90Seconds: 0 },
    barrier: true,
  }
}

function listHostsToFetchImagesBeforeUpgrade(topology: Topology, facts: Facts): readonly HostName[] {
  const isUpgradePlanned =
    planInterleavedUpgrade(topology, facts) || findOutdatedEngineHosts(topology, facts).length > 0
  const isEngineRunning = (host: HostName) => diagnoseHost(facts, host).engine === 'running'
  return isUpgradePlanned ? topology.docker.hosts.filter(isEngineRunning) : []
}

/** Returns one step per host and UCP or DTR version to fetch its images. Skips versions that the offline bundle lacks. */
function buildImageFetchSteps(
  topology: Topology,
  facts: Facts,
  getDependencies: (host: HostName) => readonly StepId[],
  includesHost: (host: HostName) => boolean,
): readonly Step[] {
  const neededReleases = listNeededReleases(topology, facts).filter(({ host }) => includesHost(host))
  // Group the steps by release, so that the plan can show each release as one entry.
  const images = [...new Set(neededReleases.map(({ image }) => image))]
  return images
    .flatMap(image => neededReleases.filter(needed => needed.image === image))
    .flatMap(release => {
      const needs = getDependencies(release.host)
      return topology.bundle
        ? (buildLoadStep(topology, release, needs) ?? [])
        : buildPullStep(topology, release, needs)
    })
}

function buildImageStepDefaults(
  topology: Topology,
  { host, image }: NeededRelease,
  needs: readonly StepId[],
) {
  return {
    ...stepDefaults,
    section: SECTION,
    host,
    needs,
    requires: [{ ...engineQuery(topology, host), is: { running: true } }],
    goal: [{ ...queryReleaseImages(host, image), is: { complete: true } }],
    withinSeconds: 5,
    // A rollback keeps the images: they are harmless, and the next attempt needs them.
    undo: NO_UNDO,
  }
}

function buildPullStep(topology: Topology, release: NeededRelease, needs: readonly StepId[]): Step {
  const { host, image, mirror, product, version } = release
  const pullArgv = ['sh', '-c', pullScript, 'runbook-images-pull', image, mirror ?? '']
  const from = mirror === undefined ? '' : ` from ${mirror}`
  return {
    ...buildImageStepDefaults(topology, release, needs),
    id: `images.pull@${host}:${product}-${version}`,
    kind: 'images.pull',
    title: `Pull the images of ${productDisplayNames[product]} ${version}${from} on ${host}`,
    run: [execOp([...pullArgv, ...buildListImagesCommand(release, topology.ucp)], 3600)],
    takes: { p50Seconds: 40, p90Seconds: 420 },
  }
}

/** Folder on the host for uploaded image archives. File names include the checksum, so that an interrupted upload can resume. */
const ARCHIVE_FOLDER = '/var/lib/runbook/archives'
/** Slowest upload speed that is tolerated. The timeout for uploading an image archive is computed from it. */
const MIN_BYTES_PER_SECOND = 500_000
/** Timeout for `docker load`. It is generous because a busy disk was seen to take minutes for 60 MB. */
const LOAD_TIMEOUT_SECONDS = 3600

function buildLoadStep(
  topology: Topology,
  release: NeededRelease,
  needs: readonly StepId[],
): Step | undefined {
  const archive = findBundledArchive(topology, release)
  if (!archive) return undefined
  const { host, image, product, version } = release
  const { bytes, file, sha256, unpackedBytes } = archive
  const to = `${ARCHIVE_FOLDER}/${product}-${version}-${sha256.slice(0, 16)}`
  const loadArgv = ['sh', '-c', loadScript, 'runbook-images-load', image, to, sha256, archive.image]
  return {
    ...buildImageStepDefaults(topology, release, needs),
    id: `images.load@${host}:${product}-${version}`,
    kind: 'images.load',
    title: `Load the images of ${productDisplayNames[product]} ${version} (${formatBytes(bytes)}) on ${host}`,
    run: [
      {
        ...{ send: file, sha256, bytes, to, mode: '0600', continues: true },
        timeoutSeconds: 60 + Math.ceil(bytes / MIN_BYTES_PER_SECOND),
      },
      execOp([...loadArgv, ...buildListImagesCommand(release, topology.ucp)], LOAD_TIMEOUT_SECONDS),
    ],
    takes: {
      p50Seconds: 5 + Math.ceil(bytes / 50_000_000 + unpackedBytes / 50_000_000),
      p90Seconds: 30 + Math.ceil(bytes / 5_000_000 + unpackedBytes / 20_000_000),
    },
  }
}
