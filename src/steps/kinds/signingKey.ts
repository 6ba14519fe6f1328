import { exit } from '../../os/exit.ts'
import { scriptOp, parseScriptCall, type InstantSimulator } from '../../os/scriptCall.ts'
import { hideUrlPasswords } from '../../plan/urlPasswords.ts'
import type { PackageSourceSpec } from '../../playbook/steps.ts'
import { invalidKeys, invalidValue, type KeyPath } from '../errors.ts'
import { buildFetchOp, readSha256 } from './download.ts'
import { draftWorldReadableFile, type GoalAndOps, pathFact, readPath } from './paths.ts'
import type { HostContext } from './stepKind.ts'
import { draftUploadStep } from './upload.ts'

/** The part of a `packageSource` step that puts the signing key on the host. */
interface SigningKey extends GoalAndOps {
  readonly path: string
  /** Comment lines that record the signing key's URL and digest in the repository file. If either changes, the key is downloaded again. */
  readonly comments?: readonly string[]
}

const INSTALL_SCRIPT_NAME = 'runbook-step-source-key'

/** Installs a downloaded OpenPGP key. A binary key is converted to ASCII armor, which apt expects in a `.asc` file. */
const INSTALL_SCRIPT = `part=$1 path=$2
trap 'rm -f -- "$part" "$part.asc"' EXIT
if grep -aq -e '-----BEGIN PGP PUBLIC KEY BLOCK-----' "$part"; then cat -- "$part"
else
  # The first byte of a public key packet, in the old and the new format (RFC 4880, section 4.2).
  case $(od -An -tx1 -N1 "$part") in *98 | *99 | *9a | *c6) ;; *) echo "$3 is not an OpenPGP public key" >&2; exit 1 ;; esac
  printf '%s\\n\\n' '-----BEGIN PGP PUBLIC KEY BLOCK-----' && base64 -w 64 "$part" && echo '-----END PGP PUBLIC KEY BLOCK-----'
fi >"$part.asc" && chmod 0644 "$part.asc" && mv -f -- "$part.asc" "$path"`

/** Returns undefined if the step has no key. */
export function draftSigningKey(
  spec: PackageSourceSpec,
  path: string,
  context: HostContext,
  keyPath: KeyPath,
): SigningKey | undefined {
  const { host, read } = context
  const { key, keyUrl, signedBy } = spec
  const [first, second] = (['key', 'keyUrl', 'signedBy'] as const).filter(name => spec[name] !== undefined)
  if (second !== undefined)
    throw invalidKeys(
      [...keyPath, second],
      `'${first ?? ''}' and '${second}' exclude each other`,
      'delete one of them',
    )
  if (spec.keySha256 !== undefined && keyUrl === undefined)
    throw invalidKeys([...keyPath, 'keySha256'], "'keySha256' needs 'keyUrl'", "delete 'keySha256'")
  if (signedBy !== undefined) {
    const existing = readPath(read, signedBy, [...keyPath, 'signedBy'])
    if (!/[\s\],]/.test(existing)) return { path: existing, goal: [], run: [] }
    throw invalidValue(
      [...keyPath, 'signedBy'],
      `apt cannot read the path '${existing}'`,
      'use a path without spaces, commas or ]',
    )
  }
  if (key?.bytes !== undefined) {
    const binaryPath = path.replace(/\.asc$/, '.gpg')
    return {
      ...draftUploadStep(key, key.bytes, { path: binaryPath, mode: '0644' }, context, keyPath),
      path: binaryPath,
    }
  }
  if (key !== undefined) return { path, ...draftWorldReadableFile(path, key, host) }
  if (keyUrl === undefined) return undefined
  const url = read.text(keyUrl, [...keyPath, 'keyUrl'])
  const sha256 = readSha256(context, spec.keySha256, [...keyPath, 'keySha256'])
  if (!/^https?:\/\/[^\s/]\S*$/.test(url))
    throw invalidValue(
      [...keyPath, 'keyUrl'],
      `'${hideUrlPasswords(url)}' is not a URL`,
      'start the URL with https://',
    )
  if (url.startsWith('http:') && sha256 === '')
    throw invalidKeys(
      [...keyPath, 'keyUrl'],
      'a key fetched over http:// can be tampered with in transit',
      "add 'keySha256', or use https://",
    )
  const download = `${path}.runbook-download`
  return {
    path,
    comments: [`# key: ${url} ${sha256}`.trimEnd()],
    goal: [{ fact: pathFact.name, host, args: { path }, is: { kind: 'file', mode: '0644' } }],
    run: [
      buildFetchOp(url, download, sha256),
      scriptOp(INSTALL_SCRIPT, INSTALL_SCRIPT_NAME, [download, path, url], 30),
    ],
  }
}

export const simulateKeyInstall: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name !== INSTALL_SCRIPT_NAME) return undefined
  const [download = '', path = '', url = ''] = script.args
  const files = simulation.hosts[host]?.files ?? {}
  Reflect.deleteProperty(files, download)
  files[path] = { content: url, mode: '0644' }
  return exit(0)
}
