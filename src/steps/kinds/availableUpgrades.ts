import { embedScript } from '../../embed/script.ts'
import { HAS_APT } from '../../os/rpm.ts'
import { noMasking } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import { hideUrlPasswords } from '../../plan/urlPasswords.ts'

export const LIST_UPGRADES_SCRIPT_NAME = 'runbook-step-upgrades'

const LIST_UPGRADES_SCRIPT = embedScript('steps/kinds/availableUpgrades.sh', { HAS_APT })

export type AvailableUpgrade = {
  readonly name: string
  /** The installed version, or null for a new dependency. */
  readonly from: string | null
  readonly to: string
  readonly security: boolean
}

export type AvailableUpgrades = {
  readonly packages: readonly AvailableUpgrade[]
  /** Packages with a security fix that the package manager does not offer: they are held, pinned, or in conflict. */
  readonly withheld?: readonly string[]
  /** Package repositories that the package manager skipped because it could not read them. */
  readonly skipped?: readonly string[]
  /** True if the list may be incomplete, because zypper shows further security fixes only after it has upgraded itself. */
  readonly partial?: true
  /**
   * True if the host's repositories are locked to one OS release, as on Amazon Linux 2023, so that newer fixes are never offered.
   */
  readonly locked?: true
  /** True if needrestart restarts services after an upgrade. */
  readonly restarts?: true
}

const MAX_ERROR_CHARS = 400
/** Time limit for downloading the package index, which has tens of megabytes. */
export const LIST_UPGRADES_MINUTES = 5

/** Reads the sources' names from the errors of dnf and zypper, or their addresses from those of apt and yum. */
function listFailedSources(stderr: string): readonly string[] {
  const names = stderr.match(/(?<=(?:metadata for repo|Skipping repository) ')[^']+/g)
  const addresses = stderr.match(/\S+(?=\/(?:InRelease|repodata\/repomd\.xml)\b)/g)
  return [...new Set(names ?? addresses)]
}

export const upgradesFact: Fact<AvailableUpgrades | { readonly error: string }> = {
  name: 'step.upgrades',
  about:
    "Packages that can be upgraded without removing any, according to the package sources now: {packages: [{name, from, to, security}], withheld?, skipped?, partial?, locked?, restarts?}, or {error} if a source fails that cannot be skipped. withheld: packages whose security fix is not offered. skipped: sources that could not be read. The host's own package lists are not changed.",
  scope: 'host',
  timeoutSeconds: LIST_UPGRADES_MINUTES * 60,
  probe: () => ({ argv: ['sh', '-c', LIST_UPGRADES_SCRIPT, LIST_UPGRADES_SCRIPT_NAME] }),
  parse({ code, stdout, stderr }, _, masked = noMasking) {
    // The script queries a failing package repository twice, so remove the duplicate error lines.
    const errors = [...new Set(stderr.split('\n'))]
      .join('\n')
      .replaceAll(/^[WN]: .*/gm, '')
      .trim()
      .replaceAll(/\s+/g, ' ')
    if (code !== 0 && errors !== '')
      return { error: hideUrlPasswords(masked(errors)).slice(0, MAX_ERROR_CHARS) }
    const lines = stdout.split('\n')
    if (code !== 0 || lines.at(-2) !== 'end') return undefined
    const listNames = (word: string): readonly string[] =>
      lines.flatMap(line => (line.startsWith(`${word} `) ? (line.split(' ')[1] ?? []) : []))
    const fixed = listNames('Fix')
    const matches = stdout.matchAll(/^Inst (\S+) (?:\[([^\]]*)\] )?\((\S+) ([^)]*)\)/gm)
    const packages = [...matches].map(([, name = '', from, to = '', source = '']) => ({
      name,
      from: from ?? null,
      to,
      security: fixed.includes(name) || /security/i.test(source),
    }))
    const offered = new Set(packages.map(({ name }) => name))
    const withheld = [...new Set([...listNames('Pinned'), ...fixed.filter(name => !offered.has(name))])]
    return {
      packages: packages.sort((a, b) => (a.name < b.name ? -1 : 1)),
      ...(withheld.length > 0 && { withheld: withheld.sort() }),
      ...(lines.includes('skipped') && { skipped: listFailedSources(hideUrlPasswords(masked(stderr))) }),
      ...(lines.includes('partial') && { partial: true }),
      ...(lines.includes('locked') && { locked: true }),
      ...(lines.includes('restarts') && { restarts: true }),
    }
  },
}
