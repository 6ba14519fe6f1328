// Preloaded into runbook by the benchmark. Records when each host was connected, asked and heard last, in milliseconds
// since the start of the process, and writes the times to the file RUNBOOK_BENCH_TRACE.
const { subscribe } = process.getBuiltinModule('node:diagnostics_channel')
const { writeFileSync } = process.getBuiltinModule('node:fs')

/** A login sends less than this; the first questions come with the host's half of the protocol, which is larger. */
const LOGIN_BYTES = 5000

const hosts = {}
subscribe('net.client.socket', ({ socket }) => {
  const times = { dialed: performance.now() }
  socket.once('connect', () => {
    hosts[socket.remoteAddress] = times
    const { write, push } = socket
    socket.write = (...words) => {
      const isFlushed = write.apply(socket, words)
      if (socket.bytesWritten > LOGIN_BYTES) times.asked ??= performance.now()
      return isFlushed
    }
    socket.push = bytes => {
      if (bytes !== null && socket.writable) times.answered = performance.now()
      return push.call(socket, bytes)
    }
  })
})
process.once('exit', () => {
  writeFileSync(process.env.RUNBOOK_BENCH_TRACE, JSON.stringify({ hosts, ended: performance.now() }))
})
