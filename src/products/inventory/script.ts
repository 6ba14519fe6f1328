import { embedScript } from '../../embed/script.ts'

/** First line of an inventory. */
export const INVENTORY_FORMAT = 'runbook.inventory/1'
/** Matches the repositories of runbook's own test images, which are left out when the registry's tags are listed. */
export const TEST_REPOSITORY = '^(runbook/check|[^/]+/runbook-check)$'

export const SAMPLE_TAGS = 8

export const inventoryScript = embedScript('products/inventory/inventory.sh', {
  INVENTORY_FORMAT,
  TEST_REPOSITORY,
  SAMPLE_TAGS,
})
