/** A value for every secret that is long, has what shells, URLs, JSON and base64 change, and is nowhere else. */
export function canary(reference: string): string {
  return `cnry "&<'$/+ä-${reference}`
}
