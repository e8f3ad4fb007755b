/**
 * Field errors kept for one object. Some print a whole list for each of its items, so that the
 * message would otherwise grow with the square of the object.
 */
export const MAX_FIELD_ERRORS = 200
