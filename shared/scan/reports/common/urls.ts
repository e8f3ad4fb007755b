import type { ScanPolicy } from '../../report.ts'

/** A policy's link as a strictly valid URI, if it leads to a web page. */
export function getWebUrl({ url }: ScanPolicy): string | undefined {
  if (url === undefined || !/^https?:\/\//i.test(url) || !URL.canParse(url)) return undefined
  const { origin, pathname, search, hash } = new URL(url)
  const strict = (text: string) =>
    text.replaceAll(
      /[^\w%/?:@&=+,;.~!-]|%(?![\da-f]{2})/gi,
      (found) => `%${found.charCodeAt(0).toString(16)}`,
    )
  return strict(origin + pathname + search) + (hash && `#${strict(hash.slice(1))}`)
}
