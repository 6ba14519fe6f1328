import type { Playbook } from './generated/schema.gen.ts'

type Written = NonNullable<Playbook['notify']>
type Secret = { readonly secret: string }

/** Where to send notifications. The URLs are secrets, and like any secret setting they may refer to a variable. */
export interface NotifySpec extends Omit<Written, 'webhook' | 'mail'> {
  readonly webhook?: Secret
  readonly mail?: Omit<NonNullable<Written['mail']>, 'server'>
  readonly mailServer?: Secret
}

export function resolveNotify({ webhook, mail, ...others }: Written): NotifySpec {
  return {
    ...others,
    ...(webhook !== undefined && { webhook: { secret: webhook } }),
    ...(mail && { mail: { from: mail.from, to: mail.to } }),
    ...(mail?.server !== undefined && { mailServer: { secret: mail.server } }),
  }
}
