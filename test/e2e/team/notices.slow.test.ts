import { expect, it } from 'vitest'
import { openNoticeTargets } from '../../../src/team/noticeTargets.ts'
import { captureIo } from '../cli/captureIo.ts'
import { startMailServer, startWebhook } from './receivers.ts'

const notice = {
  id: '1',
  event: 'failed',
  subject: 'x\nBcc: eve@example.com',
  body: '<!channel> ``` @all',
  change: 'c 1',
} as const
const mail = { from: 'runbook@example.com', to: ['ops@example.com'], server: 'env:URL' }
const open = (tell: object, URL: string) =>
  openNoticeTargets({ tell, link: 'https://ops.example.com/' }, captureIo('/', { env: { URL } }).io)

it('mails a notice with its link, and lets no text add a header', async () => {
  const server = await startMailServer()
  await (await open({ mail }, server.url)).get('mail')?.(notice)
  expect(server.commands.filter(line => line.startsWith('RCPT'))).toEqual(['RCPT TO:<ops@example.com>'])
  expect(server.mails[0]).toContain('https://ops.example.com/#c%201')
  expect(server.mails[0]).not.toMatch(/^Bcc/m)
})

it('sends no password to a mail server without TLS', async () => {
  const server = await startMailServer()
  const send = (await open({ mail }, server.url.replace('//', '//ann:s3cret@'))).get('mail')
  await expect(send?.(notice)).rejects.toThrow(/^the mail server failed: ETLS 502$/)
  expect(server.commands.join()).not.toMatch(/AUTH|MAIL/)
})

it('posts a notice in which no text is a mention, and never names the secret URL', async () => {
  const hook = await startWebhook(1)
  const send = (await open({ webhook: 'env:URL' }, hook.url)).get('webhook')
  await expect(send?.(notice)).rejects.toThrow(/^the webhook answered with status 503$/)
  await send?.(notice)
  expect(hook.received).toMatchObject([{ event: 'failed', change: 'c 1', body: notice.body }])
  expect(hook.received[0]?.['text']).toMatch(/^```\n[^`<]*\n```\nhttps:/)
  const refusal = await open({ webhook: 'env:URL' }, 's3cret').catch(String)
  expect(refusal).toMatch(/env:URL must be a URL/)
  expect(refusal).not.toContain('s3cret')
})
