import type { ValueKind } from './celValue.ts'

/**
 * A CEL template for a Jinja filter or method. `$0` stands for the input and `$1` for the first argument.
 * `#0` and `#1` are the same values as strings.
 */
export type CelTemplate = readonly [parameters: string, cel: string, kind?: ValueKind]

export const SIMPLE_FILTERS: { readonly [name: string]: CelTemplate } = {
  b64decode: ['', 'fromBase64(#0)', 'text'],
  b64encode: ['', 'bytes(#0).base64()', 'text'],
  basename: ['', 'replaceMatches(#0, "^.*/", "")', 'text'],
  bool: ['', 'isYes($0)', 'truth'],
  capitalize: [
    '',
    '(toText(slice(#0, 0, 1)).upperAscii() + toText(slice(#0, 1, null)).lowerAscii())',
    'text',
  ],
  checksum: ['', 'digest(#0, "sha1")', 'text'],
  count: ['', 'size($0)', 'number'],
  dict2items: ['', 'entries($0)', 'list'],
  dictsort: ['', 'sortBy(entries($0).map(pair, [pair.key, pair.value]), items($0))', 'list'],
  difference: ['other', 'unique(items($0).filter(one, !items($1).exists(other, other == one)))', 'list'],
  dirname: ['', 'replaceMatches(#0, "^(/+)[^/]*$|/*[^/]*$", "\\\\1")', 'text'],
  first: ['', 'items($0)[0]'],
  flatten: ['levels=99', 'flatten($0, $1).filter(one, one != null)', 'list'],
  float: ['', 'double($0)', 'float'],
  from_json: ['', 'fromJson(#0)'],
  hash: ['hashtype="sha1"', 'digest(#0, #1)', 'text'],
  indent: ['width=4 first=false', 'indent(#0, $1, $2)', 'text'],
  int: ['', 'toInt($0)', 'number'],
  intersect: ['other', 'unique(items($0).filter(one, items($1).exists(other, other == one)))', 'list'],
  items2dict: [
    'key_name="key" value_name="value"',
    'toMap(items($0).map(pair, [dyn(pair[$1]), dyn(pair[$2])]))',
    'map',
  ],
  last: ['', 'slice(items($0), -1, null)[0]'],
  length: ['', 'size($0)', 'number'],
  list: ['', 'items($0)', 'list'],
  lower: ['', '#0.lowerAscii()', 'text'],
  mandatory: ['', '$0'],
  max: ['', 'slice(sortBy($0, $0), -1, null)[0]'],
  md5: ['', 'digest(#0, "md5")', 'text'],
  min: ['', 'sortBy($0, $0)[0]'],
  product: ['other', 'flatten(items($0).map(one, items($1).map(other, [one, other])), 1)', 'list'],
  quote: ['', 'quote(#0)', 'text'],
  regex_escape: ['', String.raw`replaceMatches(#0, "[][(){}?*+|^$\\\\.&~#\\s-]", "\\\\\\0")`, 'text'],
  regex_findall: ['regex', 'findMatches(#0, #1)', 'list'],
  regex_replace: ['pattern replacement=""', 'replaceMatches(#0, #1, #2)', 'text'],
  regex_search: ['pattern', 'findMatch(#0, #1)'],
  replace: ['old new', 'replace(#0, #1, #2)', 'text'],
  round: ['precision=0 method="common"', 'round($0, $1, #2)'],
  sha1: ['', 'digest(#0, "sha1")', 'text'],
  split: ['separator', '#0.split(#1)', 'list'],
  splitext: [
    '',
    String.raw`[replaceMatches(#0, "([^/.][^/]*)\\.[^./]*$", "\\1"), findMatches(#0, "[^/.][^/]*(\\.[^./]*)$").join("")]`,
    'list',
  ],
  string: ['', '#0', 'text'],
  subelements: [
    'name skip_missing=false',
    'flatten(items($0).map(one, items($2 && !(#1 in one) ? [] : dyn(one[#1])).map(other, [one, other])), 1)',
    'list',
  ],
  to_json: ['', 'toJson($0)', 'text'],
  to_nice_json: ['indent=4', 'toJson($0, $1)', 'text'],
  trim: ['', '#0.trim()', 'text'],
  union: ['other', 'unique(flatten([$0, $1], 1))', 'list'],
  unique: ['', 'unique($0)', 'list'],
  upper: ['', '#0.upperAscii()', 'text'],
  zip: ['other', 'slice(range(0, size($0)), 0, size($1)).map(at, [items($0)[at], items($1)[at]])', 'list'],
}

export const FILTERS_WITH_TUPLES: ReadonlySet<string> = new Set(['product', 'subelements', 'zip'])

/** The styles of Ansible's `comment` filter, each as [header, line prefix, footer]. */
export const COMMENT_STYLES: ReadonlyMap<unknown, readonly [string, string, string]> = new Map([
  ['plain', ['', '# ', '']],
  ['erlang', ['', '% ', '']],
  ['c', ['', '// ', '']],
  ['cblock', ['/*\n', ' * ', '\n */']],
  ['xml', ['<!--\n', ' - ', '\n-->']],
])
