import { APT } from '../../os/apt.ts'
import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { HAS_APT, RPM_TOOL } from '../../os/rpm.ts'
import { scriptOp, parseScriptCall, type CommandSimulator } from '../../os/scriptCall.ts'
import { getProperty } from '../../os/text.ts'
import { lookUpAnswer, type Fact, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName, Json } from '../../plan/step.ts'
import type { PackageSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listStepEntries } from '../entries.ts'
import { UndecidedError } from '../errors.ts'
import { disruptPackage } from './disruptions.ts'
import type { StepDraft } from './stepKind.ts'

const LIST_UPGRADES_SCRIPT_NAME = 'runbook-step-upgrades'
const LIST_INSTALLED_SCRIPT_NAME = 'runbook-step-versions'
const UPGRADE_SCRIPT_NAME = 'runbook-step-upgrade'

/**
 * Shell script that lists the available package upgrades. It uses a temporary package index, so the host is unchanged.
 * - Red Hat: `check-update` exits with 100 if there are upgrades. yum 3 wraps long rows onto indented lines.
 * - SUSE marks patches as security fixes, but not packages. The script dry-runs those patches to see which packages they upgrade.
 */
const LIST_UPGRADES_SCRIPT = `tmp=$(mktemp -d) || exit
trap 'rm -rf -- "$tmp"' EXIT
export LC_ALL=C
if ${HAS_APT}; then
  mkdir -p "$tmp/lists/partial" "$tmp/cache/archives/partial"
  own() { apt-get -q -o Dir::State::lists="$tmp/lists" -o Dir::Cache="$tmp/cache" -o APT::Sandbox::User=root -o APT::Update::Error-Mode=any "$@"; }
  own update >/dev/null && own -s --with-new-pkgs upgrade >"$tmp/all" || exit
  grep '^Inst ' "$tmp/all" || :
elif command -v zypper >/dev/null; then
  own() { ZYPP_LOCK_TIMEOUT=20 zypper -q -n --cache-dir "$tmp/cache" "$@"; }
  own refresh >/dev/null && own list-updates >"$tmp/all" || exit
  own --xmlout patch --dry-run --with-interactive --auto-agree-with-licenses --category security >"$tmp/security"
  case $? in 0 | 102 | 103) ;; *) cat "$tmp/security" >&2; exit 1 ;; esac
  awk -F ' *[|] *' '$1 == "v" { print $(NF - 3), $(NF - 2), $(NF - 1), $NF }' "$tmp/all" | while read -r name old version arch; do
    from=other
    if grep -qF -e "type=\\"package\\" name=\\"$name\\"" "$tmp/security"; then from=security; fi
    echo "Inst $name.$arch [$old] ($version $from [rpm])"
  done
else
  dnf=$(command -v dnf || command -v yum) || { echo 'this host has no apt-get, dnf, yum or zypper' >&2; exit 3; }
  own() { "$dnf" -q --setopt=cachedir="$tmp" "$@" check-update >"$tmp/new"; case $? in 0 | 100) ;; *) return 1 ;; esac; }
  list() {
    awk '/^Obsoleting/ { exit }
      { row = /^[ \\t]/ ? row $0 : $0 }
      split(row, field) == 3 && field[1] ~ /[.][a-z0-9_]+$/ && field[2] ~ /[0-9].*-/ { print field[1], field[2] }' "$tmp/new"
  }
  own || exit
  list >"$tmp/all"
  own --security || exit
  list >"$tmp/security"
  while read -r name version; do
    old=$(rpm -q --qf '%{VERSION}-%{RELEASE}\\n' "$name" | tail -n 1)
    from=other
    if grep -qxF -e "$name $version" "$tmp/security"; then from=security; fi
    echo "Inst $name [$old] ($version $from [rpm])"
  done <"$tmp/all"
fi
echo end`

/**
 * Shell script that upgrades packages. Each argument is `name=version`, followed by a comment that is ignored.
 * `apt-get install` marks dependencies as manually installed, so the script marks them as automatic again.
 */
const UPGRADE_SCRIPT = `${APT}
${RPM_TOOL}
for one in "$@"; do set -- "$@" "\${one%% *}"; shift; done
if ${HAS_APT}; then
  export DEBIAN_FRONTEND=noninteractive
  known=$(dpkg-query -W -f='\${Package}\\n\${binary:Package}\\n' 2>/dev/null)
  auto=$(apt-mark showauto; for one in "$@"; do printf '%s\\n' "$known" | grep -qxF -e "\${one%%=*}" || echo "\${one%%=*}"; done)
  apt -q update && apt -q -y -o Dpkg::Options::=--force-confold --no-install-recommends --no-remove install "$@" || exit
  for one in "$@"; do
    if printf '%s\\n' "$auto" | grep -qxF -e "\${one%%=*}"; then apt-mark -q auto "\${one%%=*}" >/dev/null; fi
  done
elif [ "$tool" = zypper ]; then rpm_refresh && rpm_tool install --no-force-resolution --no-recommends "$@"
else
  for one in "$@"; do
    name=\${one%%=*}
    set -- "$@" "\${name%.*}-\${one#*=}.\${name##*.}"
    shift
  done
  rpm_refresh && rpm_tool upgrade "$@"
fi`

const LIST_INSTALLED_SCRIPT = `if command -v dpkg-query >/dev/null; then
  dpkg-query -W -f='\${db:Status-Status} \${Package}=\${Version}\\n\${db:Status-Status} \${binary:Package}=\${Version}\\n' | sed -n 's/^installed //p'
else rpm -qa --qf '%{NAME}.%{ARCH}=%{VERSION}-%{RELEASE}\\n'; fi && echo end`

type AvailableUpgrade = {
  readonly name: string
  /** The installed version, or null for a new dependency. */
  readonly from: string | null
  readonly to: string
  readonly security: boolean
}

export const upgradesFact: Fact<{ readonly packages: readonly AvailableUpgrade[] }> = {
  name: 'step.upgrades',
  about:
    'Packages that can be upgraded without removing any, by what the package sources say now: {packages: [{name, from, to, security}]}. The own lists of the host stay as they are.',
  scope: 'host',
  probe: () => ({ argv: ['sh', '-c', LIST_UPGRADES_SCRIPT, LIST_UPGRADES_SCRIPT_NAME] }),
  parse({ code, stdout }) {
    if (code !== 0 || !/(^|\n)end\n$/.test(stdout)) return undefined
    const matches = stdout.matchAll(/^Inst (\S+) (?:\[([^\]]*)\] )?\((\S+) ([^)]*)\)/gm)
    const packages = [...matches].map(([, name = '', from, to = '', source = '']) => ({
      name,
      from: from ?? null,
      to,
      security: /security/i.test(source),
    }))
    return { packages: packages.sort((a, b) => (a.name < b.name ? -1 : 1)) }
  },
}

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
  const hosts = listStepEntries(steps).flatMap(({ spec: { actions, hosts: stepHosts } }) =>
    actions.some(action => action.kind === 'package' && wantsUpgrade(action)) ? stepHosts : [],
  )
  return [...new Set(hosts)].sort().map(host => ({ fact: upgradesFact.name, host }))
}

function wantsUpgrade({ state, upgrade }: PackageSpec): boolean {
  return upgrade !== undefined || state === 'latest'
}

/** Docker Engine packages, which `upgrade` skips because `docker.version` controls them. */
const ENGINE_PACKAGES = /^(docker-(ee|ce)|docker\.|moby-engine|containerd)/

/** Upgrades to exactly the versions found during planning, so that apply installs what the reviewers saw. */
export function draftUpgrade(
  host: HostName,
  { upgrade }: PackageSpec,
  names: readonly string[],
  facts: Facts,
): Pick<StepDraft, 'goal' | 'run' | 'disruptions'> {
  const query = { fact: upgradesFact.name, host }
  const answer = lookUpAnswer<{ readonly packages: readonly AvailableUpgrade[] }>(query, facts)
  if (!answer)
    throw new UndecidedError(`what can be upgraded is told by the package sources of ${host}`, query)
  const newer = answer.packages.filter(({ name, security }) =>
    upgrade === undefined
      ? names.includes(name.replace(/[:.][a-z0-9_]+$/, '')) || names.includes(name)
      : !ENGINE_PACKAGES.test(name) && (upgrade === 'all' || security),
  )
  if (newer.length === 0) return { goal: [{ ...query, is: {} }], run: [] }
  const packages = newer.map(({ name, to }) => `${name}=${to}`)
  const words = newer.map(
    ({ from }, i) => `${packages[i] ?? ''} ${from === null ? '(new)' : `instead of ${from}`}`,
  )
  return {
    goal: [{ fact: versionsFact.name, host, args: { packages }, is: { missing: [] } }],
    run: [scriptOp(UPGRADE_SCRIPT, UPGRADE_SCRIPT_NAME, words, 3_600)],
    disruptions: newer.map(({ name }) => disruptPackage(name, 'try-restart')),
  }
}

/** Simulates upgrades. Any package whose version differs from the simulated repository's counts as upgradable. */
export const simulateUpgrades: CommandSimulator = (line, host, simulation) => {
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
