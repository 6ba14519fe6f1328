import { describeTakeover } from './describeTakeover.ts'

describeTakeover('0779a06d', [])
