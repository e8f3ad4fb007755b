/** Wildcards that stay below one owner of a site, or within one mail domain. */
const HAS_OWNER = /^https:\/\/[^/*]+\/[^/*]+\/|^\*@[^*]+$/

/**
 * Ends the advice to write an identity with wildcards as a regular expression. Copied as it is,
 * `https://github.com/shop/*` would also match the workflows of `shop-fake`.
 */
export function advisePattern(identity: string): string {
  if (!HAS_OWNER.test(identity))
    return ', written as ^…$ with your own domain or account in it, or it trusts strangers'
  const pattern = identity
    .replaceAll(/[\\^$.+?()[\]{}|]/g, '\\$&')
    .replace(/\*+$/, '.+')
    // A branch can have @ in its name, and so could end like the ref that follows the wildcard.
    .replaceAll(/\*+/g, '[^@]+')
  return `: '^${pattern}$'`
}
