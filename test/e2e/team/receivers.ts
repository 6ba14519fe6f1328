import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  server.unref()
  return (server.address() as AddressInfo).port
}

/** A webhook on loopback. @param refusals number of requests that are answered with 503 first */
export async function startWebhook(refusals = 0) {
  const received: { readonly [member: string]: string }[] = []
  let requests = 0
  const server = createHttpServer((request, response) => {
    void text(request).then(body => {
      if (++requests > refusals) received.push(JSON.parse(body) as (typeof received)[number])
      response.writeHead(requests > refusals ? 200 : 503).end()
    })
  })
  return { url: `http://127.0.0.1:${await listen(server)}/hooks/s3cret-path`, received }
}

/** A mail server on loopback without TLS, which accepts everything (RFC 5321). */
export async function startMailServer() {
  const [mails, commands] = [[] as string[], [] as string[]]
  const server = createServer(socket => {
    let mail: string[] | undefined
    socket.on('error', () => undefined).write('220 test\r\n')
    createInterface({ input: socket }).on('line', line => {
      if (mail !== undefined && line !== '.') return void mail.push(line)
      if (mail !== undefined) mails.push(mail.join('\n').replaceAll('=\n', ''))
      commands.push(line)
      mail = line === 'DATA' ? [] : undefined
      socket.write(line === 'DATA' ? '354 go on\r\n' : line === 'STARTTLS' ? '502 no\r\n' : '250 ok\r\n')
    })
  })
  return { url: `smtp://127.0.0.1:${await listen(server)}`, mails, commands }
}
