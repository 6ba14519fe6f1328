import type { Liquid, Template } from 'liquidjs'
import type { Value } from '../../plan/step.ts'
import { type Data, isLater, isList, type Named, SecretMark, shown } from './data.ts'
import { Mistake, Undecided } from './mistake.ts'
import type { Scope } from './scope.ts'
import { stepTool } from './tools.ts'

const BYTES_MAX = 4_000_000
const RENDER_MS_MAX = 2_000

/** Filters that depend on the clock or on chance. They are disabled, because plans must be reproducible. */
const unsteady = [
  'date',
  'date_to_xmlschema',
  'date_to_rfc822',
  'date_to_string',
  'date_to_long_string',
  'sample',
  'shuffle',
]

/** Replaces a secret during rendering. Any use other than printing throws, instead of producing wrong text. */
class Veiled {
  readonly #mark: string
  constructor(index: number) {
    this.#mark = `\0${index}\0`
  }
  static mark(placeholder: Veiled): string {
    return placeholder.#mark
  }
  toString(): never {
    throw new Error('a secret can only be printed: it is not known when the plan is made')
  }
  toJSON(): never {
    return this.toString()
  }
  valueOf(): never {
    return this.toString()
  }
  get length(): never {
    return this.toString()
  }
  // Liquid uses these five methods for comparisons.
  equals(): never {
    return this.toString()
  }
  gt(): never {
    return this.toString()
  }
  geq(): never {
    return this.toString()
  }
  lt(): never {
    return this.toString()
  }
  leq(): never {
    return this.toString()
  }
}

/** Thrown when a template prints a map, which would render as '[object Object]'. */
class NoText extends Error {}

function printed(value: unknown): string {
  if (value instanceof Veiled) return Veiled.mark(value)
  if (hasMap(value)) throw new NoText('gives a map, and no text')
  return value as string
}

/** True for a plain object, or a list that contains one. Liquid's own objects are printable and do not count. */
function hasMap(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false
  return Array.isArray(value) ? value.some(hasMap) : Object.getPrototypeOf(value) === Object.prototype
}

/**
 * Allows an undefined variable if its first filter is `default`. Liquid's `lenientIf` option would also allow undefined
 * variables in conditions.
 */
function heedDefaults(templates: readonly Template[]): void {
  const { toValueSync, Value } = stepTool('liquid')
  for (const template of templates) {
    for (const value of template.arguments?.() ?? [])
      if (value instanceof Value && value.filters[0]?.name === 'default')
        value.value = context => Value.prototype.value.call(value, context, true)
    if (template.children !== undefined) heedDefaults(toValueSync(template.children(false, true)))
  }
}

let engine: Liquid | undefined

/** Returns the shared Liquid engine, which is strict, has time and memory limits, and cannot read files. */
function liquid(): Liquid {
  if (engine !== undefined) return engine
  const { Liquid } = stepTool('liquid')
  const created = new Liquid({
    strictVariables: true,
    strictFilters: true,
    ownPropertyOnly: true,
    templates: {},
    // Without a locale, Liquid looks up the system's, which takes longer than rendering all templates.
    locale: 'en-US',
    memoryLimit: BYTES_MAX,
    parseLimit: BYTES_MAX,
    renderLimit: RENDER_MS_MAX,
    outputEscape: printed,
  })
  for (const name of unsteady) {
    created.registerFilter(name, () => {
      throw new Error(
        `'${name}' depends on the clock or on chance, and a plan must come out the same every time`,
      )
    })
  }
  engine = created
  return created
}

/** Variables that every template has. */
const given = ['host', 'machine', 'vars', 'hosts', 'roles'] as const

/**
 * Renders a template for one host. Secrets remain references.
 * @throws StepError with the template's line, or UndecidedError if the template uses `machine` before it is known
 */
export function render(
  template: string,
  file: string,
  variables: Named,
  scope: Scope,
  path: Mistake['path'],
  /** Placeholders for `machine` when the host is unknown. Templates can only print them. */
  unseen?: { readonly [name: string]: SecretMark },
): Value {
  if (template.includes('\0'))
    throw new Mistake('RB0908', path, `template '${file}' is no text: it holds a NUL`)
  const reservedName = given.find(name => Object.hasOwn(variables, name))
  if (reservedName !== undefined)
    throw new Mistake(
      'RB0908',
      path,
      `a variable cannot be called '${reservedName}', which every template has anyhow`,
    )
  const secrets: SecretMark[] = []
  const hideSecrets = (value: Data): unknown => {
    if (value instanceof SecretMark) return new Veiled(secrets.push(value) - 1)
    if (typeof value !== 'object' || value === null || !hasSecret(value)) return value
    return isList(value) ? value.map(hideSecrets) : hideSecretsInMap(value as Named)
  }
  const hideSecretsInMap = (values: Named): { readonly [name: string]: unknown } =>
    Object.fromEntries(Object.entries(values).map(([name, value]) => [name, hideSecrets(value)]))
  const own = hideSecretsInMap(variables)
  const vars = hideSecrets(scope.vars)
  const facts = scope.facts && hideSecretsInMap(askedIn(template, scope.facts))
  const machine = scope.machine ?? (unseen && hideSecretsInMap(unseen))
  if (secrets.length > 0 && /\{%-?\s*capture\b/.test(template)) {
    const help = 'print the secret where it belongs'
    throw new Mistake('RB0908', path, `template '${file}' captures text, which could take in a secret`, help)
  }
  const { machine: _, failed, failedFacts, ...known } = scope
  for (const [name, error] of failed ?? [])
    if (new RegExp(`\\bvars\\b.*\\b${name}\\b`).test(template)) throw error
  for (const [name, error] of Object.hasOwn(variables, 'facts') ? [] : (failedFacts ?? []))
    if (new RegExp(`\\bfacts\\b.*\\b${name}\\b`).test(template)) throw error
  try {
    const templates = liquid().parse(template)
    heedDefaults(templates)
    if (machine === undefined && asksForMachine(template))
      throw new Undecided(`template '${file}' asks what ${scope.host.name} is`)
    return unveiled(
      liquid().renderSync(templates, {
        ...known,
        vars,
        ...(facts !== undefined && { facts }),
        ...own,
        ...(machine !== undefined && { machine }),
      }) as string,
      secrets,
    )
  } catch (error) {
    if (error instanceof Undecided) throw error
    if (error instanceof stepTool('liquid').LiquidError && error.originalError instanceof NoText)
      throw new Mistake(
        'RB0908',
        path,
        `template '${file}': '${shown(error.token.getText())}' ${firstLine(error)}`,
        'print a member of it, as in {{ host.name }}, or all of it as JSON, as in {{ host | json }}',
      )
    throw new Mistake(
      'RB0908',
      path,
      `template '${file}': ${firstLine(error)}`,
      'variables and filters must exist; what may be missing has a default, as in {{ port | default: 80 }}',
    )
  }
}

function hasSecret(value: Data): boolean {
  if (typeof value !== 'object' || value === null) return false
  return value instanceof SecretMark || Object.values(value).some(child => hasSecret(child as Data))
}

/** Drops late facts that the template does not mention, because any late fact defers the whole text to run time. */
function askedIn(template: string, facts: Named): Named {
  const isNeeded = ([name, value]: readonly [string, Data]): boolean =>
    !(value instanceof SecretMark && isLater(value.value)) || template.includes(name)
  return Object.fromEntries(Object.entries(facts).filter(isNeeded))
}

function asksForMachine(template: string): boolean {
  return /\bmachine\b/.test(template)
}

function unveiled(text: string, secrets: readonly SecretMark[]): Value {
  if (secrets.length === 0) return text
  // The odd-numbered parts are indexes into `secrets`.
  const values = text.split('\0').map((part, i): Value => {
    if (i % 2 === 0) return part
    const secret = /^\d+$/.test(part) ? secrets[Number(part)] : undefined
    if (secret === undefined) throw new Error('a NUL cannot stand beside a secret')
    return secret.value
  })
  return { join: values.filter(value => value !== '') }
}

function firstLine(error: unknown): string {
  return error instanceof Error ? (error.message.split('\n')[0] ?? '') : String(error)
}
