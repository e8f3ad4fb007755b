/** An element that the page is known to have. */
export function byId<Type extends HTMLElement>(id: string, type: new () => Type): Type {
  const element = document.getElementById(id)
  if (element instanceof type) return element
  throw new TypeError(`the page has no ${type.name} #${id}`)
}

/** Replaces an element's content. Keyed `<details>` that the reader opened or closed stay so. */
export function createContentView(holder: HTMLElement): {
  replace(html: string): void
  reset(): void
} {
  const chosen = new Map<string, boolean>()
  const keyOf = (details: HTMLElement) =>
    `${details.closest<HTMLElement>('.request')?.dataset.key} ${details.dataset.key}`
  // Unlike `toggle`, a click always comes from the reader, also by way of the keyboard.
  holder.addEventListener('click', ({ target }) => {
    const details = target instanceof Element && target.closest('summary')?.parentElement
    if (details instanceof HTMLDetailsElement) chosen.set(keyOf(details), !details.open)
  })
  return {
    replace(html) {
      holder.innerHTML = html
      for (const details of holder.querySelectorAll<HTMLDetailsElement>('details[data-key]')) {
        details.open = chosen.get(keyOf(details)) ?? details.open
      }
    },
    reset() {
      chosen.clear()
      holder.replaceChildren()
    },
  }
}
