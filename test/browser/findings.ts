import type { Locator, Page } from 'playwright-core'

/** The visible text of each element, on one line. */
export async function textsOf(locator: Locator): Promise<string[]> {
  return (await locator.allInnerTexts()).map((text) => text.replaceAll(/\s+/g, ' ').trim())
}

/** The visible rows of the table in the card with this id. */
export const tableOf = (page: Page, id: string) => textsOf(page.locator(`#${id} tbody tr:visible`))
export const tilesOf = (page: Page) => textsOf(page.locator('.tiles b'))
export const groupsOf = (page: Page) => textsOf(page.locator('#groups > details > summary'))
export const findingsOf = (page: Page) => textsOf(page.locator('.row'))
