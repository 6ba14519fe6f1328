/**
 * True if an NFS client with these mount options caches "file not found" [man 5 nfs]. A registry replica then misses a
 * layer that was just pushed to another replica, and rejects the image with "blob unknown".
 */
export function cachesMissingFiles(nfsMountOptions = ''): boolean {
  const disablesCache = /^(lookupcache=(pos|positive|none)|noac|actimeo=0|acdirmax=0)$/
  return !nfsMountOptions.split(',').some(option => disablesCache.test(option))
}
