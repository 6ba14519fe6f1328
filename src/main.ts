import { endProcess, start } from './cli/start.ts'

// Entry point when running from source. The built program starts in cli/bundled.ts.
endProcess(await start(process.argv.slice(2)))
