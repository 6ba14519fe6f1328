import { getProperty, parseJson } from '../../os/text.ts'
import { isObject } from '../../plan/check.ts'

/**
 * Returns a licence's expiry in epoch milliseconds, or undefined for an unknown format.
 * Mirantis licences are JWTs. Docker licences are base64-encoded JSON (see license.go in Docker's licensing library).
 */
export function parseLicenseExpiryMs(license: string): number | undefined {
  const [, jwtClaims, jwtSignature] = license.trim().split('.')
  if (jwtClaims !== undefined && jwtSignature !== undefined) {
    const seconds = getProperty(decodeBase64Json(jwtClaims), 'exp')
    return typeof seconds === 'number' ? seconds * 1000 : undefined
  }
  const payload = getProperty(decodeBase64Json(license), 'payload')
  const expiration =
    typeof payload === 'string' ? getProperty(decodeBase64Json(payload), 'expiration') : undefined
  const expiryMs = typeof expiration === 'string' ? Date.parse(expiration) : Number.NaN
  return Number.isNaN(expiryMs) ? undefined : expiryMs
}

/** Returns the signed, non-secret part of a licence file, which for a JWT is the whole file. */
export function extractSignedLicense(licenseFile: string): string | undefined {
  const isJwt = licenseFile.startsWith('eyJ')
  return isJwt ? licenseFile : /"authorization": *"([^"]*)"/.exec(licenseFile)?.[1]
}

function decodeBase64Json(text: string): ReturnType<typeof parseJson> {
  const value = parseJson(Buffer.from(text, 'base64').toString('utf8'))
  return isObject(value) ? value : undefined
}
