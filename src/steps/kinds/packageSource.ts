import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import { HAS_APT, repositoryFolders } from '../../os/rpm.ts'
import { scriptOp, parseScriptCall, type InstantSimulator } from '../../os/scriptCall.ts'
import { hideUrlPasswords } from '../../plan/urlPasswords.ts'
import type { PackageSourceSpec } from '../../playbook/steps.ts'
import { invalidKeys, invalidValue, UndecidedError, type KeyPath } from '../errors.ts'
import { upgradesFact } from './availableUpgrades.ts'
import type { Caveat, ForecastContext } from './caveat.ts'
import { buildFileContentCheck, draftFileRemoval } from './paths.ts'
import { draftSigningKey, simulateKeyInstall } from './signingKey.ts'
import type { StepKind, StepDraft, HostContext } from './stepKind.ts'
import { versionsFact } from './upgrade.ts'

const REFRESH_SCRIPT_NAME = 'runbook-step-source'

const REFRESH_SCRIPT = embedScript('steps/kinds/packageSource.sh', { HAS_APT })

const NO_SIGNATURE_CHECK = 'gpgcheck=0'

function draftPackageSourceStep(spec: PackageSourceSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { host, read } = context
  const { machine } = read.scope
  if (machine === undefined)
    throw new UndecidedError(`the package source's file depends on the operating system of ${host}`)
  const isSuse = machine['family'] === 'suse'
  const isRpm = isSuse || machine['family'] === 'redhat'
  const name = read.text(spec.name, [...keyPath, 'name'])
  if (!/^[a-z0-9][a-z0-9-]*$/.test(name))
    throw invalidValue(
      [...keyPath, 'name'],
      `'${name}' is not a valid source name`,
      'use lowercase letters, digits and -',
    )
  const file = isRpm
    ? `${repositoryFolders[isSuse ? 'zypper' : 'dnf']}/${name}.repo`
    : `/etc/apt/sources.list.d/${name}.list`
  const keyFile = isRpm ? `/etc/pki/rpm-gpg/RPM-GPG-KEY-${name}` : `/etc/apt/keyrings/${name}.asc`
  const takes = { p50Seconds: 5, p90Seconds: 60 }
  const allPaths = [file, keyFile, ...(isRpm ? [] : [keyFile.replace(/asc$/, 'gpg')])]
  if (spec.state === 'absent') return { ...draftFileRemoval(allPaths, host), withinSeconds: 5, takes }
  if (spec.url === undefined) throw invalidKeys(keyPath, "a package source needs 'url'")
  const url = read.text(spec.url, [...keyPath, 'url'])
  if (!/^(https?:\/\/?|file:\/{1,3})[^\s/]\S*$/.test(url))
    throw invalidValue(
      [...keyPath, 'url'],
      `'${hideUrlPasswords(url)}' is not a valid URL`,
      'start the URL with https://, http:// or file:///',
    )
  const readWords = (given: readonly string[], part: keyof PackageSourceSpec): readonly string[] =>
    read.list(given, [...keyPath, part]).map((word, i) => {
      if (/^[A-Za-z0-9.][A-Za-z0-9._/-]*$/.test(word)) return word
      throw invalidValue(
        [...keyPath, part, i],
        `'${word}' is not valid under '${part}'`,
        'write one word of letters, digits and . _ / -',
      )
    })
  const suites = readWords(spec.suites ?? [], 'suites')
  const components = readWords(spec.components ?? ['main'], 'components')
  if (!isRpm && suites.length === 0)
    throw invalidKeys(
      keyPath,
      "Debian and Ubuntu need 'suites'",
      "as in [bookworm], or ['./'] for a folder of packages",
    )
  const key = draftSigningKey(spec, keyFile, context, keyPath)
  if (key && spec.unsigned)
    throw invalidKeys(
      [...keyPath, 'unsigned'],
      "a source cannot have both a key and 'unsigned'",
      "delete 'unsigned'",
    )
  const architectures = readWords(spec.architectures ?? [], 'architectures')
  const options = [
    ...(architectures.length === 0 ? [] : [`arch=${architectures.join(',')}`]),
    ...(key === undefined ? [] : [`signed-by=${key.path}`]),
    ...(spec.unsigned ? ['trusted=yes'] : []),
  ]
  const prefix = options.length === 0 ? '' : `[${options.join(' ')}] `
  const text = isRpm
    ? [
        `[${name}]`,
        `name=${name}`,
        `baseurl=${url}`,
        'enabled=1',
        ...(key ? ['gpgcheck=1', `gpgkey=file://${key.path}`] : [NO_SIGNATURE_CHECK]),
        // Make zypper verify package signatures but not the repository index, which is often unsigned. dnf does the same.
        ...(isSuse ? ['autorefresh=1', ...(key ? ['repo_gpgcheck=0', 'pkg_gpgcheck=1'] : [])] : []),
      ]
    : suites.map(
        suite => `deb ${prefix}${url} ${[suite, ...(suite.endsWith('/') ? [] : components)].join(' ')}`,
      )
  const content = [...(key?.comments ?? []), ...text].map(line => `${line}\n`).join('')
  return {
    goal: [...(key?.goal ?? []), buildFileContentCheck({ path: file, mode: '0644' }, content, host)],
    run: [
      ...(key?.run ?? []),
      { write: file, content, mode: '0644' },
      scriptOp(REFRESH_SCRIPT, REFRESH_SCRIPT_NAME, [file, name, ...(isSuse && key ? [key.path] : [])], 600),
    ],
    withinSeconds: 5,
    takes,
  }
}

/**
 * Reports a package repository whose signatures would not be checked. This happens with dnf and zypper if the step has no key.
 * apt is not affected, because it falls back on the system's trusted keys.
 */
function checkSourceIsSigned({ unsigned }: PackageSourceSpec, { step }: ForecastContext): readonly Caveat[] {
  const checksNothing = step.run.some(
    op =>
      'write' in op && typeof op.content === 'string' && op.content.split('\n').includes(NO_SIGNATURE_CHECK),
  )
  if (!checksNothing || unsigned) return []
  const message =
    'the package source has no key, so its packages would be installed without a check of their signatures'
  const help = "add 'key', 'keyUrl' or 'signedBy'; or write 'unsigned: true' if nobody signs them"
  return [{ code: 'RB1604', message, help }]
}

/** Refreshing a package repository always succeeds on a simulated host, which can already install every package. */
const simulateSourceRefresh: InstantSimulator = line =>
  parseScriptCall(line)?.name === REFRESH_SCRIPT_NAME ? exit(0) : undefined

export const packageSourceKind: StepKind<PackageSourceSpec> = {
  title: 'Add or remove a package source',
  does: 'Writes the repository definition and its signing key for apt, dnf, yum or zypper, and fetches its index. If that fails, the definition is removed again.',
  care: "Without `key`, `keyUrl` or `signedBy`, apt trusts only the system's keys. For dnf, yum and zypper, such a source is refused unless it has `unsigned: true` (RB1604). `state: absent` leaves a key that rpm has imported: `rpm -e gpg-pubkey-ID` removes it.",
  draft: draftPackageSourceStep,
  forecast: checkSourceIsSigned,
  touches: () => ({
    goalPaths: true,
    facts: [upgradesFact.name, versionsFact.name],
    paths: ['/var/lib/apt/lists', '/var/cache/dnf', '/var/cache/yum'],
  }),
  deletesData: spec => spec.state === 'absent',
  simulate: (line, host, simulation) =>
    simulateSourceRefresh(line, host, simulation) ?? simulateKeyInstall(line, host, simulation),
}
