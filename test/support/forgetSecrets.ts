import { forgetKnownSecrets } from '../../src/run/redact.ts'

// Runs before each test file.
forgetKnownSecrets()
