import { patroni } from './databases/databases.ts'
import { describeDatabase } from './databases/describeDatabase.ts'

await describeDatabase(patroni)
