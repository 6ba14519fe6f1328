export const productDisplayNames = { ucp: 'UCP', dtr: 'DTR' } as const

/** The container images of one UCP or DTR version. */
export interface Release {
  readonly product: 'ucp' | 'dtr'
  readonly version: string
  /** The installer image, which lists the release's other images. */
  readonly image: string
  /** A private mirror of the vendor's image repository, if the playbook names one. */
  readonly mirror?: string
}
