import { generateKeyPairSync, sign } from 'node:crypto'
import { isIPv4 } from 'node:net'

/** Encodes one value in DER (ITU-T X.690). */
function encodeDer(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(parts)
  const { length } = body
  const longFormLength = length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
  const lengthBytes = length < 0x80 ? [length] : longFormLength
  return Buffer.concat([Buffer.from([tag, ...lengthBytes]), body])
}

const sequence = (...parts: readonly Uint8Array[]): Buffer => encodeDer(0x30, ...parts)
const objectId = (hex: string): Buffer => encodeDer(0x06, Buffer.from(hex, 'hex'))

function encodeAltName(name: string): Buffer {
  if (isIPv4(name)) return encodeDer(0x87, Buffer.from(name.split('.').map(Number)))
  if (!name.includes(':')) return encodeDer(0x82, Buffer.from(name))
  const [head = [], tail = []] = name.split('::').map(half => half.split(':').filter(Boolean))
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill('0'), ...tail]
  return encodeDer(0x87, Buffer.from(groups.map(group => group.padStart(4, '0')).join(''), 'hex'))
}

/** Makes a self-signed certificate (RFC 5280) for host names and addresses. Node.js has no API for creating certificates. */
export function makeUpCertificate(
  names: readonly string[],
  commonName = 'runbook sandbox',
): { readonly cert: string; readonly key: string } {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const ecdsaWithSha256 = sequence(objectId('2a8648ce3d040302'))
  const subject = sequence(
    encodeDer(0x31, sequence(objectId('550403'), encodeDer(0x0c, Buffer.from(commonName)))),
  )
  const alternativeNames = sequence(
    objectId('551d11'),
    encodeDer(0x04, sequence(...names.map(encodeAltName))),
  )
  const signed = sequence(
    encodeDer(0xa0, encodeDer(0x02, Buffer.from([2]))),
    encodeDer(0x02, Buffer.from([1])),
    ecdsaWithSha256,
    subject,
    sequence(encodeDer(0x17, Buffer.from('200101000000Z')), encodeDer(0x17, Buffer.from('491231000000Z'))),
    subject,
    publicKey.export({ type: 'spki', format: 'der' }),
    encodeDer(0xa3, sequence(alternativeNames)),
  )
  const signature = encodeDer(0x03, Buffer.from([0]), sign('sha256', signed, privateKey))
  const lines = sequence(signed, ecdsaWithSha256, signature)
    .toString('base64')
    .replaceAll(/.{1,64}/g, '$&\n')
  return {
    cert: `-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----\n`,
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }).trim(),
  }
}
