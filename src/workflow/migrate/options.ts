import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { ImageRegistry } from '../../plan/step.ts'
import { readText } from '../../playbook/read.ts'
import {
  isValidRepositoryRenameRule,
  isRepositoryName,
  type Selection,
  stripDigest,
} from '../../products/repositoryNames.ts'
import type { MigrationOptions } from '../runs/migrationOptions.ts'

export const LOGIN_OPTIONS = ['username', 'password', 'token', 'credentialHelper'] as const
const OPTIONS = [
  'map',
  'only',
  'except',
  ...LOGIN_OPTIONS,
  'ca',
  'keepName',
  'quietTime',
  'preferOld',
  'preferNew',
  'allowPublic',
] as const

export function pickMigrationOptions(args: MigrationOptions): MigrationOptions {
  return Object.fromEntries(OPTIONS.flatMap(name => (args[name] ? [[name, args[name]]] : [])))
}

/**
 * Picks the migration options to repeat in a suggested command.
 * Leaves out `--prefer-old` and `--prefer-new`, because they would also decide conflicts that the user has not seen yet.
 */
export function pickRepeatedOptions({ preferOld, preferNew, ...args }: MigrationOptions) {
  return { ...pickMigrationOptions(args) }
}

export const isUrl = (text: string): boolean => text.includes('://')

/** A registry given by its URL rather than by a playbook. */
export interface RemoteRegistry {
  readonly registry: ImageRegistry
  /** The path in the registry's URL, such as 'team'. Empty if the URL has no path. */
  readonly prefix: string
}

export function parseRemoteRegistry(
  flag: '--to' | '--from',
  text: string,
  options: MigrationOptions,
  cwd: string,
): RemoteRegistry {
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (text.includes('@'))
    throw new CommandError(
      'usage',
      `${flag} must not contain a login or a digest`,
      'use --username NAME --password env:NAME',
    )
  const prefix = url?.pathname.replaceAll(/^\/+|\/+$/g, '') ?? ''
  if (
    url === undefined ||
    !/^https?:$/.test(url.protocol) ||
    url.search !== '' ||
    (prefix !== '' && !isRepositoryName(prefix))
  )
    throw new CommandError(
      'usage',
      `${flag} '${text}' is not a registry URL`,
      'write https://HOST, or https://HOST/PROJECT in lower case',
    )
  const ca = options.ca === undefined ? undefined : readCaCertificatesFromPemFile(options.ca, cwd)
  return {
    registry: { url: url.origin, members: [], ...(ca !== undefined && { ca }), ...parseLogin(options, cwd) },
    prefix,
  }
}

function parseLogin(
  options: MigrationOptions,
  cwd: string,
): Pick<ImageRegistry, 'login' | 'token' | 'helper'> {
  const { username, password, token, credentialHelper: helper } = options
  if ([username ?? password, token, helper].filter(value => value !== undefined).length > 1)
    throw new CommandError('usage', 'give only one of --username, --token and --credential-helper')
  if ((username === undefined) !== (password === undefined))
    throw new CommandError(
      'usage',
      '--username and --password must be given together',
      '--username NAME --password env:NAME',
    )
  if (helper !== undefined && !/^\w[\w.-]*$/.test(helper))
    throw new CommandError(
      'usage',
      "--credential-helper takes the part of the program's name after 'docker-credential-'",
      'for example: ecr-login, gcr, acr-env',
    )
  return {
    ...(username !== undefined && {
      login: { username, password: parseSecretFlag('--password', password ?? '', cwd) },
    }),
    ...(token !== undefined && { token: parseSecretFlag('--token', token, cwd) }),
    ...(helper !== undefined && { helper }),
  }
}

/**
 * Parses a flag whose value refers to a secret, such as 'env:NAME', and makes file paths absolute. Errors never quote the
 * value, in case the user typed the password itself.
 */
function parseSecretFlag(flag: string, text: string, cwd: string): { readonly secret: string } {
  const [, kind, rest = ''] = /^(env|file|age|cmd|prompt):(.+)$/s.exec(text) ?? []
  if (kind === undefined)
    throw new CommandError(
      'usage',
      `${flag} takes a reference to a secret, never the secret itself`,
      `${flag} env:NAME, or file:PATH, age:PATH, cmd:COMMAND, prompt:QUESTION`,
    )
  return { secret: kind === 'file' || kind === 'age' ? `${kind}:${resolve(cwd, rest)}` : text }
}

/** Returns only the certificates in a file, so that a private key in the same file never ends up in a plan. */
export function readCaCertificatesFromPemFile(file: string, cwd: string): string {
  const text = readText(resolve(cwd, file))
  const help = "give the certificate of the registry's CA in PEM format"
  if (typeof text !== 'string') throw new CommandError('usage', `--ca: ${text.message}`, help)
  const certificates = text
    .replaceAll('\r', '')
    .match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g)
  if (certificates === null) throw new CommandError('usage', `--ca: ${file} contains no certificate`, help)
  return `${certificates.join('\n')}\n`
}

const splitList = (text = ''): readonly string[] =>
  text
    .split(',')
    .map(item => item.trim())
    .filter(Boolean)

/** Parses a list of image tags. A repository name without a tag selects all tags of that repository. */
const parseTagPatterns = (text: string): readonly string[] =>
  splitList(text).map(pattern => (pattern.includes(':') ? pattern : `${pattern}:*`))

/** Parses the flags that select and rename repositories. `lastRule` is the fallback if no `--map` rule matches. */
export function parseSelection(options: MigrationOptions, lastRule?: string): Selection {
  const [rules, only] = [splitList(options.map), splitList(options.only)]
  const wrongRule = rules.find(rule => !isValidRepositoryRenameRule(rule))
  if (wrongRule !== undefined)
    throw new CommandError(
      'usage',
      `--map '${wrongRule}' is not a valid renaming rule`,
      "write OLD=NEW in lower case, with the same number of * on both sides: --map 'a/*=team/a-*'",
    )
  const wrongName = only.find(name => !isRepositoryName(stripDigest(name).replaceAll('*', 'x')))
  if (wrongName !== undefined)
    throw new CommandError(
      'usage',
      `--only '${wrongName}' is not a repository name`,
      "for example: --only 'team/app,ops/*', or --only team/app@sha256:DIGEST",
    )
  return {
    except: splitList(options.except),
    ...(only.length > 0 && { only }),
    ...(options.preferOld !== undefined && { preferOld: parseTagPatterns(options.preferOld) }),
    ...(options.preferNew !== undefined && { preferNew: parseTagPatterns(options.preferNew) }),
    ...(options.allowPublic !== undefined && { allowPublic: splitList(options.allowPublic) }),
    ...((rules.length > 0 || lastRule !== undefined) && { map: [...rules, lastRule ?? '*=*'] }),
  }
}

/** Refuses to overwrite a file that someone may have reviewed and edited. */
export function requireNewFile(file: string, force: boolean, io: Io): void {
  if (!force && existsSync(resolve(io.cwd, file)))
    throw new CommandError(
      'usage',
      `${file} exists already`,
      'name another file, or add --force to overwrite it',
    )
}

export async function confirmAction(action: string, io: Io): Promise<void> {
  if (!io.interactive)
    throw new CommandError(
      'unanswered',
      'this needs confirmation, but there is no terminal to ask on; nothing was changed',
      'add --yes to confirm in advance',
    )
  if (!/^\s*y(es)?\s*$/i.test(await io.question(`\n${action}? [y/N] `)))
    throw new CommandError('unanswered', 'the action was not confirmed; nothing was changed')
}
