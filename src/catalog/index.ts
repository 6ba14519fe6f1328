import { acceptance } from './acceptance/index.ts'
import { backup } from './backup/index.ts'
import { docker } from './docker/index.ts'
import { drillProduct } from './faults/index.ts'
import { dtr } from './dtr/index.ts'
import { dtrLogins } from './dtr/logins/index.ts'
import { images, imagesAhead } from './images/index.ts'
import { inventory } from './inventory/index.ts'
import { loadBalancer } from './loadBalancer/index.ts'
import { migration } from './migrate/index.ts'
import { os } from './os/index.ts'
import type { Product } from './product.ts'
import { registry } from './registry/index.ts'
import { createPlaybookStepsProduct } from '../steps/index.ts'
import { storage } from './storage/index.ts'
import { departure } from './swarm/departure.ts'
import { swarm } from './swarm/index.ts'
import { ucp } from './ucp/index.ts'

const builtInProducts: readonly Product[] = [
  drillProduct,
  os,
  imagesAhead,
  docker,
  images,
  ucp,
  swarm,
  storage,
  dtr,
  registry,
  loadBalancer,
  dtrLogins,
  departure,
  acceptance,
  inventory,
  backup,
  migration,
]

/** All product plugins (Docker, UCP, DTR…) in dependency order, followed by the plugin for the playbook's custom steps. */
export const products: readonly Product[] = [...builtInProducts, createPlaybookStepsProduct(builtInProducts)]
