import { isObject, getProperty, parseJson } from '../os/text.ts'

/**
 * Returns a licence's expiry in epoch milliseconds, or undefined for an unknown format. Docker licences are base64 JSON
 * with `expiration` in the payload [docker/licensing: model/license.go]; Mirantis licences are JWTs.
 */
export function parseLicenseExpiryMs(signed: string): number | undefined {
  const [, claims, signature] = signed.trim().split('.')
  if (claims !== undefined && signature !== undefined) {
    const seconds = getProperty(decodeBase64Json(claims), 'exp')
    return typeof seconds === 'number' ? seconds * 1000 : undefined
  }
  const payload = getProperty(decodeBase64Json(signed), 'payload')
  const expiration =
    typeof payload === 'string' ? getProperty(decodeBase64Json(payload), 'expiration') : undefined
  const endMs = typeof expiration === 'string' ? Date.parse(expiration) : Number.NaN
  return Number.isNaN(endMs) ? undefined : endMs
}

/** Decodes a JSON object from base64 or base64url. Returns undefined for invalid input. */
function decodeBase64Json(text: string): ReturnType<typeof parseJson> {
  const value = parseJson(Buffer.from(text, 'base64').toString('utf8'))
  return isObject(value) ? value : undefined
}
