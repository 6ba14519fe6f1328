// Checks Compose files against the version of the Docker CLI. The CLI interprets these files, not the engine.
import { findOutdatedEngineHosts } from '../../../diagnosis/outdatedEngines.ts'
import { createFinding, type Finding } from '../../../findings/finding.ts'
import { type Facts, lookUpAnswer } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import { compareVersions } from '../../../plan/version.ts'
import type { StackSpec } from '../../../playbook/stacks.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { assumeClient, clientQuery } from '../../../products/docker/client.ts'
import { toClientNumber } from '../../../products/stacks/compose/readStack.ts'
import { findValidStack, internSpecVariant, readComposeFiles } from '../../../products/stacks/declared.ts'

/**
 * Returns the version that the manager's Docker CLI will have when the stacks are deployed, or undefined if unknown.
 * If the plan upgrades Docker Engine first, the CLI will be at least as new as the engine.
 */
function findCliVersionAtDeployTime(topology: Topology, facts: Facts, manager: HostName): string | undefined {
  const installedVersion = lookUpAnswer(clientQuery(manager), facts)?.version
  const versionOfWantedEngine = assumeClient(topology.docker)
  const isReplacedByEngineUpgrade =
    installedVersion &&
    findOutdatedEngineHosts(topology, facts).includes(manager) &&
    compareVersions(installedVersion, versionOfWantedEngine) < 0
  return isReplacedByEngineUpgrade ? versionOfWantedEngine : installedVersion
}

function withDockerCliVersion(topology: Topology, spec: StackSpec, cliVersion: string): StackSpec {
  // Parsing a large file takes a second, so reuse the first result if it was parsed for the right CLI version.
  const isAlreadyReadAsThatCli = findValidStack(topology, spec)?.client === toClientNumber(cliVersion)
  if (isAlreadyReadAsThatCli) return spec
  return internSpecVariant(spec, cliVersion, () => ({ ...spec, client: cliVersion }))
}

/** Returns the stack as the manager's Docker CLI parses it. If that CLI rejects the files, `checkClient` reports it. */
export function withCliVersionIfItAcceptsFiles(
  topology: Topology,
  facts: Facts,
  manager: HostName,
  spec: StackSpec,
): StackSpec {
  const cliVersion = findCliVersionAtDeployTime(topology, facts, manager)
  if (cliVersion === undefined) return spec
  const specForCli = withDockerCliVersion(topology, spec, cliVersion)
  return findValidStack(topology, specForCli) ? specForCli : spec
}

/**
 * Reports errors in the Compose files that the manager's Docker CLI would reject.
 * If the CLI's version is unknown, we assume that it matches the engine's version, and report warnings instead of errors.
 */
export function checkClient(
  topology: Topology,
  facts: Facts,
  manager: HostName,
  spec: StackSpec,
): readonly Finding[] {
  const known = findCliVersionAtDeployTime(topology, facts, manager)
  const client = known ?? assumeClient(topology.docker)
  const reading = readComposeFiles(topology, withDockerCliVersion(topology, spec, client))
  return ('problems' in reading ? reading.problems : []).map(({ file, line, message }) => {
    const subject = known
      ? `the Docker CLI ${client} on ${manager} rejects`
      : `a Docker CLI of the engine's version, ${client}, would reject`
    const help = 'change that line, or install a newer Docker CLI on the managers'
    const path = ['stacks', spec.name, 'files']
    const finding = createFinding('RB1402', path, `${subject} ${file}:${line}: ${message}`, help)
    return known ? finding : { ...finding, severity: 'warning' }
  })
}
