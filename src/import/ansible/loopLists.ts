import { basename, dirname, join } from 'node:path/posix'
import type { Json } from '../../plan/step.ts'
import { parseKeyValuePairs } from './args.ts'
import { asOperand, createLiteral, fromPlaybookValue, stringifyValue } from './celValue.ts'
import { stripRoleOrPlaybookFolder } from './includes.ts'
import type { Scope } from './scope.ts'
import { convertString, convertValue, translateIfSingleExpression } from './strings.ts'
import { UnsupportedError } from './unsupported.ts'
import { asList, asMap } from './variables.ts'

const wrap = (cel: string): string => `\${{ ${cel} }}`

/** Converts the value of `loop` or `with_…` to a list or a map for `forEach`. */
export function convertLoopList(key: string, source: Json, scope: Scope): Json {
  if (key === 'with_sequence') return convertSequence(stringifyValue(source), scope)
  if (key === 'with_fileglob') return asList(source).flatMap(pattern => listMatchingFiles(pattern, scope))
  const whole = typeof source === 'string' ? translateIfSingleExpression(source, scope) : undefined
  if (key === 'loop' && whole?.hasTuples) {
    scope.warn('a tuple is printed with square brackets instead of parentheses')
    return wrap(whole.cel)
  }
  const converted = convertValue(source, scope, ['item'])
  const value = fromPlaybookValue(converted)
  const lists = asList(converted).map(fromPlaybookValue)
  const kind = scope.kindOf(value)
  switch (key) {
    case 'loop':
    case 'with_list':
    case 'with_dict': {
      const wantedKind = key === 'with_dict' ? 'map' : 'list'
      if (kind !== undefined && kind !== wantedKind)
        throw new UnsupportedError(`'${key}' needs a ${wantedKind} to loop over`)
      return converted
    }
    case 'with_items':
    case 'with_flattened': {
      if (typeof source === 'string' && !source.includes('{{'))
        throw new UnsupportedError(
          `'${key}: ${source}' is a single literal item in Ansible, not a variable: write "{{ ${source} }}"`,
        )
      const levels = key === 'with_items' ? 1 : 99
      if (kind !== 'list') return wrap(`flatten(flatten([${value.cel}], 1), ${levels})`)
      const isFlat = scope.listValues(value.cel).every(items => !asList(items).some(Array.isArray))
      return isFlat ? converted : wrap(`flatten(${value.cel}, ${levels})`)
    }
    case 'with_nested':
    case 'with_cartesian': {
      if (!Array.isArray(source)) break
      const tuple = `flatten([${lists.map((_, i) => `x${i}`).join(', ')}], 1)`
      const nested = lists.reduceRight((body, list, i) => `${asOperand(list)}.map(x${i}, ${body})`, tuple)
      return wrap(`flatten(${nested}, ${lists.length - 1})`)
    }
    case 'with_together': {
      if (!Array.isArray(source)) break
      const sizes = `[${lists.map(list => `size(${list.cel})`).join(', ')}]`
      const row = lists.map(list => `at < size(${list.cel}) ? dyn(${asOperand(list)}[at]) : null`)
      return wrap(
        `range(0, slice(sortBy(${sizes}, ${sizes}), -1, null)[0]).map(at, flatten([${row.join(', ')}], 1))`,
      )
    }
    case 'with_indexed_items': {
      const items = `flatten(flatten([${value.cel}], 1), 1)`
      return wrap(`range(0, size(${items})).map(at, [dyn(at), ${items}[at]])`)
    }
    case 'with_subelements': {
      const [parents, member, options = createLiteral({})] = lists
      if (parents === undefined || typeof member?.constant !== 'string' || !/^\w+$/.test(member.constant))
        break
      if (typeof asList(source)[0] === 'string' && parents.constant !== undefined) break
      const skips = /^(true|yes)$/i.test(stringifyValue(asMap(options.constant)['skip_missing']))
      const children = skips ? `parent.?${member.constant}.orValue([])` : `parent.${member.constant}`
      return wrap(`flatten(${asOperand(parents)}.map(parent, ${children}.map(child, [parent, child])), 1)`)
    }
  }
  throw new UnsupportedError(`'${key}'`)
}

/** Converts `with_sequence: start=1 end=3` or `count=3`. Its items are texts. */
function convertSequence(line: string, scope: Scope): Json {
  const { pairs, rest } = parseKeyValuePairs(line)
  const { start = '1', end, count, format = '%d', ...others } = pairs
  const [, prefix, suffix = ''] = /^([^%{]*)%d([^%{]*)$/.exec(format) ?? []
  const limit = end ?? count
  if (rest !== '' || prefix === undefined || limit === undefined || Object.keys(others).length > 0)
    throw new UnsupportedError("'with_sequence' is not supported with these arguments")
  const [from, to] = [start, limit].map(text => `toInt(${fromPlaybookValue(convertString(text, scope)).cel})`)
  const name = `${createLiteral(prefix).cel} + toText(at) + ${createLiteral(suffix).cel}`
  return wrap(`range(${from}, ${to} + ${end === undefined ? from : '1'}).map(at, ${name})`)
}

/**
 * Expands a `with_fileglob` pattern against the local files of the Ansible project.
 * The paths are returned in a form that the `copy` and `template` converters can resolve.
 */
function listMatchingFiles(given: Json, scope: Scope): readonly string[] {
  const { files, role } = scope.fields
  const pattern = stripRoleOrPlaybookFolder(stringifyValue(given))
  if (/[[{]/.test(pattern) || /[*?]/.test(dirname(pattern)))
    throw new UnsupportedError(`the 'with_fileglob' pattern '${pattern}' is not supported`)
  const source = basename(pattern)
    .replaceAll(/[^\w*?]/g, '\\$&')
    .replaceAll('?', '.')
    .replaceAll('*', '.*')
  const matcher = new RegExp(`^${basename(pattern).startsWith('.') ? '' : '(?!\\.)'}${source}$`)
  const folders = pattern.startsWith('/')
    ? [dirname(pattern)]
    : [join('files', dirname(pattern)), dirname(pattern)]
  const [paths = []] = folders
    .map(folder => {
      const found = files.find(folder, 'tasks', role)
      const names = (found && files.list?.(found.path)) ?? []
      return names.filter(name => matcher.test(name)).map(name => join(folder, name))
    })
    .filter(matches => matches.length > 0)
  scope.warn(
    `the loop is fixed to the ${paths.length} files that matched at import time, sorted by name, with relative paths`,
  )
  return paths
}
