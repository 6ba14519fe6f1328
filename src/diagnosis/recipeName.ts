/** Names of the recovery procedures (recipes), as used on the command line, in drills and in reports. */
export type RecipeName =
  | 'power-cut'
  | 'lb-loss'
  | 'dtr-replica-loss'
  | 'dtr-node-loss'
  | 'dtr-login-loss'
  | 'dtr-majority-loss'
  | 'dtr-total-loss'
  | 'ucp-locked'
  | 'ucp-manager-loss'
  | 'ucp-quorum-loss'
  | 'ucp-total-loss'
  | 'swarm-locked'
  | 'swarm-manager-loss'
  | 'swarm-quorum-loss'
  | 'swarm-total-loss'
  | 'worker-loss'
  | 'storage-loss'
  | 'registry-member-loss'
  | 'registry-storage-loss'
  | 'registry-total-loss'
  | 'volume-loss'
  | 'service-loss'
  | 'dc-loss'
  | 'site-rejoin'

/** The recipes whose loss or repair can cost images. They end by comparing the registry with its inventory. */
export const RECIPES_THAT_MAY_LOSE_IMAGES: readonly string[] = [
  'dtr-majority-loss',
  'dc-loss',
  'storage-loss',
  'registry-storage-loss',
] satisfies RecipeName[]
