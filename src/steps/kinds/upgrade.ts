import { embedScript } from '../../embed/script.ts'
import { WITH_NEEDRESTART } from '../../os/apt.ts'
import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { HAS_APT } from '../../os/rpm.ts'
import { parseScriptCall, type InstantSimulator, scriptCommand } from '../../os/scriptCall.ts'
import { getProperty } from '../../os/text.ts'
import { lookUpAnswer, type Fact, type Facts, factQuery } from '../../plan/fact.ts'
import type { FactRef, HostName, Json } from '../../plan/step.ts'
import type { PackageSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listStepEntries } from '../entries.ts'
import { UndecidedError } from '../errors.ts'
import {
  upgradesFact,
  type AvailableUpgrades,
  type AvailableUpgrade,
  LIST_UPGRADES_MINUTES,
  LIST_UPGRADES_SCRIPT_NAME,
} from './availableUpgrades.ts'
import type { ForecastContext, Caveat } from './caveat.ts'
import { disruptPackage } from './disruptions.ts'
import { type StepDraft, listCheckedValues } from './stepKind.ts'

const LIST_INSTALLED_SCRIPT_NAME = 'runbook-step-versions'
const UPGRADE_SCRIPT_NAME = 'runbook-step-upgrade'

const UPGRADE_SCRIPT = embedScript('steps/kinds/upgrade.sh', { HAS_APT })

const LIST_INSTALLED_SCRIPT = `if command -v dpkg-query >/dev/null; then
  dpkg-query -W -f='\${db:Status-Status} \${Package}=\${Version}\\n\${db:Status-Status} \${binary:Package}=\${Version}\\n' | sed -n 's/^installed //p'
else rpm -qa --qf '%{NAME}.%{ARCH}=%{VERSION}-%{RELEASE}\\n'; fi && echo end`

export const versionsFact: Fact<{ readonly missing: readonly string[] }> = {
  name: 'step.versions',
  about: 'Which of args {packages} (name=version) are not installed in that version: {missing}.',
  scope: 'host',
  probe: () => ({ argv: ['sh', '-c', LIST_INSTALLED_SCRIPT, LIST_INSTALLED_SCRIPT_NAME] }),
  parse({ code, stdout }, args) {
    const lines = stdout.split('\n')
    const wanted = getProperty(args, 'packages')
    if (code !== 0 || lines.at(-2) !== 'end' || !Array.isArray(wanted)) return undefined
    const installed = new Set(lines)
    // Also compare each version without its epoch (the `1:` prefix), because rpm does not print it.
    return {
      missing: (wanted as readonly string[]).filter(
        entry => !installed.has(entry) && !installed.has(entry.replace(/=\d+:/, '=')),
      ),
    }
  },
}

export function listUpgradeQueries({ steps = [] }: Topology): readonly FactRef[] {
  const hosts = listStepEntries(steps)
    .filter(({ spec }) => spec.actions.some(action => action.kind === 'package' && wantsUpgrade(action)))
    .flatMap(({ spec }) => spec.hosts)
  return [...new Set(hosts)].sort().map(host => ({ fact: upgradesFact.name, host }))
}

function wantsUpgrade({ state, upgrade }: PackageSpec): boolean {
  return upgrade !== undefined || state === 'latest'
}

/** Docker Engine packages, which `upgrade` skips because `docker.version` controls them. */
const ENGINE_PACKAGES = /^(docker-(ee|ce|cli)|docker\.|moby-engine|containerd)/

function readUpgrades(host: HostName, facts: Facts): AvailableUpgrades {
  const query = factQuery(upgradesFact, host)
  const answer = lookUpAnswer(query, facts)
  if (answer && 'packages' in answer) return answer
  const help = answer
    ? `repair or remove the source that fails on ${host}: ${answer.error}`
    : `check that ${host} is reachable, and can download its package index within the time limit of ${LIST_UPGRADES_MINUTES} minutes`
  throw new UndecidedError(
    `the package sources of ${host} must be queried for available upgrades`,
    query,
    help,
  )
}

const isInScope = ({ upgrade }: PackageSpec, { security }: AvailableUpgrade): boolean =>
  upgrade === 'all' || security

/** True if the package is in `names`, with or without an architecture suffix such as in `libc6:i386` or `bash.x86_64`. */
function isNamed(name: string, names: readonly string[]): boolean {
  const withoutArchitecture = name.replace(/[:.][a-z0-9_]+$/, '')
  return names.includes(withoutArchitecture) || names.includes(name)
}

/** Upgrades to exactly the versions found during planning, so that apply installs what the reviewers saw. */
export function draftUpgrade(
  host: HostName,
  spec: PackageSpec,
  names: readonly string[],
  facts: Facts,
): Pick<StepDraft, 'goal' | 'run' | 'disruptions' | 'risk'> {
  const { packages: available, restarts } = readUpgrades(host, facts)
  const newer = available.filter(one =>
    spec.upgrade === undefined
      ? isNamed(one.name, names)
      : !ENGINE_PACKAGES.test(one.name) && isInScope(spec, one),
  )
  if (newer.length === 0) return { goal: [{ fact: upgradesFact.name, host, is: {} }], run: [] }
  const packages = newer.map(({ name, to }) => `${name}=${to}`)
  const words = newer.map(({ name, from, to }) => {
    const replaced = from === null ? '(new)' : `instead of ${from}`
    return `${name}=${to} ${replaced}`
  })
  const disruptedPackages = restarts ? ['*'] : newer.map(({ name }) => name)
  const command = scriptCommand(UPGRADE_SCRIPT, UPGRADE_SCRIPT_NAME, words)
  return {
    goal: [{ fact: versionsFact.name, host, args: { packages }, is: { missing: [] } }],
    run: [{ exec: { ...command, ...(restarts && { env: WITH_NEEDRESTART }) }, timeoutSeconds: 3_600 }],
    disruptions: disruptedPackages.map(name => disruptPackage(name, 'try-restart')),
    ...(restarts && { risk: 'interrupts' }),
  }
}

export function listUpgradeWarnings(
  spec: PackageSpec,
  { step, facts, listPendingSteps }: ForecastContext,
): readonly Caveat[] {
  const answer = lookUpAnswer(factQuery(upgradesFact, step.host), facts)
  if (!wantsUpgrade(spec) || !answer || 'error' in answer) return []
  const isWhole = spec.upgrade !== undefined
  const withheld = (answer.withheld ?? []).filter(
    name => isWhole || isNamed(name, listCheckedValues(step, 'name')),
  )
  const isUpgradedAnyway = ({ name }: AvailableUpgrade): boolean =>
    listPendingSteps().some(other => isNamed(name, other.touches?.names ?? []))
  const ofEngine = answer.packages.filter(
    one => isWhole && ENGINE_PACKAGES.test(one.name) && isInScope(spec, one) && !isUpgradedAnyway(one),
  )
  const caveats: readonly (Caveat | false | undefined)[] = [
    ofEngine.length > 0 && {
      code: 'RB1275',
      message: `'upgrade' leaves out ${ofEngine.map(({ name, to, security }) => `${name} ${to}${security ? ' (a security fix)' : ''}`).join(', ')}`,
      help: "upgrade Docker with 'docker.version', or name these packages in a step with 'state: latest'",
      isMinor: !ofEngine.some(({ security }) => security),
    },
    withheld.length > 0 && {
      code: 'RB1275',
      message: `the security fixes for ${withheld.join(', ')} will not be installed: the package manager does not offer them`,
      help: 'check whether these packages are held, pinned or excluded, or would remove another package',
    },
    spec.upgrade === 'security' &&
      answer.partial && {
        code: 'RB1275',
        message: 'zypper upgrades itself first, and shows further security fixes only afterwards',
        help: 'apply the playbook once more after this run',
      },
    answer.skipped && {
      code: 'RB1275',
      message: `upgrades from ${answer.skipped.join(', ') || 'one source'} are left out: the package manager skips a source that it cannot read`,
      help: 'repair or remove the package repository that cannot be read',
    },
    answer.locked && {
      code: 'RB1275',
      message: 'Amazon Linux is locked to one release, so dnf finds no updates from later releases',
      help: "write 'latest' into /etc/dnf/vars/releasever",
    },
    answer.restarts &&
      step.goal.some(({ fact }) => fact === versionsFact.name) && {
        code: 'RB1276',
        message: 'needrestart will restart every service that uses an upgraded library',
        help: "put the step into a group with 'atOnce' if the hosts are redundant and must not restart together",
      },
  ]
  return caveats.filter(caveat => typeof caveat === 'object')
}

/** Simulates upgrades. Any package whose version differs from the simulated repository's counts as upgradable. */
export const simulateUpgrades: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  const os = getOsState(simulation, host)
  if (script?.name === LIST_INSTALLED_SCRIPT_NAME) {
    const lines = Object.entries(os.packages).map(([name, version]) => `${name}=${version}\n`)
    return exit(0, `${lines.join('')}end\n`)
  }
  if (script?.name === LIST_UPGRADES_SCRIPT_NAME) {
    const lines = Object.entries(os.packages).flatMap(([name, version]) => {
      const to = os.archive[name]?.version ?? version
      return to === version ? [] : [`Inst ${name} [${version}] (${to} Debian-Security [amd64])\n`]
    })
    return exit(0, `${lines.join('')}end\n`)
  }
  if (script?.name !== UPGRADE_SCRIPT_NAME) return undefined
  for (const word of script.args) {
    const [name = '', version = ''] = word.split(/[= ]/)
    os.packages[name] = version
  }
  return exit(0)
}

export function readAvailableUpgrades({ hosts }: Topology, facts: Facts): readonly (Json | undefined)[] {
  return Object.keys(hosts).map(host => lookUpAnswer({ fact: upgradesFact.name, host }, facts))
}
