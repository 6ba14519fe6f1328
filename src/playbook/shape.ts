import { helpForAnsibleList, helpForAnsibleKey } from './ansibleWords.ts'
import { PLAINTEXT_SECRET_CODE } from './diagnostic.ts'
import { formatInlineYaml } from './inlineYaml.ts'
import { findKeyNamingRule } from './keyNames.ts'
import { detectNonPlaybookFile } from './otherFiles.ts'
import { findClosestMatch, suggestName } from '../plan/nearest.ts'
import { isObject } from '../plan/check.ts'
import {
  findKeyRange,
  getNodeAt,
  type Path,
  type LocatedNode,
  findHighlightRangeForKeyPath,
  type Range,
} from './placed.ts'
import type { Problem } from './problem.ts'
import { listAllowedKindValues, playbookSchema, type Schema, findSchemaAt } from './schemaAt.ts'
import type { Playbook } from './generated/schema.gen.ts'
import { expandShortForms } from './shortForms.ts'
import {
  allowsText,
  describeValueType,
  type InvalidValue,
  suggestChoice,
  suggestFixForWrongType,
  describeSchemaType,
} from './typeWords.ts'
import { findInvalidUrls } from './urls.ts'
import validate, { type SchemaProblem } from './generated/validate.gen.js'

export interface Shape {
  /** The parsed playbook. Present only if it is valid enough for further checks to run. */
  readonly playbook?: Playbook
  readonly problems: readonly Problem[]
  /**
   * Keys that may be involved in a typo: unknown keys, and the valid keys that the user may have meant.
   * `section` is the key path of the map that contains the typo.
   */
  readonly maybeMisspelt?: readonly { readonly section: Path; readonly key: string }[]
}

/** JSON Schema keywords whose violation leaves the value's type correct, so that checking can continue. */
const TYPE_PRESERVING_KEYWORDS = new Set([
  'additionalProperties',
  'pattern',
  'minLength',
  'minimum',
  'maximum',
  'minItems',
  'minProperties',
  'uniqueItems',
  'propertyNames',
])
const secretPattern = '^(env:'

const problemsMax = 1000

export function validatePlaybookAgainstSchema(written: LocatedNode, source: string): Shape {
  const wrongFileType = detectNonPlaybookFile(written)
  if (wrongFileType !== undefined) return { problems: [wrongFileType] }
  const root = expandShortForms(written)
  const emptyPlaybookErrors = declaresNothingToInstall(root.value) ? [MISSING_DOCKER_ERROR] : []
  const schemaErrors = validate(root.value) ? [] : (validate.errors ?? [])
  const errors = [...emptyPlaybookErrors, ...schemaErrors, ...findInvalidUrls(root, schemaErrors)]
  const { problems, hasValidTypes } = describeSchemaErrors(errors, root, source)
  return {
    problems,
    maybeMisspelt: errors.flatMap(error => listKeysThatMayBeMeant(error, root)),
    ...(hasValidTypes && errors.every(isNonFatalSchemaError) && { playbook: root.value as Playbook }),
  }
}

function listKeysThatMayBeMeant({ keyword, instancePath, params }: SchemaProblem, root: LocatedNode) {
  if (keyword !== 'additionalProperties') return []
  const section = parseJsonPointer(instancePath, root)
  const knownKeys = Object.keys(findSchemaAt(section, root.value, playbookSchema)?.properties ?? {})
  const missingKeys = knownKeys.filter(key => !getNodeAt(root, [...section, key]))
  return [String(params['additionalProperty']), ...missingKeys].map(key => ({ section, key }))
}

/** True if the remaining playbook checks can still run despite this schema error, so that one pass reports more problems. */
function isNonFatalSchemaError({ keyword, instancePath }: SchemaProblem): boolean {
  // Any value in the playbook may be computed from an input, so an invalid `inputs` entry makes all later checks unreliable.
  if (instancePath.startsWith('/inputs/')) return false
  const isInNameOrSteps = /^\/(name$|steps\/)/.test(instancePath)
  return keyword === 'additionalProperties' || keyword === 'uniqueItems' || isInNameOrSteps
}

/** Converts schema validation errors into readable problems, for playbooks and other file types. */
export function describeSchemaErrors(
  errors: readonly SchemaProblem[],
  root: LocatedNode,
  source: string,
  fileKind: FileKind = playbookKind,
): { readonly problems: readonly Problem[]; readonly hasValidTypes: boolean } {
  const describe = (error: SchemaProblem): Problem =>
    describeSchemaError(error, collectSchemaErrorDetails(error, root, source, fileKind), fileKind)
  return {
    problems: dropRedundantErrors(errors).slice(0, problemsMax).map(describe),
    hasValidTypes: errors.every(error => TYPE_PRESERVING_KEYWORDS.has(error.keyword)),
  }
}

/** A file type's schema and the name used for it in messages. */
export interface FileKind {
  readonly schema: Schema
  readonly name: string
}
const playbookKind: FileKind = { schema: playbookSchema, name: 'playbook' }

/** The smallest valid playbook. A fragment, such as one step, is validated by inserting it into this playbook. */
export const MINIMAL_PLAYBOOK = { runbook: 1, name: 'x', hosts: { x: { address: 'x' } } }

const MISSING_DOCKER_ERROR: SchemaProblem = {
  instancePath: '',
  keyword: 'required',
  params: { missingProperty: 'docker' },
}

function declaresNothingToInstall(playbook: unknown): boolean {
  return (
    isObject(playbook) &&
    !['docker', 'steps', 'services', 'ucp', 'dtr', 'registry'].some(key => key in playbook)
  )
}

/** Keeps one schema error per mistake. For example, a misspelt key is not also reported as a missing key. */
function dropRedundantErrors(errors: readonly SchemaProblem[]): readonly SchemaProblem[] {
  const ofKeyword = (wanted: string) => errors.filter(({ keyword }) => keyword === wanted)
  const getPath = ({ instancePath }: SchemaProblem): string => instancePath
  const unknownKeyErrorsByPath = Map.groupBy(ofKeyword('additionalProperties'), getPath)
  const missingKindErrors = ofKeyword('required').filter(({ params }) => params['missingProperty'] === 'kind')
  const pathsWithoutKind = new Set(missingKindErrors.map(getPath))
  const mistypedPaths = new Set(ofKeyword('type').map(getPath))
  const [firstDependencyError] = ofKeyword('dependentRequired')
  const isMissingKeyMisspelt = ({ instancePath, params }: SchemaProblem): boolean =>
    (unknownKeyErrorsByPath.get(instancePath) ?? [])
      .map(error => String(error.params['additionalProperty']))
      .some(key => findClosestMatch(key, [String(params['missingProperty'])]) !== undefined)
  return errors.filter(error => {
    if (error.keyword === 'propertyNames' || error.keyword === 'if') return false
    if (mistypedPaths.has(error.instancePath)) return error.keyword === 'type'
    if (error.keyword === 'discriminator') return !pathsWithoutKind.has(error.instancePath)
    if (error.keyword === 'dependentRequired')
      return error === firstDependencyError && !isMissingKeyMisspelt(error)
    return error.keyword === 'required' ? !isMissingKeyMisspelt(error) : true
  })
}

function describeSchemaError(error: SchemaProblem, invalidValue: InvalidValue, fileKind: FileKind): Problem {
  const { root, path, schema, subject, value, range } = invalidValue
  switch (error.keyword) {
    case 'additionalProperties': {
      const key = String(error.params['additionalProperty'])
      return {
        code: 'RB0122',
        message: `unknown key '${key}' in ${subject}`,
        help: suggestFixForUnknownKey(key, schema?.properties ?? {}, path, fileKind.schema),
        range: findKeyRange(root, path, key),
      }
    }
    case 'dependentRequired':
    case 'required': {
      const key = String(error.params['missingProperty'])
      const wanted =
        schema?.properties?.[key]?.description ??
        findSchemaAt([...path, key], root.value, fileKind.schema)?.description
      return {
        code: 'RB0123',
        message: `${subject} has no '${key}'`,
        help: `add '${key}'${wanted === undefined ? '' : `: ${firstSentence(wanted)}`}`,
        range,
      }
    }
    case 'type':
      return describeTypeError(String(error.params['type']), invalidValue, fileKind.schema)
    case 'discriminator':
    case 'enum': {
      const isTag = error.keyword === 'discriminator'
      const choices = isTag
        ? listAllowedKindValues(schema)
        : (error.params['allowedValues'] as readonly unknown[]).map(String)
      const tagPath = isTag ? [...path, 'kind'] : path
      const actual = String(getNodeAt(root, tagPath)?.value)
      return {
        code: 'RB0124',
        message: `'${formatKeyPath(tagPath)}' cannot be '${actual}'`,
        help: suggestChoice(actual, choices),
        range: findHighlightRangeForKeyPath(root, tagPath),
      }
    }
    case 'const':
      return {
        code: 'RB0130',
        message: `this ${fileKind.name} has format version ${String(value)}, but this release of runbook reads only format 1`,
        help: `write '${fileKind.name === 'playbook' ? 'runbook' : fileKind.name}: 1', or use a release of runbook that supports the file's format version`,
        range,
      }
    default:
      return describeConstraintError(error, invalidValue)
  }
}

function describeTypeError(wantedType: string, invalidValue: InvalidValue, rootSchema: Schema): Problem {
  const { path, schema, subject, value, range, sourceText } = invalidValue
  const isScalar = typeof value === 'number' || typeof value === 'boolean'
  const wantsSecretReference = schema?.pattern?.startsWith(secretPattern) === true
  if (isScalar && wantsSecretReference) return createPlaintextSecretProblem(invalidValue)
  const suggestFix = (): string => {
    if (schema?.enum) return suggestChoice(isScalar ? sourceText : '', schema.enum.map(String))
    // Do not suggest quotes if the quoted value would still be invalid, such as the version '3.7'. Describe the format.
    if (isScalar && !allowsText(schema, sourceText)) return describeFormat(invalidValue)
    return helpForAnsibleList(path, value) ?? suggestFixForWrongType(wantedType, invalidValue, rootSchema)
  }
  return {
    code: 'RB0121',
    message: `${subject} should be ${describeSchemaType(wantedType)}, but is ${describeValueType(value)}`,
    help: suggestFix(),
    range: shortenHighlightOfLongCollection(range, value),
  }
}

function collectSchemaErrorDetails(
  error: SchemaProblem,
  root: LocatedNode,
  source: string,
  fileKind: FileKind,
): InvalidValue {
  const path = parseJsonPointer(error.instancePath, root)
  const schema = findSchemaAt(path, root.value, fileKind.schema)
  const subject = path.length === 0 ? `the ${fileKind.name}` : `'${formatKeyPath(path)}'`
  const value = getNodeAt(root, path)?.value
  const range = findHighlightRangeForKeyPath(root, path)
  const sourceText = source.slice(range.start, range.end)
  const example = schema?.examples?.[0]
  const exampleText = typeof example === 'string' ? `'${example}'` : formatInlineYaml(example)
  const exampleHint = example === undefined ? '' : `, as in ${exampleText}`
  return { root, path, schema, subject, value, range, sourceText, exampleHint }
}

/** Describes a value that has the right type but violates a pattern, length, range or size constraint. */
function describeConstraintError(error: SchemaProblem, invalidValue: InvalidValue): Problem {
  const { root, path, subject, value, range, sourceText, exampleHint } = invalidValue
  switch (error.keyword) {
    case 'pattern':
      if (error.propertyName !== undefined) {
        const names = findKeyNamingRule(path) ?? {
          of: `an entry of ${subject}`,
          form: `it must match ${String(error.params['pattern'])}`,
        }
        return {
          code: 'RB0129',
          message: `'${error.propertyName}' is not a valid name for ${names.of}`,
          help: names.form,
          range: findKeyRange(root, path, error.propertyName),
        }
      }
      if (String(error.params['pattern']).startsWith(secretPattern))
        return createPlaintextSecretProblem(invalidValue)
      return {
        code: 'RB0125',
        message: `${subject} has an invalid format: '${sourceText.replace(/^(['"])(.*)\1$/, '$2')}'`,
        help: describeFormat(invalidValue),
        range,
      }
    case 'minLength':
      return {
        code: 'RB0125',
        message: `${subject} is too short: it needs at least ${String(error.params['limit'])} characters`,
        help: describeFormat(invalidValue),
        range,
      }
    case 'minimum':
    case 'maximum':
      return {
        code: 'RB0126',
        message: `${subject} has the value ${String(value)}, which is outside the allowed range`,
        help: `it must be ${String(error.params['comparison'])} ${String(error.params['limit'])}`,
        range,
      }
    case 'uniqueItems':
      return {
        code: 'RB0127',
        message: `${subject} has a duplicate entry`,
        help: 'delete one of the two identical entries',
        range: findHighlightRangeForKeyPath(root, [...path, Number(error.params['i'])]),
      }
    case 'maxProperties':
      return {
        code: 'RB0127',
        message: `${subject} may have only one of these keys, but has ${Object.keys(value ?? {}).join(' and ')}`,
        help: 'split this list item into two items, and put one of the conflicting keys in each',
        range,
      }
    default:
      return {
        code: 'RB0127',
        message: `${subject} is empty`,
        help: `add at least one entry${exampleHint}`,
        range,
      }
  }
}

function describeFormat({ schema, value, exampleHint }: InvalidValue): string {
  if (value === 0 && schema?.pattern?.includes('[smhd]') === true)
    return "a duration needs a unit: write '0s'"
  return `${firstSentence(schema?.description ?? '')}${exampleHint}`.trim()
}

function createPlaintextSecretProblem({ subject, exampleHint, range }: InvalidValue): Problem {
  return {
    code: PLAINTEXT_SECRET_CODE,
    message: `${subject} must be a reference to a secret, not the secret itself`,
    help: `replace the value with env:NAME or file:PATH${exampleHint}. If the playbook contained a real secret, treat it as leaked and change it`,
    range,
  }
}

function suggestFixForUnknownKey(
  key: string,
  properties: { readonly [key: string]: unknown },
  path: Path,
  rootSchema: Schema,
): string {
  const ansibleHint = path.length === 0 || path[0] === 'steps' ? helpForAnsibleKey(key) : undefined
  if (ansibleHint !== undefined) return ansibleHint
  const closestKey = findClosestMatch(key, Object.keys(properties))
  if (closestKey !== undefined) return `did you mean '${closestKey}'?`
  const owningSection = Object.keys(rootSchema.properties ?? {}).find(
    section =>
      section !== path[0] && Object.hasOwn(findSchemaAt([section], {}, rootSchema)?.properties ?? {}, key),
  )
  if (owningSection !== undefined) return `'${key}' is a key of '${owningSection}'`
  return suggestName(key, Object.keys(properties), 'keys here')
}

const MAX_HIGHLIGHT_LENGTH = 80

function shortenHighlightOfLongCollection(range: Range, value: unknown): Range {
  const isCollection = typeof value === 'object' && value !== null
  const isTooLong = range.end - range.start > MAX_HIGHLIGHT_LENGTH
  return isCollection && isTooLong ? { start: range.start, end: range.start + 1 } : range
}

export function firstSentence(text: string): string {
  return /^.*?[.](?= |$)/.exec(text)?.[0].slice(0, -1) ?? text
}

/** Converts a JSON pointer into a path, using the data to distinguish array indexes from keys. */
function parseJsonPointer(pointer: string, root: LocatedNode): Path {
  const path: (string | number)[] = []
  for (const segment of pointer.split('/').slice(1)) {
    const key = segment.replaceAll('~1', '/').replaceAll('~0', '~')
    const isInList = getNodeAt(root, path)?.items !== undefined
    path.push(isInList ? Number(key) : key)
  }
  return path
}

/** Formats a path such as 'dtr.replicas[1].host'. */
export function formatKeyPath(path: Path): string {
  return path
    .map((segment, i) => (typeof segment === 'number' ? `[${segment}]` : `${i === 0 ? '' : '.'}${segment}`))
    .join('')
}
