import { readFileSync } from 'node:fs'
import { Ajv } from 'ajv'
import { parse } from 'yaml'

interface Operation {
  readonly query?: readonly string[]
  readonly body?: string
  readonly status: number
  readonly list?: string
  readonly one?: string
}
type Type = string | readonly [Type] | { readonly additionalProperties?: Type }

const api = parse(
  readFileSync(new URL('../../../support/fixtures/harbor/openapi.yaml', import.meta.url), 'utf8'),
) as {
  readonly basePath: string
  readonly paths: Record<string, Record<string, Operation | undefined>>
  readonly definitions: Record<string, Record<string, Type>>
}

function toSchema(type: Type): object {
  if (typeof type === 'string') return /^[A-Z]/.test(type) ? { $ref: type } : { type }
  if (0 in type) return { type: 'array', items: toSchema(type[0]) }
  const values = type.additionalProperties
  return values === undefined ? {} : { type: 'object', additionalProperties: toSchema(values) }
}

const ajv = new Ajv()
for (const [name, members] of Object.entries(api.definitions)) {
  const properties = Object.fromEntries(
    Object.entries(members).map(([member, type]) => [member, toSchema(type)]),
  )
  ajv.addSchema({ type: 'object', properties, additionalProperties: false }, name)
}

/** Lists how a request, and the successful answer to it, depart from Harbor's OpenAPI file. */
export function findViolations(
  { method, url, body }: { readonly method: string; readonly url: URL; readonly body: unknown },
  answer?: { readonly status: number; readonly body?: unknown },
): readonly string[] {
  const [, operations] =
    Object.entries(api.paths).find(([path]) =>
      new RegExp(`^${api.basePath}${path.replaceAll(/\{\w+\}/g, '[^/]+')}$`).test(url.pathname),
    ) ?? []
  const operation = operations?.[method.toLowerCase()]
  const check = (type: string | undefined, value: unknown): readonly string[] =>
    type === undefined || ajv.validate(type, value) ? [] : [`${type}: ${ajv.errorsText()}`]
  const problems =
    operation === undefined
      ? ['no such operation']
      : [
          ...[...url.searchParams.keys()]
            .filter(name => !operation.query?.includes(name))
            .map(name => `parameter ${name}`),
          ...(operation.body === undefined && body !== undefined ? ['a body'] : check(operation.body, body)),
          ...(answer === undefined || answer.status >= 400
            ? []
            : [
                ...(answer.status === operation.status ? [] : [`status ${String(answer.status)}`]),
                ...check(operation.one, answer.body),
                ...(operation.list
                  ? (answer.body as unknown[]).flatMap(entry => check(operation.list, entry))
                  : []),
              ]),
        ]
  return problems.map(problem => `${method} ${url.pathname}: ${problem}`)
}
