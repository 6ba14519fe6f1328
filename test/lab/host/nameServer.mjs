// The lab's DNS server. Arguments: the address to listen on, then NAME=ADDRESS. It refuses every other name at once.
import { createSocket } from 'node:dgram'

const [listenAddress, ...records] = process.argv.slice(2)
const addresses = new Map(records.map(record => record.split('=')))
const HEADER_BYTES = 12
const TYPE_A = 1
const REFUSED = 5

function buildAnswer(query) {
  const labels = []
  let at = HEADER_BYTES
  for (; query[at] > 0; at += query[at] + 1) labels.push(query.toString('latin1', at + 1, at + 1 + query[at]))
  if (at + 5 > query.length) return undefined
  const address = addresses.get(labels.join('.').toLowerCase())
  const hasRecord = address !== undefined && query.readUInt16BE(at + 1) === TYPE_A
  const flags = [0x85, 0x80 | (address === undefined ? REFUSED : 0)]
  const counts = [0, 1, 0, Number(hasRecord), 0, 0, 0, 0]
  // The record repeats the question's name, and holds for 5 s.
  const record = hasRecord
    ? [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 5, 0, 4, ...address.split('.')]
    : []
  const question = query.subarray(HEADER_BYTES, at + 5)
  return Buffer.from([query[0], query[1], ...flags, ...counts, ...question, ...record.map(Number)])
}

const socket = createSocket('udp4')
socket.on('message', (query, { address, port }) => {
  const answer = buildAnswer(query)
  if (answer) socket.send(answer, port, address, () => undefined)
})
socket.bind(53, listenAddress)
