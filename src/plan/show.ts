import { canonicalJson } from './canonical.ts'
import { DOWNLOADS_DIR } from './fileCopies.ts'
import type { HttpRequest } from './httpRequest.ts'
import { quote } from './quote.ts'
import { abbreviateReference } from './sopsFile.ts'
import type { Check, Command, FactRef, ImageCopy, Op, StoreAddress, Transfer, Value } from './step.ts'
import { withScriptAsWritten } from './strictScript.ts'
import { hideUrlPasswords } from './urlPasswords.ts'
import { escapeForDisplay, escapeToOneLine } from './visible.ts'
import { findItemAnswer, isItemQuery, pickByPath } from './itemValues.ts'

/** Formats a plan value for display. Secrets and files appear as references. Control characters are not escaped. */
export function showValue(value: Value): string {
  if (typeof value === 'string') return value
  if ('secret' in value) return `secret://${abbreviateReference(value.secret)}`
  if ('encoded' in value) return `${value.as}(${showValue(value.encoded)})`
  if ('fact' in value && isItemQuery(value.fact)) return showItem(value)
  if ('fact' in value && value.default !== undefined)
    return `\${{ ${value.pick} | default: "${showValue(value.default)}" }}`
  if ('fact' in value && isExpression(value.pick)) return `\${{ ${value.pick} }}`
  if ('fact' in value && value.fact.fact === 'step.computed')
    return `\${{ ${(value.fact.args as { all: { when: string }[] }).all[0]?.when} }}`
  if ('fact' in value) return `fact://${value.fact.fact}@${value.fact.host}/${value.pick}`
  if ('file' in value) return `file://${value.file}#sha256:${value.sha256.slice(0, 12)}`
  if ('join' in value) return value.join.map(showValue).join('')
  if ('run' in value) return { id: 'RUN', first: 'RUN', operator: 'OPERATOR', answer: 'ANSWER' }[value.run]
  return `"${showValue(value.json)}"`
}

function showItem({ fact, pick }: { readonly fact: FactRef; readonly pick: string }): string {
  const item = pickByPath(findItemAnswer(fact), pick)
  if (item === undefined) return `\${{ ${pick.replace('facts.', '')} }}`
  return typeof item === 'string' ? item : JSON.stringify(item)
}

/** True if the text is a playbook expression about `machine` or `facts`, still unevaluated because the host was not queried. */
function isExpression(pick: string): boolean {
  return /\b(machine|facts)\b/.test(pick)
}

/** Formats a command as a shell line for display. Secrets appear as references, and invisible characters are escaped. */
export function showCommand(command: Command): string {
  return showCommandToType({ ...command, argv: withScriptAsWritten(command.argv) })
}

/** Like `showCommand`, but keeps the code that runbook inserts into a user's script to detect failures in pipelines. */
export function showCommandToType(command: Command): string {
  const env = Object.entries(command.env ?? {}).map(([name, value]) => `${name}=${showArgument(value)}`)
  const line = [...env, ...command.argv.map(showArgument)].join(' ')
  return command.stdin === undefined ? line : `${line} <<< ${showArgument(command.stdin)}`
}

/** Matches the names of runbook's download scripts, the only commands in which URL passwords are masked for display. */
const DOWNLOAD_SCRIPT_NAME = /^runbook-step-(?:download|source-key)\b/

function hideDownloadPasswords(command: Command): Command {
  const nameIndex = command.argv.findIndex(
    word => typeof word === 'string' && DOWNLOAD_SCRIPT_NAME.test(word),
  )
  if (nameIndex < 0) return command
  const argv = command.argv.map((word, i) =>
    i > nameIndex && typeof word === 'string' ? hideUrlPasswords(word) : word,
  )
  return { ...command, argv }
}

export const showRequest = ({ method, url }: HttpRequest): string => `${method} ${showValue(url)}`

export function showOp(op: Op): string {
  if ('request' in op) return escapeToOneLine(`${showRequest(op.request)}, from the controller`)
  if ('exec' in op) return showCommand(hideDownloadPasswords(op.exec))
  if ('write' in op)
    return escapeToOneLine(`write ${op.write} (mode ${op.mode}${op.oldMode ? ' if new' : ''})`)
  if ('isTimed' in op) return `wait ${op.withinSeconds} s`
  if ('await' in op)
    return `wait up to ${op.withinSeconds} s until ${op.await.map(showCheck).join(op.anyOne ? ' or ' : ' and ')}`
  if ('ask' in op) return `ask: ${escapeForDisplay(op.ask)}`
  if ('send' in op)
    return escapeToOneLine(
      `send ${op.send} (${op.bytes} bytes, sha256 ${op.sha256.slice(0, 12)}) to ${op.to} (mode ${op.mode})`,
    )
  if ('relay' in op) {
    const target =
      op.to === 'downloads' ? `${DOWNLOADS_DIR} on the controller` : `${op.to.part} on the step's host`
    return escapeToOneLine(`copy ${showValue(op.relay)} to ${target}`)
  }
  if ('capture' in op)
    return `${showCommand(op.capture)} > ${escapeToOneLine(`${op.as} in ${formatBackupLocation(op.store)}`)}`
  if ('copy' in op) return escapeToOneLine(describeImageCopy(op))
  return escapeToOneLine(describeBackupTransfer(op))
}

function describeImageCopy(op: ImageCopy): string {
  const { copy: source, into: target, also: untaggedImages, except: excluded, last: isFinalCopy } = op
  const untagged = untaggedImages.length === 0 ? '' : `, and ${untaggedImages.length} without a tag`
  const exclusions = excluded.length === 0 ? '' : `, but ${excluded.join(', ')}`
  const precondition = isFinalCopy ? `when ${source.url} refuses pushes, ` : ''
  const details = [
    ...(op.only ? [`only ${op.only.join(', ')}`] : []),
    ...(op.map ? [`rename${op.reverse ? ' back' : ''} by ${op.map.join(', ')}`] : []),
    ...(op.keepNewer ? [`keep tags that were pushed to ${target.url}`] : []),
    ...(op.preferOld ? [`in a conflict take the old registry's ${op.preferOld.join(', ')}`] : []),
    ...(op.preferNew ? [`in a conflict take the new registry's ${op.preferNew.join(', ')}`] : []),
    ...(op.allowPublic ? [`let ${op.allowPublic.join(', ')} become public`] : []),
    ...(op.quietSeconds === undefined ? [] : [`repeat until nothing was pushed for ${op.quietSeconds} s`]),
    'compare every digest',
  ]
  return `${precondition}copy every image that ${target.url} misses from ${source.url}${untagged}${exclusions}; ${details.join('; ')}`
}

function describeBackupTransfer(op: Exclude<Transfer, { capture: unknown }>): string {
  const location = formatBackupLocation(op.store)
  if ('keep' in op) return `keep ${op.keep} as ${op.as} in ${location}`
  if ('fetch' in op) {
    const part = op.pick ? `${'path' in op.pick ? op.pick.path : op.pick.repository} of ` : ''
    const unlessFetchedBefore = op.reuses ? ', unless it is there' : ''
    return `fetch ${part}${op.fetch} from ${location} to ${op.to} (mode ${op.mode}, sha256 ${op.sha256.slice(0, 12)})${unlessFetchedBefore}`
  }
  return `verify ${op.prove.map(({ name }) => name).join(', ')} in ${location}: read back in full, with digests and contents checked`
}

export function formatBackupLocation(store: StoreAddress): string {
  const encryptionSuffix = store.age === undefined ? '' : ' (age)'
  if ('directory' in store) return `${store.directory}${encryptionSuffix}`
  if ('host' in store) return `${store.host}:${store.path}${encryptionSuffix}`
  return `s3://${store.s3.bucket}/${store.s3.prefix}${encryptionSuffix}`
}

export function showCheck(check: Check): string {
  const args = check.args === undefined ? '' : ` ${canonicalJson(check.args)}`
  return escapeForDisplay(`${check.fact}@${check.host}${args} is ${canonicalJson(check.is)}`)
}

function showArgument(value: Value): string {
  const text = escapeForDisplay(showValue(value))
  const isKnown = typeof value === 'string' || JSON.stringify(value).includes('"loopItemJson":"')
  return isKnown ? quote(text) : text
}
