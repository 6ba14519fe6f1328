import { embedScript } from '../../embed/script.ts'
import { APT } from '../../os/apt.ts'
import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { pinnedPackageCheck } from '../../os/facts.ts'
import { HAS_APT, RPM_TOOL } from '../../os/rpm.ts'
import { scriptOp, parseScriptCall, type InstantSimulator } from '../../os/scriptCall.ts'
import { getProperty } from '../../os/text.ts'
import type { Touches } from '../../plan/sideEffects.ts'
import type { Check, Json } from '../../plan/step.ts'
import type { PackageSpec } from '../../playbook/steps.ts'
import { invalidKeys, invalidValue, type KeyPath } from '../errors.ts'
import { upgradesFact } from './availableUpgrades.ts'
import { disruptPackage } from './disruptions.ts'
import { rebootNeededFact } from './reboot.ts'
import { type StepKind, type StepDraft, listCheckedValues, type HostContext } from './stepKind.ts'
import { simulateUpgrades, draftUpgrade, versionsFact, listUpgradeWarnings } from './upgrade.ts'

const INSTALL_SCRIPT = embedScript('steps/kinds/packageInstall.sh', { HAS_APT })
const RPM_REMOVE = embedScript('steps/kinds/packageRpmRemove.sh')
const REPLACE_SCRIPT = embedScript('steps/kinds/packageReplace.sh', { HAS_APT })

/** Removes packages, and skips any that are not installed. Fails if another package, such as Docker Engine, depends on them. */
const REMOVE_SCRIPT = `${APT}
${RPM_TOOL}
${RPM_REMOVE}
if ${HAS_APT}; then
  export DEBIAN_FRONTEND=noninteractive
  set -- $(dpkg-query -W -f='\${db:Status-Status} \${binary:Package}\\n' "$@" 2>/dev/null | sed -n 's/^installed //p')
  dpkg --no-act -r "$@" >/dev/null && apt -q -y remove "$@"
else rpm_remove "$@"; fi`

function draftPackageStep(
  spec: PackageSpec,
  { host, read, facts = new Map() }: HostContext,
  keyPath: KeyPath,
): StepDraft {
  const names = read.list(spec.names, [...keyPath, 'names'])
  for (const [i, name] of names.entries()) {
    if (!/^[A-Za-z0-9][A-Za-z0-9.+:_-]*(=[A-Za-z0-9.+:~_-]+)?$/.test(name))
      throw invalidValue(
        [...keyPath, 'names', i],
        `'${name}' is not a valid package name`,
        "write a name, or name=version as in 'chrony=4.3-2'",
      )
  }
  if (
    spec.upgrade !== undefined &&
    (names.length > 0 || spec.state !== 'present' || spec.replaces !== undefined)
  )
    throw invalidKeys(
      keyPath,
      "'upgrade' stands alone",
      "delete the other keys, or write 'state: latest' for some packages",
    )
  if (spec.upgrade === undefined && names.length === 0)
    throw invalidKeys(keyPath, 'the step lists no packages', "add 'names', or 'upgrade: all'")
  if (spec.upgrade !== undefined)
    return {
      ...draftUpgrade(host, spec, [], facts),
      withinSeconds: 10,
      takes: { p50Seconds: 60, p90Seconds: 600 },
    }
  const isWanted = spec.state !== 'absent'
  const replaced = read.list(spec.replaces ?? [], [...keyPath, 'replaces'])
  for (const [i, name] of replaced.entries())
    if (!isWanted || !/^[A-Za-z0-9][A-Za-z0-9.+_-]*$/.test(name))
      throw invalidValue(
        [...keyPath, 'replaces', i],
        `'${name}' is not valid under 'replaces'`,
        'name a package to remove while this step installs its replacement',
      )
  const upgrade = spec.state === 'latest' ? draftUpgrade(host, spec, names, facts) : { goal: [], run: [] }
  const withOptions = (script: string): string =>
    spec.recommends === true ? script.replaceAll(' --no-install-recommends', '') : script
  const installOp =
    replaced.length === 0
      ? scriptOp(withOptions(INSTALL_SCRIPT), 'runbook-step-install', names, 1_200)
      : scriptOp(withOptions(REPLACE_SCRIPT), 'runbook-step-replace', [...names, '--', ...replaced], 1_200)
  const namesWithoutVersion = names.map(entry => entry.replace(/=.*/, ''))
  const removeOp = scriptOp(REMOVE_SCRIPT, 'runbook-step-remove', namesWithoutVersion, 1_200)
  const packageCheck = (name: string, is: Json): Check => ({ fact: 'os.package', host, args: { name }, is })
  const named = names.map(entry => {
    const [name = '', version] = entry.split('=')
    if (isWanted && version !== undefined) return { name, check: pinnedPackageCheck(host, name, version) }
    return { name, check: packageCheck(name, isWanted ? {} : null) }
  })
  const affected = [...named, ...replaced.map(name => ({ name, check: packageCheck(name, null) }))]
  const unitEffect = isWanted ? 'try-restart' : 'disable'
  return {
    ...upgrade,
    goal: [...affected.map(({ check }) => check), ...upgrade.goal],
    disruptions: [
      ...affected.map(({ name, check }) => disruptPackage(name, unitEffect, check)),
      ...(upgrade.disruptions ?? []),
    ],
    run: [isWanted ? installOp : removeOp, ...upgrade.run],
    withinSeconds: 10,
    takes: { p50Seconds: 15, p90Seconds: 120 },
  }
}

const MAY_ADD_ANY_FILE_AND_START_PROGRAMS: Touches = { addsUnknown: true, programs: { spare: [] } }

/** Lists what a package step may change, assuming that a package's files, accounts and services are named after it. */
function listSideEffectsOfPackageStep(draft: StepDraft): Touches {
  const upgraded = draft.goal.flatMap(
    ({ args }) => (getProperty(args, 'packages') ?? []) as readonly string[],
  )
  const upgradedNames = upgraded.map(entry => entry.replace(/[:=].*/, ''))
  return {
    names: [...new Set([...listCheckedValues(draft, 'name'), ...upgradedNames])],
    facts: [upgradesFact.name, versionsFact.name, rebootNeededFact.name],
    ...MAY_ADD_ANY_FILE_AND_START_PROGRAMS,
  }
}

const simulatePackages: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name === 'runbook-step-replace') {
    const separatorIndex = script.args.indexOf('--')
    for (const name of script.args.slice(separatorIndex + 1)) {
      Reflect.deleteProperty(getOsState(simulation, host).packages, name)
      Reflect.deleteProperty(getOsState(simulation, host).services, name)
    }
    const installArgv = ['sh', '-c', '', 'runbook-step-install', ...script.args.slice(0, separatorIndex)]
    return simulatePackages({ ...line, argv: installArgv }, host, simulation)
  }
  if (script?.name !== 'runbook-step-install' && script?.name !== 'runbook-step-remove')
    return simulateUpgrades(line, host, simulation)
  const os = getOsState(simulation, host)
  for (const word of script.args) {
    const [name = '', version] = word.split('=')
    if (script.name === 'runbook-step-remove') {
      Reflect.deleteProperty(os.packages, name)
      continue
    }
    const offered = os.archive[name] ?? { version: version ?? '1.0', unit: name }
    if (os.lacks?.includes(name)) return exit(100, '', `E: Unable to locate package ${name}\n`)
    os.packages[name] = version ?? offered.version
    // In the simulation, only known packages start their service on install. Others need a later `service` step.
    const starts = os.archive[name] !== undefined
    if (offered.unit !== undefined) os.services[offered.unit] ??= { active: starts, enabled: starts }
  }
  return exit(0)
}

export const packageKind: StepKind<PackageSpec> = {
  title: 'Install, upgrade or remove packages',
  does: "Installs, upgrades or removes packages with apt, dnf, yum or zypper. The step fails rather than remove a package that it does not name. The plan lists each upgrade from the host's current package index, and apply installs exactly those versions.",
  care: 'Packages may restart their own services. If a cluster depends on a package, the step runs on one cluster member at a time. `upgrade` leaves the Docker Engine to `docker.version`, and the plan names every security fix that is not installed (RB1275). A named version is installed even if it is older. Support for yum 3 (RHEL 7) is based on its documentation, and is untested.',
  facts: [upgradesFact, versionsFact],
  draft: draftPackageStep,
  forecast: listUpgradeWarnings,
  touches: listSideEffectsOfPackageStep,
  deletesData: spec => spec.state === 'absent' || (spec.replaces ?? []).length > 0,
  simulate: simulatePackages,
}
