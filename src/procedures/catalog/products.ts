import type { Product } from '../../compile/product.ts'
import { createPlaybookStepsProduct } from '../customSteps/product.ts'
import { acceptance } from './acceptance.ts'
import { backup } from './backup.ts'
import { loadBalancer } from './balancer.ts'
import { departure } from './departure.ts'
import { docker } from './docker.ts'
import { dtr } from './dtr.ts'
import { dtrLogins } from './dtrLogins.ts'
import { drillProduct } from './faults.ts'
import { images, imagesAhead } from './images.ts'
import { inventory } from './inventory.ts'
import { migration } from './migrate.ts'
import { os } from './os.ts'
import { customServices, serviceClients } from './customServices.ts'
import { registry } from './registry.ts'
import { stacks, stackClients } from './stacks.ts'
import { storage } from './storage.ts'
import { swarm } from './swarm.ts'
import { ucp } from './ucp.ts'
import { volumes } from './volumes.ts'
import type { Topology } from '../../playbook/topology.ts'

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
  stacks,
  volumes,
  backup,
  migration,
  customServices,
  serviceClients,
  stackClients,
]

/** All product plugins (Docker, UCP, DTR…) in dependency order, followed by the plugin for the playbook's custom steps. */
export const products: readonly Product[] = [...builtInProducts, createPlaybookStepsProduct(builtInProducts)]

export const listWantedProducts = (topology: Topology): readonly Product[] =>
  products.filter(product => product.wanted(topology))
