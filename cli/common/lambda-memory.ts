/** Lambda gives a function CPU in proportion to its memory, and a review can use only one core. */
export const FULL_CPU_MEMORY_MB = 1769
