// Compares the data of a test restore with the live service. Comparing with the row count in the backup is not enough: the same
// commands produced the backup and that count, so both may miss the same data.
import { SERVERS } from './databases.ts'

/**
 * Maximum age of a backup that should still resemble the live data.
 * If the live service has twice as much data as such a backup, that is suspicious. After a longer time, it may be growth.
 */
const FRESH_SECONDS = 3600

const RECOGNIZED_SERVERS = Object.entries(SERVERS).filter(([, { files }]) => files.length > 0)

/** Patterns with which shell scripts recognize a database server, either by its command line or by the files in its volume. */
export const SERVER_CONSTANTS = {
  TEMPORARY_SERVERS: Object.values(SERVERS)
    .flatMap(({ temporaryServer }) => temporaryServer ?? [])
    .join('|'),
  SERVER_FILES: RECOGNIZED_SERVERS.flatMap(([name, { files }]) => files.map(file => `${name}=${file}`)).join(
    ' ',
  ),
  IS_FILE_OF_STRICT_SERVER: RECOGNIZED_SERVERS.filter(([, server]) => !server.allowsLiveCopy)
    .flatMap(([, { files }]) => files.map(file => `-name ${file}`))
    .join(' -o '),
}

/**
 * Returns the environment variables for the scripts compareDatabase.sh and compareEmptyCopy.sh.
 * @param backupTime in RFC 3339 format
 */
export function buildEnvToCompareRestoreWithLive(
  liveVolume: string,
  backupTime: string | undefined,
  mustDetectDatabaseType: boolean,
) {
  const rowCountCommandByType: Record<string, string> = Object.fromEntries(
    RECOGNIZED_SERVERS.map(([type, { commands }]) => [`COUNT_${type}`, commands.count] as const),
  )
  const backupSeconds = Math.floor(Date.parse(backupTime ?? '') / 1000)
  const expectSimilarRowCountUntil = Number.isNaN(backupSeconds) ? 0 : backupSeconds + FRESH_SECONDS
  return {
    LIVE: liveVolume,
    FRESH_UNTIL: String(expectSimilarRowCountUntil),
    ...(mustDetectDatabaseType && rowCountCommandByType),
  }
}
