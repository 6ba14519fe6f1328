export const productDisplayNames = { ucp: 'UCP', dtr: 'DTR' } as const

/** All images of one version of a product. */
export interface Release {
  readonly product: 'ucp' | 'dtr'
  readonly version: string
  /** The installer image, which lists the release's other images. */
  readonly image: string
  /** The playbook's own image repository (the part before '/NAME:VERSION'); absent for the vendor's repository. */
  readonly mirror?: string
}
