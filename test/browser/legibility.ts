import type { Page } from 'playwright-core'

export const SCREENS = [
  { colorScheme: 'light', viewport: { width: 1440, height: 900 } },
  { colorScheme: 'dark', viewport: { width: 1440, height: 900 } },
  { colorScheme: 'light', viewport: { width: 360, height: 740 } },
] as const

/**
 * Opens everything on a page. Returns the scheme that it is drawn in, the texts below WCAG's
 * contrast of 4.5, and those that stick out of the window. Editors scroll, so they may.
 */
export function legibilityOf(page: Page) {
  return page.evaluate(() => {
    for (const details of document.querySelectorAll('details')) details.open = true
    const canvas = new OffscreenCanvas(1, 1).getContext('2d', { willReadFrequently: true })!
    const luminance = (layers: string[]) => {
      for (const colour of layers) {
        canvas.fillStyle = colour
        canvas.fillRect(0, 0, 1, 1)
      }
      const [r, g, b] = [...canvas.getImageData(0, 0, 1, 1).data]
        .map((byte) => byte / 255)
        .map((part) => (part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4))
      return 0.2126 * r! + 0.7152 * g! + 0.0722 * b!
    }
    const backgrounds = (element: Element | null): string[] =>
      element
        ? [...backgrounds(element.parentElement), getComputedStyle(element).backgroundColor]
        : []
    const isFaint = (element: Element) => {
      const behind = backgrounds(element)
      const ratio =
        (luminance(behind) + 0.05) /
        (luminance([...behind, getComputedStyle(element).color]) + 0.05)
      return Math.max(ratio, 1 / ratio) < 4.5
    }
    const isCutOff = (element: Element) =>
      !element.closest('.editor') && element.getBoundingClientRect().right > innerWidth
    const texts = [...document.body.querySelectorAll('*')].filter(
      (element) =>
        element.checkVisibility() &&
        [...element.childNodes].some((node) => node instanceof Text && node.data.trim()),
    )
    return {
      scheme: luminance(backgrounds(document.body)) > 0.5 ? 'light' : 'dark',
      faint: texts.filter(isFaint).map(({ outerHTML }) => outerHTML),
      cutOff: texts.filter(isCutOff).map(({ outerHTML }) => outerHTML),
    }
  })
}
