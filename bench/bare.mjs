// The ssh2 library alone, as quick as it can be had: what no program built on it can beat on the same machine. It logs in, hands its input to
// one command on each host, and ends when all have ended. No host keys, no plan, no journal.
//
//     node bare.mjs KEY INPUT COMMAND ADDRESS…
import { createReadStream, readFileSync } from 'node:fs'
import { connect } from 'node:net'
import ssh2 from 'ssh2'

const [keyPath, input, command, ...addresses] = process.argv.slice(2)
const AT_ONCE = 50
const privateKey = ssh2.utils.parseKey(readFileSync(keyPath))
let left = addresses.length

const fail = error => {
  process.stderr.write(`${error.message ?? error}\n`)
  process.exit(1)
}

const start = () => {
  const host = addresses.shift()
  if (host === undefined) return
  const client = new ssh2.Client()
  client.on('error', fail)
  client.on('ready', () => {
    client.exec(command, (error, channel) => {
      if (error !== undefined) fail(error)
      channel.stderr.on('data', fail)
      channel.on('exit', code => {
        if (code !== 0) fail(`${host}: ended with ${code}`)
        client.destroy()
        left -= 1
        if (left === 0) process.exit()
        start()
      })
      channel.resume()
      createReadStream(input, { highWaterMark: 1 << 18 }).pipe(channel)
    })
  })
  client.connect({
    sock: connect({ host, port: 22, noDelay: true }),
    username: 'root',
    authHandler: [{ type: 'publickey', username: 'root', key: privateKey }],
  })
}
for (let i = 0; i < AT_ONCE; i++) start()
