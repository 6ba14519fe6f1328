import { escapeForDisplay, escapeToOneLine } from '../../plan/visible.ts'
import { createProxyFetch } from '../http/proxy.ts'
import { fetchAndMaskSecrets } from '../secrets/secrets.ts'
import { formatOutputTail, spawnProgram } from '../terminal/childProcess.ts'
import { CommandError } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'

/** A message to the team. Its texts come from saved plans and from runbook's output, which contain no secrets. */
export interface Notice {
  /** Unique id for deduplication: a notification whose id was posted before is dropped. */
  readonly id: string
  readonly event: 'waits' | 'void' | 'done' | 'failed' | 'dropped' | 'schedule' | 'settings'
  readonly subject: string
  readonly body: string
  readonly change?: string
  readonly schedule?: string
  /** The id of the command's last run, or the id of the drill (a failure recovery exercise). */
  readonly run?: string
  readonly code?: number
}

/**
 * Where to send notifications, as configured under `tell` in team.yml or under `notify` in a playbook. `server` and `webhook`
 * are references to secrets, such as `env:NAME`.
 */
export interface TargetSettings {
  readonly mail?: { readonly from: string; readonly to: readonly string[]; readonly server?: string }
  readonly webhook?: string
  readonly command?: readonly string[]
}

/** Sends a notification by mail, webhook or command. Any error that it throws is free of secrets. */
export type Send = (notice: Notice) => Promise<void>

/** `cwd` must be the folder of the playbook or team.yml that configures the notifications. */
export type TargetIo = Pick<Io, 'cwd' | 'env' | 'err'>
/** A notification that is ready to send, with control characters escaped. `text` combines the subject, body and link. */
type Message = Notice & { readonly link?: string; readonly text: string }

interface TargetOptions {
  /** The name of the playbook or team.yml that configures the notifications, for error messages. */
  readonly file: string
  readonly link?: string | undefined
  readonly timeoutMs: number
}

/**
 * Creates a send function for each configured notification channel (mail, webhook, command), and reads the secrets they need.
 * @throws CommandError if a secret is missing or is not a URL
 */
export async function openTargets(
  { mail, webhook, command }: TargetSettings,
  { file, link, timeoutMs }: TargetOptions,
  io: TargetIo,
): Promise<Map<keyof TargetSettings, Send>> {
  const targets = new Map<keyof TargetSettings, Send>()
  if (mail !== undefined) {
    const server = mail.server === undefined ? undefined : await readSecretUrl(mail.server, 'smtp', file, io)
    targets.set('mail', notice =>
      sendMail(mail, server, buildDisplayMessage(notice, link), { file, timeoutMs }, io),
    )
  }
  if (webhook !== undefined) {
    const url = await readSecretUrl(webhook, 'http', file, io)
    targets.set('webhook', notice => postWebhook(url, buildDisplayMessage(notice, link), io, timeoutMs))
  }
  if (command !== undefined)
    targets.set('command', notice =>
      runNotificationCommand(command, buildDisplayMessage(notice, link), io, timeoutMs),
    )
  return targets
}

async function readSecretUrl(
  reference: string,
  scheme: string,
  file: string,
  { env, cwd }: TargetIo,
): Promise<string> {
  const url = (await fetchAndMaskSecrets([reference], { env, folder: cwd }))(reference)
  if (URL.canParse(url) && [`${scheme}:`, `${scheme}s:`].includes(new URL(url).protocol)) return url
  throw new CommandError(
    'invalid',
    `${file}: the value of ${reference} must be a URL that begins with ${scheme}:// or ${scheme}s://`,
  )
}

function buildDisplayMessage(notice: Notice, pageUrl: string | undefined): Message {
  const anchor = notice.change ?? (notice.schedule === undefined ? '' : `schedule-${notice.schedule}`)
  const link = pageUrl === undefined ? undefined : `${pageUrl}#${encodeURIComponent(anchor)}`
  const [subject, body] = [escapeToOneLine(notice.subject), escapeForDisplay(notice.body)]
  const text = `${subject}\n\n${body}\n${link === undefined ? '' : `\n${link}\n`}`
  return { ...notice, subject, body, ...(link !== undefined && { link }), text }
}

async function sendMail(
  { from, to }: NonNullable<TargetSettings['mail']>,
  server: string | undefined,
  { subject, text }: Message,
  { file, timeoutMs }: TargetOptions,
  io: TargetIo,
): Promise<void> {
  const { default: nodemailer } = await import('nodemailer')
  const transport =
    server === undefined
      ? nodemailer.createTransport({ sendmail: true, newline: 'unix' })
      : nodemailer.createTransport(addSmtpDefaultsToUrl(server, timeoutMs))
  try {
    const { rejected = [] } = await transport.sendMail({
      // If `from` is not a mail address, omit it, so that sendmail or the mail server chooses the sender.
      ...(/[@<]/.test(from) && { from: toMailbox(from) }),
      to: to.map(toMailbox),
      subject: `runbook: ${subject}`,
      text,
    })
    if (rejected.length > 0)
      io.err(`the mail was not delivered to ${rejected.join(', ')}; check mail.to in ${file}\n`)
  } catch (error) {
    const { code = 'error', responseCode } = error as { code?: string; responseCode?: number }
    // Report only the error codes, because the mail server's reply may contain the credentials.
    throw new Error(
      `${server === undefined ? 'sendmail' : 'the mail server'} failed: ${code} ${responseCode ?? ''}`.trim(),
    )
  } finally {
    transport.close()
  }
}

/**
 * Converts a mail address such as `root` or `Name <address>` to nodemailer's object form. Given a plain string, nodemailer
 * would reject a local user such as `root`, and a display name that contains '@'.
 */
function toMailbox(text: string): string | { name: string; address: string } {
  if (/^[\w.+-]+$/.test(text)) return { name: '', address: text }
  const [, name = '', address] = /^([^<>",]*)<([^<>\s]+)>$/.exec(text.trim()) ?? []
  return address === undefined ? text : { name: name.trim(), address }
}

function addSmtpDefaultsToUrl(server: string, timeoutMs: number): string {
  const url = new URL(server)
  const defaults = {
    socketTimeout: timeoutMs,
    connectionTimeout: timeoutMs,
    requireTLS: url.password !== '',
  }
  for (const [name, value] of Object.entries(defaults))
    if (!url.searchParams.has(name)) url.searchParams.set(name, String(value))
  return url.href
}

/** Posts a notification as JSON to a webhook, in a format that Slack and Mattermost accept. */
async function postWebhook(
  url: string,
  message: Message,
  { env }: TargetIo,
  timeoutMs: number,
): Promise<void> {
  const { subject, body, link = '' } = message
  // Use a code block and HTML entities, so that chat services do not turn names and output into mentions or links.
  const quoted = `${subject}\n\n${body}`
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replace(/`{3,}/g, "'''")
  const response = await createProxyFetch(env)(url, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', 'User-Agent': 'runbook' },
    body: JSON.stringify({
      format: 'runbook.notice/1',
      ...message,
      text: `\`\`\`\n${quoted}\n\`\`\`\n${link}`,
    }),
    redirect: 'manual',
    signal: AbortSignal.timeout(timeoutMs),
  }).catch((error: unknown) => {
    // Report only the error code, because the error message may contain the secret webhook URL.
    const { name, cause } = error as Error & { readonly cause?: { readonly code?: string } }
    throw new Error(`the webhook cannot be reached: ${cause?.code ?? name}`)
  })
  await response.body?.cancel()
  if (!response.ok) throw new Error(`the webhook answered with status ${response.status}`)
}

async function runNotificationCommand(
  [program = '', ...args]: readonly string[],
  message: Message,
  io: TargetIo,
  timeoutMs: number,
): Promise<void> {
  const env = {
    RUNBOOK_EVENT: message.event,
    RUNBOOK_CHANGE: message.change ?? '',
    RUNBOOK_SCHEDULE: message.schedule ?? '',
    RUNBOOK_EXIT_CODE: String(message.code ?? ''),
  }
  const result = await spawnProgram(program, args, io.cwd, {
    env,
    input: message.text,
    timeoutMs,
  })
  if (result.code === 0) return
  // The notification command's output may contain secrets, so it goes to the log and not into the error.
  io.err(formatOutputTail(result))
  throw new Error(`${program} ended with exit code ${result.code}`)
}
