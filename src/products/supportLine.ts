/** A release line (versions that share their support period) and its end of support. */
export interface SupportLine {
  /** A version prefix, such as '3.2', or '25' for all of 25.x. */
  readonly line: string
  /** The day on which support ends, as 'YYYY-MM-DD'; absent if no date is published. */
  readonly ends?: string
  /** Source of the date: a URL or the playbook. Always set together with `ends`. */
  readonly source?: string
}

/** Docker's lifecycle table is no longer online; chapter 11 of this book has a copy. */
export const DOCKER_LIFECYCLE = 'https://subscription.packtpub.com/book/cloud-and-networking/9781839211898'
