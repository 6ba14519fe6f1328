import type { Product } from '../product.ts'
import { releaseImagesFact } from './facts.ts'
import { checkBundleAgainstHosts } from './findings.ts'
import { imageFindingPages } from './pages.ts'
import { bundleRulePages as rulePages, checkBundleHasReleases } from './rules.ts'
import { imageStepKinds } from './kinds.ts'
import { imagesModel } from './model.ts'
import { fetchImagesAfterEngines, fetchImagesBeforeEngines } from './plays.ts'

/** Fetches the UCP and DTR images on all hosts in parallel. During an install, a host waits only for its own images. */
export const images: Product = {
  name: 'images',
  // A swarm without UCP has no images to fetch, but the packages in its bundle are checked here.
  wanted: ({ ucp, bundle }) => ucp !== undefined || bundle !== undefined,
  facts: [releaseImagesFact],
  asks: () => [],
  plays: { converge: fetchImagesAfterEngines },
  quorums: () => [],
  healthy: () => [],
  status: () => [],
  rules: checkBundleHasReleases,
  findings: checkBundleAgainstHosts,
  pages: [...rulePages, ...imageFindingPages],
  kinds: imageStepKinds,
  model: imagesModel,
}

/** Fetches images before an engine upgrade. A separate product, because it must be ordered before Docker. */
export const imagesAhead: Product = {
  ...images,
  name: 'imagesAhead',
  facts: [],
  rules: () => [],
  findings: () => [],
  pages: [],
  plays: { converge: fetchImagesBeforeEngines },
  kinds: [],
  model: () => undefined,
}
