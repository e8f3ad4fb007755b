# Used instead of the image review function when no cluster has `imageReview`.
functions: {}
stack: {}
alarms: {}
