/** Turns the values of a SOPS file into secret variables. Nothing is decrypted here. */
import { normalize } from 'node:path'
import { isObject } from '../plan/check.ts'
import {
  buildSopsReference,
  findEncryptedType,
  formatSecretExpression,
  indexScalarsByName,
  looksEncrypted,
  mapScalars,
  nameValue,
} from '../plan/sopsFile.ts'
import type { Json } from '../plan/step.ts'
import type { NamedValues } from '../plan/valuesByFile.ts'
import { offsetToPosition } from './lines.ts'
import { findHighlightRangeForKeyPath, type Path } from './placed.ts'
import type { ReportFinding } from './problem.ts'
import type { Source } from './sources.ts'

/** Returns the variables of a file. If it is a SOPS file, each encrypted value becomes a reference to that secret. */
export function readVariables(file: string, source: Source, path: Path, report: ReportFinding): NamedValues {
  const content = source.root.value as NamedValues
  const { sops: metadata, ...variables } = content
  // Report each problem at the playbook's `varsFiles` entry. An error located in the variable file itself would quote a line of
  // that file, which might show a secret.
  const reportAt = (keys: Path, problem: string, help: string): void => {
    const { line } = offsetToPosition(source.lines, findHighlightRangeForKeyPath(source.root, keys).start)
    report('RB0229', path, `${file}:${line}: '${keys.join('.')}' ${problem}`, help)
  }
  if (!isObject(metadata) || !('mac' in metadata)) {
    const name = findEncryptedName(content)
    if (name !== undefined)
      reportAt(name.split('.'), "is encrypted, but the file has no 'sops' section", RESTORE_HELP)
    return content
  }
  const toVariable = (value: Json, keys: Path): Json => {
    if (findEncryptedType(value) !== undefined)
      return formatSecretExpression(buildSopsReference(normalize(file), nameValue(keys), value as string))
    if (looksEncrypted(value)) reportAt(keys, 'is damaged', RESTORE_HELP)
    else if (mayBePlain(value, keys, metadata)) return value
    else reportAt(keys, 'is not encrypted', `delete that line, and add the value with: sops edit ${file}`)
    return ''
  }
  return mapScalars(variables, toVariable) as NamedValues
}

const RESTORE_HELP = 'restore the file from version control, and change it only with `sops edit`'

/**
 * Reports SOPS-encrypted values in places where they would never be decrypted: directly under `vars`, or in a file that is loaded
 * as a single string.
 */
export function reportStrayCiphertext(values: NamedValues, path: Path, report: ReportFinding): void {
  const help = "list the whole SOPS file under 'varsFiles', as a plain file name"
  for (const [name, value] of Object.entries(values))
    if (/ENC\[AES256_GCM,data:[\w+/=]*,iv:/.test(JSON.stringify(value)))
      report('RB0229', [...path, name], `'${name}' has a value that SOPS has encrypted`, help)
}

function findEncryptedName(values: NamedValues): string | undefined {
  if (!JSON.stringify(values).includes('ENC[')) return undefined
  return [...indexScalarsByName(values)].find(([, value]) => looksEncrypted(value))?.[0]
}

/**
 * True if it is legitimate for this value to be unencrypted in a SOPS file.
 * SOPS never encrypts empty values, and a file can exempt keys by their suffix. Other exemptions are left to `sops` to check.
 */
function mayBePlain(value: Json, keys: Path, metadata: NamedValues): boolean {
  const { unencrypted_suffix: plainSuffix, encrypted_suffix: secretSuffix } = metadata
  const hasSuffix = (suffix: string): boolean => keys.some(key => String(key).endsWith(suffix))
  if (value === null || value === '') return true
  if (typeof plainSuffix === 'string' && plainSuffix !== '') return hasSuffix(plainSuffix)
  if (typeof secretSuffix === 'string' && secretSuffix !== '') return !hasSuffix(secretSuffix)
  return true
}
