import { galera } from './databases/databases.ts'
import { describeDatabase } from './databases/describeDatabase.ts'

await describeDatabase(galera)
