/**
 * Field errors kept for one object. Each is hundreds of characters long, and three bytes of input
 * can cause several.
 */
export const MAX_FIELD_ERRORS = 200
