/** What the commands that foretell a verdict say about digests. */
export const DIGEST_SAYS = {
  added: 'the cause is the digest that admission adds to',
  missing: 'the cause is that admission adds no digest to',
}
