/**
 * True if an NFS client with these mount options remembers for 30 s that a file was missing [man 5 nfs]. A push asks one member for a
 * layer and sends it to another; the first member then refuses the manifest with "blob unknown".
 */
export function cachesMissingFiles(options = ''): boolean {
  return !options
    .split(',')
    .some(option => /^(lookupcache=(pos|positive|none)|noac|actimeo=0|acdirmax=0)$/.test(option))
}
