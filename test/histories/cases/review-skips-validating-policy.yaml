# an ImageReview admits no Pod that a ValidatingPolicy of its cluster denies
files:
  config: {reviews: all}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [second]}], isForReviews: true}
steps:
  - {do: tag, image: stranger.example.com/shell:latest, build: b1}
  - {do: apply, name: w1, kind: Deployment, containers: [stranger.example.com/shell:latest]}
  - {do: deploy}
  - {do: sync}
  - {do: edit, put: [{kind: rule, name: rule, every: {has: latest, isNegated: true}}]}
  - {do: deploy}
